// A room's connection tells the page about the other nodes. A page without a room has to ask.

import { nodes } from './app.js';
import { visit } from './visit.js';

/** Lets the page fail over before it has opened a room. */
export async function discoverNodes() {
  if (visit.room) return;

  // The view reports a node that does not answer.
  const address = await nodes.post('/web/address', {}).catch(() => null);
  // A room that has opened meanwhile knows more, because it also names the edges.
  if (address?.node_urls && !visit.room) nodes.learn(address.node_urls);
}
