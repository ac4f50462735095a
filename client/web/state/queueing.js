// Requests songs, starts lists, and reports the outcome.

import { explainCommand } from '../texts.js';
import { counted } from '../ui/format.js';
import { confirm, toast } from '../ui/overlays.js';
import { nodes, watch } from './app.js';
import { resolve } from './catalog.js';
import { command, control } from './commands.js';
import { editOrder, findRequest, nullIfLevelNeeded, restorableGroup, showOrder, waitOf, watchOrder } from './order.js';
import { rpcWhenPrepared } from './preparing.js';
import { ensureRoom } from './rooms.js';
import { noteEdit } from './undo.js';
import { visit } from './visit.js';

/** @import {Failure} from '../api.js' */
/** @import {Among, Row} from '../types.js' */
/** @import {Waiting} from './order.js' */
/**
 * @typedef {Omit<import('../calls.js').Request<'Library/Queue'>, 'when'> & {when?: import('./adding.js').When}}
 *   Placement
 */
/** @typedef {Partial<import('../wire.js').QueueReply> & {entry: number}} Queued */

/**
 * Shows an outcome on a song's row. Returns false if the row has left the page.
 * @typedef {(text: string) => boolean} Say
 */

const STATE_TIMEOUT_MS = 3_000;
/** This many songs last about half an hour. */
const RECENT_SONGS = 8;
/** Limits on the songs that a request names one by one. Some come from before the first song, for *Previous*. */
const CHOSEN = { max: 1_000, earlier: 100, page: 500 };
/** A title has 300 bytes at most. */
const TITLE_CHARS_MAX = 75;

/**
 * Rejects with a failure. Resolves once the room's state shows the entry.
 * @param {Row} row
 * @param {Placement} placement
 * @returns {Promise<Queued>}
 */
export async function enqueue(row, { when = 'end', ...more } = {}) {
  const room = await ensureRoom();
  noteEdit();

  const wasEmpty = !visit.current;
  const isTrack = row.id.startsWith('track-');
  const reply = isTrack
    ? await room.send({ kind: 'enqueue', track: row.id.slice('track-'.length), next: when !== 'end' })
    : await rpcWhenPrepared('Library/Queue', { room: room.code, id: row.id, when, ...more }, when === 'now');
  await waitForRevision(room, reply.revision);
  if (room !== visit.room) return reply;

  if (isTrack && when === 'now' && !wasEmpty) await command({ kind: 'jump', entry: reply.entry });
  else if (wasEmpty && !visit.isPlaying && room.may('pause')) await command({ kind: 'play', entry: reply.entry });
  else if (when === 'list' && !visit.isPlaying) await control('play');
  return reply;
}

/**
 * Resolves when the room's state has reached a revision, or after a timeout.
 * @param {import('../net/room.js').Room} room
 * @param {number} revision
 */
function waitForRevision(room, revision) {
  return new Promise((resolve) => {
    const check = () => {
      if ((room.state?.revision ?? 0) >= revision) resolve(null);
    };
    room.addEventListener('change', check, { signal: AbortSignal.timeout(STATE_TIMEOUT_MS) });
    setTimeout(resolve, STATE_TIMEOUT_MS);
    check();
  });
}

/**
 * Queues a row after a tap, and reports the outcome.
 * @param {Row} row
 * @param {Placement & {among?: Among}} placement
 * @param {Say} [say]
 */
export async function submit(row, { among, ...placement } = {}, say = () => false) {
  try {
    if (placement.when === 'now' || placement.when === 'list') {
      const isNow = placement.when === 'now' || !visit.current;
      const resumes = !isNow && !visit.isPlaying;
      showOnRow(say, 'Starting…');
      const hasStarted = among && (await playAmong(row, among));
      if (!hasStarted) {
        const reply = await enqueue(row, placement);
        announce(reply, isNow, '', resumes);
      }
      showOnRow(say, '');
    } else if (row.type !== 'song') {
      await requestAll(row, placement);
    } else if (await isWanted(row, placement, say)) {
      await requestSong(row, placement, say);
    }
  } catch (failure) {
    await report(/** @type {Failure} */ (failure), say);
  }
}

/**
 * A row has space for a few words, so a longer reason goes into a toast.
 * @param {Failure} failure
 * @param {Say} say
 */
