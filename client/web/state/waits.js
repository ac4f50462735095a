// Says when a request or a list will play, and keeps that current on a song's row.

import { plural, t } from '../ui/language.js';
import { watch } from './app.js';
import { findRequest, roughly, watchOrder } from './order.js';
import { startOf } from './starts.js';
import { visit } from './visit.js';

/** @import {Waiting} from './order.js' */

/**
 * Shows an outcome on a song's row. Returns false if the row has left the page.
 * @typedef {(text: string, isQueued?: boolean) => boolean} Say
 */

/** What plays before the room's list. */
function aheadOfList() {
  if (visit.live) return 'live';
  if (visit.state?.repeat === 'one') return 'repeat';
  const isRequest = (/** @type {import('../api.js').Entry} */ { entry, added_by: { id, name } }) => {
    const isPick = id === null && ['radio', 'autoplay'].includes(name);
    return !isPick && !visit.state?.list?.entries.includes(entry);
  };
  return visit.entries.slice(1).some(isRequest) ? 'requests' : 'song';
}

/** A sentence about when the room's list begins. */
export function describeListWait() {
  const texts = {
    live: t('It plays after the live sound.'),
    repeat: t('It plays after this song, which is on repeat.'),
    requests: t('It plays after the requests.'),
    song: t('It plays after this song.'),
  };
  return texts[aheadOfList()];
}

/**
 * Says what a new list waits for.
 * @param {string} title
 * @param {string} replaced The title of the list before it, or an empty string.
 */
export function waitingListText(title, replaced) {
  const values = { title, replaced };
  const plain = {
    live: t('Playing {{title}} after the live sound', values),
    repeat: t('Playing {{title}} after this song, which is on repeat', values),
    requests: t('Playing {{title}} after the requests', values),
    song: t('Playing {{title}} after this song', values),
  };
  const replacing = {
    live: t('Playing {{title}} after the live sound, instead of {{replaced}}', values),
    repeat: t('Playing {{title}} after this song, which is on repeat, instead of {{replaced}}', values),
    requests: t('Playing {{title}} after the requests, instead of {{replaced}}', values),
    song: t('Playing {{title}} after this song, instead of {{replaced}}', values),
  };
  return (replaced ? replacing : plain)[aheadOfList()];
}

/** @param {Waiting} row */
export function whenItPlays(row) {
  const { hold, inMs } = startOf(row.after_ms, visit);
  if (hold === 'passed-over') return t('waits for its folder');
  if (hold === 'live') return t('plays after the live sound');
  if (hold) return plural(row.at + 1, 'plays after {{count}} song', 'plays after {{count}} songs');

  const time = roughly(inMs);
  return row.at === 0 ? t('plays next, in about {{time}}', { time }) : t('plays in about {{time}}', { time });
}

/** When the current song is heard. */
function whenCurrentPlays() {
  if (visit.live) return t('plays after the live sound');
  return visit.isPlaying ? t('plays now') : t('plays first');
}

/** Stops the updates of the waiting time on a row. @type {WeakMap<Say, AbortController>} */
const followed = new WeakMap();

/**
 * Shows a text on a row, and stops updating the row's waiting time.
 * @param {Say} say
 * @param {string} text
 */
export function showOnRow(say, text, isQueued = false) {
  followed.get(say)?.abort();
  return say(text, isQueued);
}

/**
 * Keeps a request's waiting time current while its row is on the page.
 * @param {Say} say
 * @param {string} verb
 * @param {Pick<Waiting, 'row' | 'entry' | 'at'>} request
 */
export async function followWait(say, verb, request) {
  if (!showOnRow(say, verb, true)) return;
  const following = new AbortController();
  const { room } = visit;
  followed.set(say, following);

  let last = request;
  let loads = 0;
  let isLoaded = false;
  /** @type {Waiting | undefined} */
  let found;

  const draw = () => {
    if (following.signal.aborted || !isLoaded) return;
    const isCurrent = visit.current?.entry === last.entry;
    const when = isCurrent ? whenCurrentPlays() : found && whenItPlays(found);
    const isShown = room === visit.room && say(when ? `${verb} · ${when}` : '', !!when);
    if (!isShown) showOnRow(say, '');
  };

  const isRequest = (/** @type {Waiting} */ { row, entry }) =>
    row === request.row || (entry > 0 && entry === last.entry);
  const load = async () => {
    const loadNumber = ++loads;
    const row = await findRequest(isRequest, last.at);
    if (loadNumber === loads) {
      found = row;
      last = row ?? last;
      isLoaded = true;
    }
    draw();

    const isOver = !found && visit.room?.link === 'live' && visit.current?.entry !== last.entry;
    if (loadNumber === loads && isOver) following.abort();
  };

  // This comes first, so that a row that has left the page causes no fetch.
  watch(following.signal, draw);
  watchOrder(following.signal, load);
  await load();
}
