// Answers the library's reads from the downloads, so that its views work without a node. Pure.

import { locale } from '../ui/language.js';

/** @import {Row} from '../types.js' */
/** @import {List} from './store.js' */
/** @typedef {Partial<import('../wire.js').Arrangement>} Arrangement */

/**
 * @typedef {object} Query The fields of all requests that `answer` handles.
 * @property {string} [type]
 * @property {string} [within]
 * @property {string[]} [ids]
 * @property {string} [playlist]
 * @property {string} [order]
 * @property {string} [words]
 * @property {string} [role]
 * @property {number} [offset]
 * @property {number} [limit]
 * @property {Arrangement} [arrangement]
 */

const PAGE_ROWS = 50;
const collator = new Intl.Collator(locale, { numeric: true, sensitivity: 'base' });
/** Orders by plays or ratings need a node. @type {Record<string, (a: Row, b: Row) => number>} */
const ORDERS = {
  name: (a, b) => collator.compare(a.title, b.title),
  artist: (a, b) => collator.compare(a.artist ?? '', b.artist ?? ''),
  album: (a, b) =>
    collator.compare(a.album ?? '', b.album ?? '') ||
    (a.disc ?? 0) - (b.disc ?? 0) ||
    (a.number ?? 0) - (b.number ?? 0),
  year: (a, b) => yearOf(a) - yearOf(b),
  length: (a, b) => (a.length_ms ?? 0) - (b.length_ms ?? 0),
  added: (a, b) => (b.added_unix ?? 0) - (a.added_unix ?? 0),
  songs: (a, b) => (b.songs ?? 0) - (a.songs ?? 0),
};

/** @param {string} id */
export const isPlaylist = (id) => /^(likes$|playlist-)/.test(id);

/**
 * Answers a call from the downloads. Undefined if only a node can answer it.
 * @param {List[]} lists
 * @param {string} method
 * @param {Query} query
 */
export function answer(lists, method, query) {
  const { type = '', within = '', order, words, offset = 0, limit, arrangement = { order, words } } = query;
  /**
   * @template Item
   * @param {Item[]} all
   */
  const page = (all) => ({ rows: all.slice(offset, offset + (limit || PAGE_ROWS)), total: all.length });
  const listed = (kind = type) => (query.role === 'guest' ? [] : rowsWithin(lists, kind, within, arrangement));

  switch (method) {
    case 'Catalog/Get': {
      const rows = (query.ids ?? []).flatMap((id) => find(lists, id) ?? []);
      return rows.length > 0 ? { rows, total: rows.length } : undefined;
    }
    case 'Catalog/List':
      return page(listed());
    case 'Catalog/Search':
      return page((type ? [type] : ['artist', 'album', 'song']).flatMap((kind) => listed(kind)));
    case 'Browse/Page': {
      if (arrangement.liked || arrangement.rating_min) return undefined;
      const { rows, total } = page(listed());
      return { entries: rows.map((row) => ({ row, entry: 0, added_by: '', plays: 0 })), total, initials: [] };
    }
    case 'Playlists/List': {
      const { rows, total } = page(lists.filter(({ id }) => id.startsWith('playlist-')));
      return { playlists: rows.map(playlistOf), total };
    }
    case 'Playlists/Show': {
      const list = lists.find(({ id }) => id === query.playlist);
      const { rows, total } = page(list?.songs ?? []);
      return list && { playlist: playlistOf(list), entries: rows.map((song) => ({ song, entry: 0 })), total };
    }
    // Pages leave these parts out when they are empty.
    case 'Browse/TopSongs':
      return page([]);
    case 'Radio/Similar':
      return { songs: [], artists: [] };
  }
}

/**
 * The filtered and sorted rows of one type.
 * @param {List[]} lists
 * @param {string} type
 * @param {string} within The id of a list, or an empty string for all downloads.
 * @param {Arrangement} arrangement
 */
