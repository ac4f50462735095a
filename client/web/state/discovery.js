// A room's connection tells the page about the other nodes. A page without a room has to ask.

import { events, nodes } from './app.js';
import { visit } from './visit.js';

/** Machines join and leave, so an answer is trusted only for this long. */
const FRESH_MS = 60_000;

let answeredMs = -Infinity;

/** Lets the page fail over before it has opened a room. It asks when the view changes, so an idle page sends nothing. */
export function discoverNodes() {
  events.addEventListener('navigate', ask);
  return ask();
}

async function ask() {
  if (visit.room || performance.now() - answeredMs < FRESH_MS) return;

  // The view reports a node that does not answer, and the next view asks again.
  const address = await nodes.post('/web/address', {}).catch(() => null);
  if (!address) return;

  answeredMs = performance.now();
  // A room that has opened meanwhile knows more, because it also names the edges.
  if (address.node_urls && !visit.room) nodes.learn(address.node_urls);
}
