// Starts a radio, and reads and changes the room's library settings.

import { paragraph, t } from '../ui/language.js';
import { toast } from '../ui/overlays.js';
import { changed, changes, events, rpc, watch } from './app.js';
import { listTitle } from './list-titles.js';
import { ensureRoom } from './new-room.js';
import { editOrder } from './order.js';
import { inThisRoom } from './queueing.js';
import { sound } from './sound.js';
import { visit } from './visit.js';
import { describeListWait } from './waits.js';

/** @import {RoomLibrary, Row} from '../types.js' */

const REFRESH_MS = 15_000;

/**
 * Call it inside a tap. It interrupts neither a jam nor the song that it starts from.
 * @param {Row} row
 */
export async function startRadio({ id, title, track }) {
  sound.listenIfAlone();
  const { code } = await ensureRoom();
  const now = !visit.current || !(visit.isParty || visit.current.track === track);
  // A song that is played now ends a station, but not a pipe or a capture.
  const waitsForLive = !!visit.live && !(now && visit.live.kind === 'station');
  // Afterwards, the queue no longer shows which songs were from the list.
  const wait = now && !waitsForLive ? '' : describeListWait();

  const reply = await rpc('Radio/Start', { room: code, id, now });
  events.dispatchEvent(new Event('room-library'));

  const replaced = reply.replaced === title ? '' : listTitle(reply.replaced ?? '', reply.replaced_kind);
  const undo = inThisRoom(async () => {
    await editOrder('undo_list', '', '', reply.revision);
    events.dispatchEvent(new Event('room-library'));
    toast(t('Took back the radio'));
  });
  toast(startText({ title, replaced }, wait), reply.can_undo && undo);
}

/**
 * @param {{title: string, replaced: string}} titles `replaced` is empty unless the radio ends a list of another name.
 * @param {string} wait A sentence about when the radio begins, or an empty string if it plays at once.
 */
function startText(titles, wait) {
  if (!wait) {
    return titles.replaced
      ? t('Playing radio from {{title}} instead of {{replaced}}', titles)
      : t('Playing radio from {{title}}', titles);
  }

  const started = titles.replaced
    ? t('Radio from {{title}} replaces {{replaced}}.', titles)
    : t('Radio from {{title}} is queued.', titles);
  return paragraph(started, wait);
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
