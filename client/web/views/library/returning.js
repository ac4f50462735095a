// Notices when the folder of a listed song is back. Pages get no events about the library, so this polls.

import { isGuest, rpc } from '../../state/app.js';
import { visit } from '../../state/visit.js';

const POLL_MS = 4000;
const IDS_MAX = 100;

/** The rows of offline songs. @type {Map<Element, {id: string, changed: (state: string) => void}>} */
const waiting = new Map();
let isPolling = false;

/**
 * Calls `changed` once the song is no longer offline, if its row is still on the page.
 * @param {Element} row @param {string} id @param {(state: string) => void} changed
 */
export function whenOnline(row, id, changed) {
  waiting.set(row, { id, changed });
  if (!isPolling) setTimeout(poll, POLL_MS);
  isPolling = true;
}

async function poll() {
  for (const row of waiting.keys()) if (!row.isConnected) waiting.delete(row);
  const asked = document.hidden ? [] : [...waiting].slice(0, IDS_MAX);
  const request = { ids: asked.map(([, { id }]) => id), room: isGuest() ? visit.code : '' };
  // A failed request is repeated by a later poll.
  const reply = asked.length > 0 ? await rpc('Catalog/Get', request).catch(() => null) : null;
  const states = new Map(reply?.rows.map(({ id, state }) => [id, state]));
  for (const [row, song] of asked) {
    const state = states.get(song.id) ?? 'offline';
    waiting.delete(row);
    // At the end of the line, so that a long list is covered in turns.
    if (state === 'offline') waiting.set(row, song);
    else song.changed(state);
  }
  isPolling = waiting.size > 0;
  if (isPolling) setTimeout(poll, POLL_MS);
}
