// Notices when the folder of a listed song is online again. Pages get no events about the library, so this polls.

import { isGuest, rpc } from '../../state/app.js';
import { visit } from '../../state/visit.js';

const POLL_MS = 4000;
const IDS_MAX = 100;

/**
 * The offline songs, by the element of their row.
 * @type {Map<Element, {id: string, onChange: (state: string) => void}>}
 */
const waiting = new Map();
let isPolling = false;

/**
 * Calls `onChange` once the song is no longer offline, if its row is still on the page.
 * @param {Element} row
 * @param {string} id
 * @param {(state: string) => void} onChange
 */
export function whenOnline(row, id, onChange) {
  waiting.set(row, { id, onChange });
  if (!isPolling) setTimeout(poll, POLL_MS);
  isPolling = true;
}

async function poll() {
  for (const row of waiting.keys()) {
    if (!row.isConnected) waiting.delete(row);
  }

  const batch = document.hidden ? [] : [...waiting].slice(0, IDS_MAX);
  const request = { ids: batch.map(([, { id }]) => id), room: isGuest() ? visit.code : '' };
  // A failed request is repeated by a later poll.
  const reply = batch.length > 0 ? await rpc('Catalog/Get', request).catch(() => null) : null;
  const states = new Map(reply?.rows.map(({ id, state }) => [id, state]));

  for (const [row, song] of batch) {
    const state = states.get(song.id) ?? 'offline';
    waiting.delete(row);
    // The row moves to the end of the map, so that successive polls cover a long list.
    if (state === 'offline') waiting.set(row, song);
    else song.onChange(state);
  }

  isPolling = waiting.size > 0;
  if (isPolling) setTimeout(poll, POLL_MS);
}
