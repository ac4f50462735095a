// Reads and edits the order, which is all that the room will play. The socket carries only the queued entries, so views
// fetch the rows that they show.

import { duration } from '../ui/format.js';
import { plural, t } from '../ui/language.js';
import { changed, rpc, watch } from './app.js';
import { asRow } from './catalog.js';
import { connectedRoom } from './commands.js';
import { isAnnouncement } from './playing.js';
import { rpcWhenPrepared } from './preparing.js';
import { currentForMs, startOf } from './starts.js';
import { visit } from './visit.js';

/** @import {Entry} from '../api.js' */
/** @import {OrderPage, OrderRow} from '../wire.js' */

/**
 * A row of the order. `at` is its position, which is 0 for the next song.
 * @typedef {Omit<OrderRow, 'song'> & {song: import('../types.js').Row, at: number}} Waiting
 */

/**
 * A page of the order. Unless `isWhole` is set, it has only the queued entries.
 * @typedef {Omit<OrderPage, 'revision' | 'current' | 'rows' | 'removed' | 'requests_closed'
 *   | 'can_restore_requests' | 'can_restore_lists'> & {rows: Waiting[], isWhole: boolean}} Order
 */

const ROWS = { near: 20, max: 500 };
/** The pause between fetches grows with the room, since each change reaches everybody at once. */
const PAUSE_MS = { least: 200, perMember: 40 };
/** How many removed requests a room remembers. */
const RESTORED_MAX = 200;
const PAGES_KEPT = 20;
const RETRY_MS = 3_000;

/** Grows whenever this page has a reason to fetch again without a pause. */
let generation = 0;
let retry = 0;
/** @type {{version: string, pages: Map<string, Promise<Order>>}} */
let cache = { version: '', pages: new Map() };

const isLost = () => visit.room?.link === 'lost';
const version = () => [visit.code, visit.state?.revision, visit.current?.entry, isLost(), generation].join();

function invalidate() {
  generation += 1;
  changed();
}

function retryLater() {
  clearTimeout(retry);
  retry = setTimeout(invalidate, RETRY_MS);
}

/**
 * Calls `refresh` after the order may have changed, while the page is visible.
 * @param {AbortSignal} signal
 * @param {() => unknown} refresh
 */
export function watchOrder(signal, refresh) {
  let seen = { version: version(), generation, untilMs: 0 };
  watch(signal, () => {
    if (seen.version === version()) return;
    if (seen.generation === generation && performance.now() < seen.untilMs) return;

    const pauseMs = Math.max(PAUSE_MS.least, PAUSE_MS.perMember * (visit.state?.members.length ?? 0));
    seen = { version: version(), generation, untilMs: performance.now() + pauseMs };
    refresh();
  });
}

/**
 * Fetches a page of the order. It never rejects: without an answer, it has the entries from the socket.
 * @param {number} offset
 * @param {number} limit
 */
export function showOrder(offset = 0, limit = ROWS.near) {
  if (cache.version !== version() || cache.pages.size > PAGES_KEPT) cache = { version: version(), pages: new Map() };
  const key = `${offset} ${limit}`;
  const page = cache.pages.get(key) ?? load(offset, limit);
  cache.pages.set(key, page);
  return page;
}

/**
 * @param {number} offset
 * @param {number} limit
 * @returns {Promise<Order>}
 */
async function load(offset, limit) {
  try {
    if (visit.state && !isLost()) return await loadWhole(offset, limit, visit.state.revision);
  } catch {
    retryLater();
  }
  return knownEntries(offset, limit);
}

/**
 * @param {number} offset
 * @param {number} limit
 * @param {number} revision The room's revision. An older page is fetched again later.
 * @returns {Promise<Order>}
 */
async function loadWhole(offset, limit, revision) {
  const page = await rpc('Order/Show', { room: visit.code, offset, limit });
  if (page.revision < revision) retryLater();

  const rows = page.rows.map((row, index) => ({ ...row, at: offset + index }));
  return { ...page, rows, isWhole: true };
}