async function report(failure, say) {
  const limit = failure.code === 'limit' && failure.message.match(/^a guest may have (\d+) waiting/)?.[1];
  if (!limit) {
    showOnRow(say, failure.outcome === 'unknown' ? 'No answer' : 'Not added');
    toast(explainCommand(failure));
    return;
  }

  // The host may have lowered the limit since they were added.
  const { rows } = await showOrder(0, CHOSEN.page);
  const ownRequests = rows.filter((row) => row.own && row.section === 'request');
  const text = `You have ${Math.max(Number(limit), ownRequests.length)} waiting`;
  if (!showOnRow(say, text)) toast(`${text}. Add more once yours have played.`);
}

/** Names what plays before the room's list. */
export function aheadOfList() {
  if (visit.live) return 'the live sound';
  if (visit.state?.repeat === 'one') return 'this song, which is on repeat';
  const isRequest = (/** @type {{entry: number}} */ { entry }) => !visit.state?.list?.entries.includes(entry);
  return visit.entries.slice(1).some(isRequest) ? 'the requests' : 'this song';
}

/**
 * Says that a list has started, and offers an undo.
 * @param {Queued} reply
 * @param {boolean} isNow
 * @param {string} limit A remark on songs that were left out.
 * @param {boolean} hasResumed Whether the list has ended a pause, which the undo restores.
 */
function announce({ title = 'the list', replaced, revision }, isNow, limit = '', hasResumed = false) {
  const instead = replaced && replaced !== title ? ` instead of ${replaced}` : '';
  const undo = inThisRoom(async () => {
    await editOrder('undo_list', '', '', revision);
    toast(`Took back ${title}`);
    if (hasResumed && visit.isPlaying) await control('pause');
  });

  if (!isNow || visit.live) toast(`Playing ${title} after ${aheadOfList()}${instead && `,${instead}`}`, undo);
  else if (instead || limit) toast(`Playing ${title}${instead}${limit}`, undo);
}

/**
 * Plays a list of songs that has no id on the node. Returns false if they cannot be played as a list.
 * @param {Row} song
 * @param {Among} among
 */
async function playAmong(song, { title, songs, index }) {
  const { id } = await resolve(song);
  if (!id.startsWith('song-')) return false;

  const { rows, offset, total } = await rowsAround(songs, index);
  const resolved = await Promise.all(rows.map(resolve));
  const known = resolved
    .map((row, at) => ({ id: row.id, distance: Math.abs(offset + at - index) }))
    .filter((row) => row.id.startsWith('song-'));

  // A history may contain a song twice, and may have grown since it was shown.
  const [first] = known.filter((row) => row.id === id).sort((a, b) => a.distance - b.distance);
  if (!first) return false;

  const list = { type: 'list', id: '', title: [...title.replace(/\p{Cc}/gu, ' ')].slice(0, TITLE_CHARS_MAX).join('') };
  const chosen = { ids: known.map((row) => row.id), title: list.title, first_entry: known.indexOf(first) + 1 };
  const reply = await enqueue(list, { when: 'now', ...chosen }).catch(nullIfLevelNeeded);
  if (!reply) return false;

  announce(reply, true, total > rows.length ? ` · limited to ${counted(known.length, 'song')}` : '');
  return true;
}

/**
 * Reads as many rows around an index as one request may name.
 * @param {Among['songs']} songs
 * @param {number} index
 */
async function rowsAround(songs, index) {
  /** @type {import('../types.js').Source<Row>} */
  const source = Array.isArray(songs)
    ? async (from, limit) => ({ rows: songs.slice(from, from + limit), total: songs.length })
    : songs;

  const head = await source(0, CHOSEN.page);
  const { total } = head;

  const offset = Math.max(0, Math.min(index - CHOSEN.earlier, total - CHOSEN.max));
  const starts = [offset, offset + CHOSEN.page].filter((start) => start < total);
  const pages = await Promise.all(starts.map((start) => (start === 0 ? head : source(start, CHOSEN.page))));
  return { rows: pages.flatMap((page) => page.rows), offset, total };
}

/**
 * Wraps an undo, so that it cannot change a room that was opened later.
 * @param {() => unknown} undo
 */
export function inThisRoom(undo) {
  const { room } = visit;
  return () => (room === visit.room ? undo() : toast('That edit was made in another room'));
}

/**
 * @param {Row} list
 * @param {Placement} placement
 */
async function requestAll(list, placement) {
  const { row, following = 0, left_out: leftOut = 0 } = await enqueue(list, placement);
  const limit = leftOut > 0 ? `. ${counted(leftOut, 'song')} left out: no more may wait at once` : '';
  const undo = !!row && (await showOrder()).isWhole && inThisRoom(() => removeGroup(row, list.title));
  toast(`Added ${list.title} · ${counted(following + 1, 'song')}${limit}`, undo);
}

