// The sections of a room's order, laid out as one list with headings. Pure.

import { t } from '../ui/language.js';
import { listTitle, TITLES } from './list-titles.js';

/** @import {Order, Waiting} from './order.js' */
/**
 * @typedef {{section: string, title: string, count: number, at: number}} Heading `at` is the position of its first
 *   song.
 */

const HIDDEN_SEARCH = 'a search';

export const HEADINGS_MAX = 3;

/** @param {Order} order */
export const songCount = (order) => order.requests + order.from_list + order.picks;

/**
 * The headings of the sections that have songs.
 * @param {Order} order
 * @returns {Heading[]}
 */
export function headings({ isWhole, requests, from_list: listed, picks, list, radio }) {
  const all = [
    { section: 'request', title: t('Requests'), count: requests, at: 0 },
    { section: 'list', title: listHeading(list?.title, list?.title_kind), count: listed, at: requests },
    {
      section: 'pick',
      title: radio ? t('Radio from {{title}}', { title: radio }) : t('Autoplay'),
      count: picks,
      at: requests + listed,
    },
  ];
  return all.filter(({ count }) => isWhole && count > 0);
}

/**
 * @param {string} [title]
 * @param {string} [kind]
 */
function listHeading(title, kind) {
  if (!title) return t('Next from the list');
  if (title === HIDDEN_SEARCH) return t('Next from a search');
  return t('Next from {{title}}', { title: listTitle(title, kind) });
}

/**
 * A page of songs and headings, which `offset` and `limit` count alike.
 * @param {Order} order Its rows begin up to `HEADINGS_MAX` before `offset`.
 * @param {number} offset
 * @param {number} limit
 * @returns {import('../types.js').Page<Heading | Waiting>}
 */
export function withHeadings(order, offset, limit) {
  const all = headings(order);
  const first = order.rows[0]?.at ?? 0;
  const rows = order.rows.flatMap((row) => [...all.filter(({ at }) => at === row.at), row]);
  const start = offset - first - all.filter(({ at }) => at < first).length;
  return { rows: rows.slice(start, start + limit), total: songCount(order) + all.length };
}

/**
 * A list's title for a screen that everybody sees. It leaves out what somebody typed into the search.
 * @param {string} title
 */
export const publicTitle = (title) => (title.startsWith(TITLES.search) ? HIDDEN_SEARCH : title);
