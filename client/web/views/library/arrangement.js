// The order and the filters of a list, as the address holds them and as the node takes them. Pure.

/** @typedef {import('../../wire.js').Arrangement & {all: boolean}} Arrangement `all` adds guest artists, or public playlists. */

/** @type {Record<string, string>} */
export const ORDERS = {
  name: 'Name',
  artist: 'Artist',
  album: 'Album',
  added: 'Recently added',
  year: 'Year',
  length: 'Length',
  songs: 'Most songs',
  plays: 'Most played',
  played: 'Recently played',
  rating: 'Rating',
  random: 'Random',
};
/** These change while they play, so a room gets their songs and not the order. */
export const PERSONAL_ORDERS = ['plays', 'played', 'rating'];
/** Rooms play these below feature level 13 too. */
const BASIC_ORDERS = ['name', 'added', 'year', 'random'];
export const NO_FILTERS = { words: '', liked: false, rating_min: 0, year_min: 0, year_max: 0, genre: '' };
export const YEAR_MAX = 9999;

/** @param {Arrangement} how */
export const isDescending = ({ order, reverse }) => ['added', 'songs', ...PERSONAL_ORDERS].includes(order) !== reverse;

/** Without the words. @param {Arrangement} how */
export const countFilters = (how) =>
  [how.liked, how.rating_min, how.year_min || how.year_max, how.genre].filter(Boolean).length;

/** @param {Arrangement} how */
export const isFiltered = (how) => !!how.words || countFilters(how) > 0;

/** By the type of the rows. @type {Record<string, {liked?: string, all?: string}>} */
const FLAG_LABELS = {
  song: { liked: 'Liked' },
  album: { liked: 'Saved' },
  artist: { liked: 'Followed', all: 'With guest artists' },
  playlist: { all: 'With public playlists' },
};

/**
 * The filters that are on, each with the change that removes it. The words show in their own field.
 * @param {Arrangement} how
 * @param {string} type Of the rows.
 * @param {string} genreName
 * @returns {{label: string, removal: Partial<Arrangement>}[]}
 */
export function activeFilters(how, type, genreName) {
  const { liked = 'Liked', all = 'All' } = FLAG_LABELS[type] ?? {};
  const stars = `${how.rating_min} star${how.rating_min > 1 ? 's' : ''}${how.rating_min < 5 ? ' or more' : ''}`;
  return [
    how.genre ? { label: genreName, removal: { genre: '' } } : [],
    how.year_min || how.year_max ? { label: years(how), removal: { year_min: 0, year_max: 0 } } : [],
    how.liked ? { label: liked, removal: { liked: false } } : [],
    how.rating_min ? { label: stars, removal: { rating_min: 0 } } : [],
    how.all ? { label: all, removal: { all: false } } : [],
  ].flat();
}

/** @param {Arrangement} how */
function years({ year_min: from, year_max: to }) {
  if (!to) return `From ${from}`;
  if (!from) return `Until ${to}`;
  return from === to ? `${from}` : `${from}–${to}`;
}

/**
 * Ignores what makes no sense, since an address can hold anything.
 * @param {URLSearchParams} query
 * @param {string[]} orders The first is the default.
 * @param {string} remembered A query with the order that applies if the address has none.
 * @returns {Arrangement}
 */
export function fromQuery(query, orders, remembered = '', seed = 0) {
  const sorting = query.has('order') ? query : new URLSearchParams(remembered);
  const [order, genre] = [sorting.get('order') ?? '', query.get('genre') ?? ''];
  /** @param {string} name @param {number} max */
  const number = (name, max) => Math.min(max, Math.max(0, Math.trunc(Number(query.get(name))) || 0));
  const [from, to] = [number('from', YEAR_MAX), number('to', YEAR_MAX)];
  return {
    order: orders.includes(order) ? order : orders[0],
    reverse: sorting.has('reverse'),
    seed,
    words: query.get('q') ?? '',
    // Bookmarks may name these filters as orders.
    liked: query.has('liked') || order === 'liked',
    all: query.has('all') || ['all', 'public'].includes(order),
    rating_min: number('rating', 5),
    year_min: from,
    year_max: to < from ? 0 : to,
    genre: genre.startsWith('genre-') ? genre : '',
  };
}

/** @param {Arrangement} how @returns {Record<string, string>} */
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
  return Object.fromEntries(Object.entries(values).flatMap(([name, value]) => (value ? [[name, `${value}`]] : [])));
}

/** @param {Arrangement} how */
export const toWire = ({ all: _, ...how }) => how;

/** What `Library/Queue` needs to play a list this way. A personal order is left out. @param {Arrangement} how @param {boolean} isPlaylist */
export function toPlacement(how, isPlaylist) {
  const { order, reverse } = PERSONAL_ORDERS.includes(how.order) ? { order: '', reverse: false } : how;
  const isBasic = !reverse && !isFiltered(how) && (!order || (!isPlaylist && BASIC_ORDERS.includes(order)));
  if (!isBasic) return { arrangement: toWire({ ...how, order, reverse }) };
  return order ? { order, order_seed: how.seed } : {};
}

/** @param {string} text */
const fold = (text) =>
  text
    .normalize('NFKD')
    .replace(/\p{Diacritic}/gu, '')
    .toLowerCase();

/** For playlists, which the node lists only by name. @param {import('../../wire.js').Row[]} rows @param {Arrangement} how */
export function arrangePlaylists(rows, { order, reverse, words }) {
  const wanted = fold(words).split(/\s+/);
  const found = rows.filter((row) => wanted.every((word) => fold(`${row.title} ${row.artist}`).includes(word)));
  const value = (/** @type {typeof rows[0]} */ row) =>
    ({ added: -row.added_unix, songs: -row.songs, length: row.length_ms })[order] ?? 0;
  found.sort((a, b) => value(a) - value(b));
  return reverse ? found.reverse() : found;
}
