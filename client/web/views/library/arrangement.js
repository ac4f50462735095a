// The order and the filters of a list, and their conversion to and from the address and the node's requests. This
// module has no side effects.

import { plural, t, tIn } from '../../ui/language.js';

/**
 * `all` adds guest artists to a list of artists, or public playlists to a list of playlists.
 * @typedef {import('../../wire.js').Arrangement & {all: boolean}} Arrangement
 */

/** @type {Record<string, string>} */
export const ORDERS = {
  name: t('Name'),
  artist: t('Artist'),
  album: t('Album'),
  added: t('Recently added'),
  year: t('Year'),
  length: t('Length'),
  songs: t('Most songs'),
  plays: t('Most played'),
  played: t('Recently played'),
  rating: t('Rating'),
  random: t('Random'),
};
/** These orders change while the songs play, so a room is given the songs themselves instead of the order. */
export const PERSONAL_ORDERS = ['plays', 'played', 'rating'];
/** The log evaluates these orders itself, so a room follows the whole list and not an excerpt. */
const BASIC_ORDERS = ['name', 'added', 'year', 'random'];
export const NO_FILTERS = { words: '', liked: false, rating_min: 0, year_min: 0, year_max: 0, genre: '' };
export const YEAR_MAX = 9999;
const RATING_MAX = 5;
/** These orders put the highest value first, unless they are reversed. */
const DESCENDING_ORDERS = ['added', 'songs', ...PERSONAL_ORDERS];

/** @param {Arrangement} arrangement */
export const isDescending = ({ order, reverse }) => DESCENDING_ORDERS.includes(order) !== reverse;

/**
 * The number of filters that are on, not counting the typed words.
 * @param {Arrangement} arrangement
 */
export const countFilters = ({ liked, rating_min, year_min, year_max, genre }) =>
  [liked, rating_min, year_min || year_max, genre].filter(Boolean).length;

/** @param {Arrangement} arrangement */
export const isFiltered = (arrangement) => !!arrangement.words || countFilters(arrangement) > 0;

/**
 * The labels of the `liked` and `all` filters, by the type of the rows.
 * @type {Record<string, {liked?: string, all?: string}>}
 */
const FLAG_LABELS = {
  song: { liked: t('Liked') },
  album: { liked: tIn('album', 'Saved') },
  artist: { liked: t('Followed'), all: t('With guest artists') },
  playlist: { all: t('With public playlists') },
};

/**
 * The filters that are on, each with the change that removes it. The words show in their own field.
 * @param {Arrangement} arrangement
 * @param {string} type The type of the rows.
 * @param {string} genreName
 * @returns {{label: string, removal: Partial<Arrangement>}[]}
 */
export function activeFilters(arrangement, type, genreName) {
  const { liked = t('Liked'), all = t('All') } = FLAG_LABELS[type] ?? {};
  const filters = [];
  if (arrangement.genre) filters.push({ label: genreName, removal: { genre: '' } });
  if (arrangement.year_min || arrangement.year_max) {
    filters.push({ label: yearsLabel(arrangement), removal: { year_min: 0, year_max: 0 } });
  }
  if (arrangement.liked) filters.push({ label: liked, removal: { liked: false } });
  if (arrangement.rating_min) filters.push({ label: ratingLabel(arrangement.rating_min), removal: { rating_min: 0 } });
  if (arrangement.all) filters.push({ label: all, removal: { all: false } });
  return filters;
}

/** @param {number} stars */
export function ratingLabel(stars) {
  return stars < RATING_MAX
    ? plural(stars, '{{count}} star or more', '{{count}} stars or more')
    : plural(stars, '{{count}} star', '{{count}} stars');
}

/** @param {Arrangement} arrangement */
function yearsLabel({ year_min: from, year_max: to }) {
  if (!to) return t('From {{year}}', { year: `${from}` });
  if (!from) return t('Until {{year}}', { year: `${to}` });
  return from === to ? `${from}` : `${from}–${to}`;
}

/**
 * Reads an arrangement from the address. Invalid values are ignored, since an address can hold anything.
 * @param {URLSearchParams} query
 * @param {string[]} orders The first is the default.
 * @param {string} remembered A query with the order that applies if the address has none.
 * @returns {Arrangement}
 */
export function fromQuery(query, orders, remembered = '', seed = 0) {
  const sorting = query.has('order') ? query : new URLSearchParams(remembered);
  const order = sorting.get('order') ?? '';
  const genre = query.get('genre') ?? '';

  /**
   * @param {string} name
   * @param {number} max
   */
  const number = (name, max) => Math.min(max, Math.max(0, Math.trunc(Number(query.get(name))) || 0));
  const from = number('from', YEAR_MAX);
  const to = number('to', YEAR_MAX);

  return {
    order: orders.includes(order) ? order : orders[0],
    reverse: sorting.has('reverse'),
    seed,
    words: query.get('q') ?? '',
    // Bookmarks may name these filters as orders.
    liked: query.has('liked') || order === 'liked',
    all: query.has('all') || ['all', 'public'].includes(order),
    rating_min: number('rating', RATING_MAX),
    year_min: from,
    year_max: to < from ? 0 : to,
    genre: genre.startsWith('genre-') ? genre : '',
  };
}

/**
 * The query parameters of an arrangement, without those that are off.
 * @param {Arrangement} arrangement
 * @returns {Record<string, string>}
 */
export function toQuery({ order, reverse, words, liked, all, rating_min, year_min, year_max, genre }) {
  const values = {
    order: order || 'default',
    reverse,
    q: words,
    liked,
    all,
    rating: rating_min,
    from: year_min,
    to: year_max,
    genre,
  };
  const present = Object.entries(values).filter(([, value]) => value);
  return Object.fromEntries(present.map(([name, value]) => [name, `${value}`]));
}

/**
 * Drops `all`, which only the page knows.
 * @param {Arrangement} arrangement
 */
export const toWire = ({ all: _, ...arrangement }) => arrangement;

/**
 * The fields with which `Library/Queue` plays a list in this arrangement. A personal order is left out.
 * @param {Arrangement} arrangement
 * @param {boolean} isPlaylist
 */
export function toPlacement(arrangement, isPlaylist) {
  const { order, reverse } = PERSONAL_ORDERS.includes(arrangement.order) ? { order: '', reverse: false } : arrangement;
  const isBasic = !reverse && !isFiltered(arrangement) && (!order || (!isPlaylist && BASIC_ORDERS.includes(order)));
  if (!isBasic) return { arrangement: toWire({ ...arrangement, order, reverse }) };
  return order ? { order, order_seed: arrangement.seed } : {};
}

/**
 * Removes accents and case, for comparisons.
 * @param {string} text
 */
const fold = (text) =>
  text
    .normalize('NFKD')
    .replace(/\p{Diacritic}/gu, '')
    .toLowerCase();

/**
 * Sorts and filters playlists in the page, because the node lists them only by name.
 * @param {import('../../wire.js').Row[]} rows
 * @param {Arrangement} arrangement
 */
export function arrangePlaylists(rows, { order, reverse, words }) {
  const wanted = fold(words).split(/\s+/);
  const found = rows.filter((row) => wanted.every((word) => fold(`${row.title} ${row.artist}`).includes(word)));

  const sortKey = (/** @type {typeof rows[0]} */ row) =>
    ({ added: -row.added_unix, songs: -row.songs, length: row.length_ms })[order] ?? 0;
  found.sort((a, b) => sortKey(a) - sortKey(b));
  return reverse ? found.reverse() : found;
}