/**
 * Removes all songs that were requested together with a row.
 * @param {string} row
 * @param {string} title
 */
export async function removeGroup(row, title) {
  const rows = await restorableGroup(row);
  const { count } = await editOrder('remove_group', row);

  const undo = async () => {
    for (const removed of rows) await editOrder('restore', removed);
  };
  toast(`Removed ${counted(count, 'song')} of ${title}`, count > 0 && count === rows.length && inThisRoom(undo));
}

/**
 * @param {Row} song
 * @param {Placement} placement
 * @param {Say} say
 */
async function requestSong(song, placement, say) {
  showOnRow(say, 'Adding…');
  const { entry, row = '' } = await enqueue(song, placement);
  toast(
    `Added ${song.title}`,
    inThisRoom(() => command({ kind: 'remove', entry })),
  );

  const index = visit.entries.findIndex((queued) => queued.entry === entry);
  await followWait(say, 'Added', { row, entry, at: Math.max(0, index - 1) });
}

/**
 * Returns whether a song should be requested. If another person has requested it, this upvotes that request instead.
 * For any other duplicate, it asks the user.
 * @param {Row} song
 * @param {Placement} placement
 * @param {Say} say
 */
async function isWanted({ title, artist, track }, { when }, say) {
  const isSame = (/** @type {Partial<Row>} */ other) =>
    (!!track && other.track === track) || (other.title === title && other.artist === artist);
  const ask = (/** @type {string} */ about) => confirm('Already in the queue', `“${title}” ${about}.`, 'Add it again');

  // The node will refuse the request, and say why.
  if (visit.state?.requests_closed) return true;

  const same = await findRequest((row) => isSame(row.song));
  if (!same && visit.current && isSame(visit.current)) return ask('is the current song');
  if (!same) return isWantedAgain(title, isSame);
  if (same.own || when === 'next' || !visit.may('vote') || !(await showOrder()).isWhole) {
    return ask(`was added by ${same.own ? 'you' : same.by}, and ${whenItPlays(same)}`);
  }

  await editOrder('upvote', same.row);
  const withdraw = inThisRoom(() => editOrder('withdraw_upvote', same.row).then(() => showOnRow(say, '')));
  if (same.upvoted) toast(`You have upvoted ${title} already`);
  else toast(`${same.by} has asked for ${title}, so you upvoted it`, withdraw);
  await followWait(say, 'Upvoted', same);
  return false;
}

/**
 * In a jam, asks before requesting a song that everybody has just heard.
 * @param {string} title
 * @param {(other: Partial<Row>) => boolean} isSame
 */
async function isWantedAgain(title, isSame) {
  if (!visit.isJam || visit.room?.link !== 'live') return true;

  // If this fails, the request itself reports the trouble.
  const played = await nodes.post('/web/queue', { room: visit.code, history: true, title }).catch(() => null);
  const last = played?.entries.find((entry) => entry.index < RECENT_SONGS && isSame(entry));
  if (!last) return true;

  const when = last.index === 0 ? 'has just been played' : `was played ${last.index + 1} songs ago`;
  return confirm('Play it again?', `“${title}” ${when}.`, 'Add it again');
}

/** @param {Waiting} row */
function whenItPlays(row) {
  const wait = waitOf(row);
  if (!wait) return 'waits for its folder';
  return row.at === 0 && wait.startsWith('in') ? `plays next, ${wait}` : `plays ${wait}`;
}

/** When the current song is heard. */
function whenCurrentPlays() {
  if (visit.live) return 'plays after the live sound';
  return visit.isPlaying ? 'plays now' : 'plays first';
}

/** Stops the updates of the waiting time on a row. @type {WeakMap<Say, AbortController>} */
const followed = new WeakMap();

/**
 * Shows a text on a row, and stops updating the row's waiting time.
 * @param {Say} say
 * @param {string} text
 */
function showOnRow(say, text) {
  followed.get(say)?.abort();
  return say(text);
}

/**
 * Keeps a request's waiting time current while its row is on the page.
 * @param {Say} say
 * @param {string} verb
 * @param {Pick<Waiting, 'row' | 'entry' | 'at'>} request
 */
async function followWait(say, verb, request) {
  if (!showOnRow(say, verb)) return;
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
    const isShown = room === visit.room && say(when ? `${verb} · ${when}` : '');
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