export function rowsWithin(lists, type, within, arrangement = {}) {
  const { order, reverse, words = '', genre, year_min: from = 0, year_max: until } = arrangement;
  const isAll = !within || within === 'library';
  const songs = isAll ? allSongs(lists) : songsOf(lists, within);

  const wanted = folded(words).split(/\s+/);
  const rows = (type === 'song' ? songs : groupsOf(songs, type)).filter(
    (row) =>
      (!words || wanted.every((word) => folded([row.title, row.artist, row.album].join(' ')).includes(word))) &&
      (!genre || row.genres?.some(({ id }) => id === genre)) &&
      yearOf(row) >= from &&
      yearOf(row) <= (until || Infinity),
  );

  const compare = ORDERS[order ?? ''] ?? (isAll || type !== 'song' ? ORDERS.name : null);
  if (compare) rows.sort(compare);
  return reverse ? rows.reverse() : rows;
}

/**
 * @param {List} list
 * @returns {Row}
 */
export const listRow = ({ id, title, songs, playlist }) => ({
  ...playlist?.row,
  ...summary(songs),
  ...(id === 'likes' && { cover: '' }),
  type: isPlaylist(id) ? 'playlist' : id.split('-')[0],
  id,
  title,
});

/**
 * The role is empty, so the playlist's page offers no edits.
 * @param {List} list
 */
const playlistOf = (list) => ({ visibility: 'private', ...list.playlist, row: listRow(list), role: '', editors: [] });

/**
 * @param {List[]} lists
 * @param {string} id
 */
function find(lists, id) {
  if (id.startsWith('track-')) return allSongs(lists).find(({ track }) => `track-${track}` === id);
  const list = lists.find((list) => list.id === id);
  return rowsWithin(lists, id.split('-')[0], id).find((row) => row.id === id) ?? (list && listRow(list));
}

/**
 * @param {List[]} lists
 * @returns {Row[]}
 */
const allSongs = (lists) => [...new Map(lists.flatMap(({ songs }) => songs).map((song) => [song.id, song])).values()];

/**
 * @param {List[]} lists
 * @param {string} id
 * @returns {Row[]}
 */
function songsOf(lists, id) {
  const [type] = id.split('-');
  const belongs = (/** @type {Row} */ song) => song.id === id || linksOf(song, type).some((link) => link.id === id);
  return lists.find((list) => list.id === id)?.songs ?? allSongs(lists).filter(belongs).sort(ORDERS.album);
}

/**
 * A song's albums, artists or genres.
 * @param {Row} song
 * @param {string} type
 */
function linksOf({ album_id: id, album = '', artists, genres }, type) {
  return { album: id ? [{ id, name: album }] : [], artist: artists, genre: genres }[type] ?? [];
}

/**
 * Groups songs into albums, artists or genres.
 * @param {Row[]} songs
 * @param {string} type
 * @returns {Row[]}
 */
function groupsOf(songs, type) {
  /** @type {Map<string, {title: string, members: Row[]}>} */
  const groups = new Map();
  for (const song of songs) {
    for (const { id, name } of linksOf(song, type)) {
      if (!groups.has(id)) groups.set(id, { title: name, members: [] });
      groups.get(id)?.members.push(song);
    }
  }

  return [...groups].map(([id, { title, members }]) => {
    const [{ album_artist: credit, artist, artists = [], date, genres }] = members;
    const credited = artists.filter(({ name }) => !credit || credit.includes(name));
    const more = type === 'album' && { artist: credit || artist, artists: credited, date, genres };
    return { type, id, title, ...summary(members), ...more };
  });
}

/** @param {Row[]} songs */
const summary = (songs) => ({
  songs: songs.length,
  length_ms: songs.reduce((sum, song) => sum + (song.length_ms ?? 0), 0),
  cover: songs.find((song) => song.cover)?.cover ?? '',
  added_unix: songs[0]?.added_unix,
});

/** @param {Row} row */
const yearOf = ({ date = '' }) => Number(date.slice(0, 4)) || 0;

/**
 * Removes accents and case, for searching.
 * @param {string} text
 */
const folded = (text) => text.normalize('NFD').replace(/\p{M}/gu, '').toLowerCase();