/** @param {Entry} entry */
function sectionOf({ entry, added_by: by }) {
  if (by.id === null && ['radio', 'autoplay'].includes(by.name)) return 'pick';
  return visit.state?.list?.entries.includes(entry) ? 'list' : 'request';
}

/**
 * Makes a page of the queued entries alone.
 * @param {number} offset
 * @param {number} limit
 * @returns {Order}
 */
function knownEntries(offset, limit) {
  let endMs = 0;
  const rows = visit.entries.slice(1).map((entry, index) => {
    const { added_by: by } = entry;
    const section = sectionOf(entry);
    const afterMs = endMs;
    endMs += currentForMs(entry, visit.state?.spans);
    return {
      row: `${entry.entry}`,
      at: index,
      section,
      entry: entry.entry,
      song: asRow(entry),
      by: by.name,
      by_id: by.id ?? '',
      own: section === 'request' && !!visit.room?.isYou(by),
      upvotes: 0,
      upvoted: false,
      group: 0,
      group_title: '',
      group_title_kind: '',
      note: entry.note ?? '',
      after_ms: afterMs,
      round: null,
      sorted: false,
      announcement: isAnnouncement(entry),
      resumes: false,
    };
  });

  return {
    rows: rows.slice(offset, offset + limit),
    requests: rows.length,
    from_list: 0,
    picks: 0,
    list: null,
    radio: '',
    radio_kind: '',
    can_undo_clear: false,
    wall_text: '',
    missed_times: 0,
    last_miss: null,
    played: [],
    isWhole: false,
  };
}

/**
 * @param {(row: Waiting) => boolean} matches
 * @param {number} near The position to look at first.
 */
export async function findRequest(matches, near = 0) {
  const among = (/** @type {Order} */ { rows }) => rows.find((row) => row.section === 'request' && matches(row));
  const start = near - (near % (ROWS.near / 2));
  const from = Math.max(0, start - ROWS.near / 2);
  const first = await showOrder(from);
  let found = among(first);

  for (let offset = from === 0 ? ROWS.near : 0; !found && offset < first.requests; offset += ROWS.max) {
    found = among(await showOrder(offset, Math.min(ROWS.max, first.requests - offset)));
  }
  return found;
}

/**
 * Rejects with a failure.
 * @param {string} action As in `EditOrderRequest`.
 */
export async function editOrder(action, row = '', before = '', undoes = 0) {
  const asked = { room: connectedRoom().code, action, row, before, ...(undoes > 0 && { undoes }) };
  const reply = await rpcWhenPrepared('Order/Edit', asked, action === 'play');
  invalidate();
  return reply;
}

/**
 * The waiting rows that were requested together with a row. Empty unless the nodes could restore them all.
 * @param {string} id
 */
export async function restorableGroup(id) {
  const { rows, requests, isWhole } = await showOrder(0, ROWS.max);
  if (!isWhole || requests > rows.length) return [];

  const group = rows.find(({ row }) => row === id)?.group;
  if (!group) return [];

  const members = rows.filter((row) => row.group === group).map(({ row }) => row);
  return members.length <= RESTORED_MAX ? members : [];
}

/**
 * A row's waiting time, such as "in about 12 min". Empty if the song is passed over for now.
 * @param {Waiting} row
 */
export function waitOf({ at, after_ms: afterMs }) {
  const { hold, inMs } = startOf(afterMs, visit);
  if (hold === 'passed-over') return '';
  if (hold === 'live') return t('after live sound');
  if (hold) return plural(at + 1, 'after {{count}} song', 'after {{count}} songs');
  return t('in about {{time}}', { time: roughly(inMs) });
}

/** A waiting time, such as "12 min". @param {number} ms */
export const roughly = (ms) => duration(Math.max(60_000, ms));
