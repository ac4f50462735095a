// Starting a radio, and the room's settings that concern the library.

import { toast } from '../ui/overlays.js';
import { changed, changes, events, rpc, watch } from './app.js';
import { ensureRoom } from './rooms.js';
import { sound } from './sound.js';
import { visit } from './visit.js';

/** @import {RoomLibrary, Row} from '../types.js' */

const REFRESH_MS = 15_000;

/** Call it inside a tap. It interrupts neither a jam nor the song that it starts from. @param {Row} row */
export async function startRadio({ id, title, track }) {
  sound.listenIfAlone();
  const { code } = await ensureRoom();
  const now = !visit.current || !(visit.isJam || visit.current.track === track);
  // A song that is played now ends a station, but not a pipe or a capture.
  const waitsForLive = !!visit.live && !(now && visit.live.kind === 'station');
  const { replaced } = await rpc('Radio/Start', { room: code, id, now });
  events.dispatchEvent(new Event('room-library'));
  const instead = replaced ? ` instead of ${replaced}` : '';
  if (waitsForLive) toast(`Radio from ${title} follows the live sound${instead}`);
  else toast(now ? `Playing radio from ${title}${instead}` : `Radio from ${title} follows the requests${instead}`);
}

/** @param {import('../calls.js').Request<'Library/ChangeRoom'>} change */
export async function changeRoom(change) {
  await rpc('Library/ChangeRoom', { room: visit.code, ...change });
  events.dispatchEvent(new Event('room-library'));
}

/**
 * The socket does not carry these settings. They are fetched again after this page changes them, when `key` changes, and
 * now and then, since others can change them too.
 * @param {AbortSignal} signal
 * @param {() => unknown} key
 * @param {RoomLibrary | null} known Saves the first request.
 * @returns {() => RoomLibrary | null} The last that could be loaded.
 */
export function watchRoomLibrary(signal, key, known = null) {
  let library = known;
  let loads = 0;
  const load = async () => {
    const own = ++loads;
    const shown = visit.room && (await rpc('Library/ShowRoom', { room: visit.code }).catch(() => null));
    if (own === loads) library = shown ?? library;
    changed();
  };
  const isNew = changes();
  const startMs = performance.now();
  const isDue = () => isNew([key(), Math.floor((performance.now() - startMs) / REFRESH_MS)]);
  if (known) isDue();
  watch(signal, () => isDue() && load());
  events.addEventListener('room-library', load, { signal });
  return () => library;
}
