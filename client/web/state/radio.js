// Starts a radio, and reads and changes the room's library settings.

import { t } from '../ui/language.js';
import { toast } from '../ui/overlays.js';
import { changed, changes, events, rpc, watch } from './app.js';
import { listTitle } from './list-titles.js';
import { ensureRoom } from './new-room.js';
import { sound } from './sound.js';
import { visit } from './visit.js';

/** @import {RoomLibrary, Row} from '../types.js' */

const REFRESH_MS = 15_000;

/**
 * Call it inside a tap. It interrupts neither a jam nor the song that it starts from.
 * @param {Row} row
 */
export async function startRadio({ id, title, track }) {
  sound.listenIfAlone();
  const { code } = await ensureRoom();
  const now = !visit.current || !(visit.isJam || visit.current.track === track);
  // A song that is played now ends a station, but not a pipe or a capture.
  const waitsForLive = !!visit.live && !(now && visit.live.kind === 'station');

  const { replaced, replaced_kind: kind } = await rpc('Radio/Start', { room: code, id, now });
  events.dispatchEvent(new Event('room-library'));

  toast(startText(title, listTitle(replaced ?? '', kind), { now, waitsForLive }));
}

/**
 * @param {string} title
 * @param {string} replaced The title of the list that the radio ends, or an empty string.
 * @param {{now: boolean, waitsForLive: boolean}} when
 */
function startText(title, replaced, { now, waitsForLive }) {
  const values = { title, replaced };
  if (replaced) {
    if (waitsForLive) return t('Radio from {{title}} follows the live sound instead of {{replaced}}', values);
    if (now) return t('Playing radio from {{title}} instead of {{replaced}}', values);
    return t('Radio from {{title}} follows the requests instead of {{replaced}}', values);
  }

  if (waitsForLive) return t('Radio from {{title}} follows the live sound', values);
  if (now) return t('Playing radio from {{title}}', values);
  return t('Radio from {{title}} follows the requests', values);
}

/** @param {import('../calls.js').Request<'Library/ChangeRoom'>} change */
export async function changeRoom(change) {
  await rpc('Library/ChangeRoom', { room: visit.code, ...change });
  events.dispatchEvent(new Event('room-library'));
}

/**
 * Keeps the room's library settings up to date, since the socket does not carry them. They are fetched again after this
 * page changes them, when `key` changes, and periodically, because others can change them too.
 * @param {AbortSignal} signal
 * @param {() => unknown} key
 * @param {RoomLibrary | null} known Saves the first request.
 * @returns {() => RoomLibrary | null} A getter for the last settings that could be loaded.
 */
export function watchRoomLibrary(signal, key, known = null) {
  let library = known;
  let loads = 0;
  const load = async () => {
    const loadNumber = ++loads;
    const shown = visit.room && (await rpc('Library/ShowRoom', { room: visit.code }).catch(() => null));
    if (loadNumber === loads) library = shown ?? library;
    changed();
  };

  const isNew = changes();
  const startMs = performance.now();
  const isDue = () => isNew([key(), Math.floor((performance.now() - startMs) / REFRESH_MS)]);
  // The first call is always due, so this skips the first request.
  if (known) isDue();

  watch(signal, () => {
    if (isDue()) load();
  });

  events.addEventListener('room-library', load, { signal });
  return () => library;
}
