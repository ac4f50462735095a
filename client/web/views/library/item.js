// The page of an album, an artist, a genre or a song.

import { add, mayAdd } from '../../state/adding.js';
import { go } from '../../state/address.js';
import { isGuest, rpc } from '../../state/app.js';
import { catalog, listing } from '../../state/catalog.js';
import { loadLyrics } from '../../state/current.js';
import { visit } from '../../state/visit.js';
import { cover } from '../../ui/cover.js';
import { button, dotted, fill, h, iconButton, link, section } from '../../ui/dom.js';
import { counted, duration } from '../../ui/format.js';
import { VirtualList } from '../../ui/list.js';
import { empty, later } from '../../ui/states.js';
import { likeButton } from './likes.js';
import { openMenu, pathOf, shelf, songRow } from './rows.js';
import { radioButton, similarPreview } from './similar.js';

/** @import {Row} from '../../types.js' */
/** @import {Child} from '../../ui/dom.js' */

const LONG_TITLE_CHARS = 24;

/** @param {import('../../types.js').Context} context */
export async function itemView({ signal, id }) {
  const [row] = (await catalog('Get', { ids: [id] })).rows;
  // History and queues link an episode's show as an album.
  if (!row && id.startsWith('album-') && (await rpc('Podcasts/List', { id, limit: 1 })).total > 0 && !signal.aborted)
    go(pathOf({ type: 'podcasts', id }), { replace: true });
  if (!row)
    return empty(
      'album',
      'This is not in the library',
      'It was removed, or you have no access to it.',
      link('/search', 'button primary', 'Search'),
    );
  const links = (/** @type {string} */ type, /** @type {Row['artists']} */ all = []) =>
    all
      .filter((other) => other.id !== id)
      .slice(0, 3)
      .map((other) => link(pathOf({ type, id: other.id }), 'strong', other.name));
  const composer = row.composer && `Composed by ${row.composer}`;
  const details = [...links('artist', row.artists), composer, row.date?.slice(0, 4), ...links('genre', row.genres)];
  const head = hero(row, row.type, details, [
    !isGuest() && row.type !== 'genre' && likeButton(row),
    iconButton('more', 'More', (event) => openMenu(event, row)),
  ]);
  const similar = row.type !== 'genre' && later(() => similarPreview(row));
  if (row.type === 'song')
    return h(
      'div',
      'view',
      head,
      h('ul', '', songRow(row)),
      similar,
      later(() => words(id)),
    );
  const isAlbum = row.type === 'album';
  /** @param {Row} song @param {number} index */
  const numbered = (song, index) => `${(song.disc ?? 0) > 1 ? `${song.disc}.` : ''}${song.number || index + 1}`;
  const songs = new VirtualList({
    signal,
    source: listing({ type: 'song', within: id }),
    row: (song, index) => songRow(song, { within: row, number: isAlbum ? numbered(song, index) : '' }),
  });
  if (!isAlbum) {
    const isArtist = row.type === 'artist';
    const [albums, appearances] = await Promise.all([
      albumShelf('Albums', id, id, isArtist ? 'main' : ''),
      isArtist && albumShelf('Appears on', id, id, 'guest'),
      songs.start(),
    ]);
    return h('div', 'view', head, albums, appearances, section('Songs', null, songs.element), similar);
  }
  const artist = row.artists?.[0];
  return h(
    'div',
    'view',
    head,
    (await songs.start()).element,
    artist && later(() => albumShelf(`More by ${artist.name}`, artist.id, id, 'main')),
    similar,
  );
}

/** @param {string} id */
async function words(id) {
  const text = (await loadLyrics(id)).lines.map((line) => line.text).join('\n');
  return text && section('Lyrics', null, h('p', { className: 'prose', dir: 'auto' }, text));
}

/** @param {string} title @param {string} within @param {string} except @param {string} role */
async function albumShelf(title, within, except, role) {
  const { rows } = await catalog('List', { type: 'album', within, role, order: 'year', limit: 12 });
  return shelf(
    title,
    rows.filter(({ id }) => id !== except),
    `/library/albums?within=${encodeURIComponent(within)}${role && `&role=${role}`}`,
  );
}

/** A banner with the ways to play its row. @param {Row} row @param {string} kind @param {Child[]} details @param {Child[]} actions */
export function hero(row, kind, details, actions) {
  const size = [!!row.songs && counted(row.songs, 'song'), !!row.length_ms && duration(row.length_ms)];
  const isList = row.type !== 'song';
  const [isEmpty, plays] = [isList && !row.songs, !visit.isJam || (isList && visit.isDj)];
  const when = plays ? 'now' : 'end';
  const play = !isEmpty &&
    mayAdd(when) && [
      button(plays ? 'Play' : isList ? 'Add all' : 'Add', () => add(row, { when }), {
        id: 'play-all',
        className: 'primary large',
        glyph: plays ? 'play' : 'add',
      }),
      isList &&
        iconButton('shuffle', plays ? 'Shuffle' : 'Add in random order', () => add(row, { when, shuffle: true })),
      plays && visit.isJam && iconButton('add', 'Add all', () => add(row), { id: 'add-all' }),
    ];
  return banner(row, kind, [...details, ...size], [...(play || []), !isEmpty && radioButton(row, true), ...actions]);
}

/** The top of a page, in the colour of its cover. @param {Row} row @param {string} kind @param {Child[]} details @param {Child[]} actions */
export function banner(row, kind, details, actions) {
  const root = h('div', 'hero');
  const title = h('h1', { dir: 'auto', className: row.title.length > LONG_TITLE_CHARS ? 'long' : '' }, row.title);
  fill(
    root,
    cover(row, 'large', root),
    h('div', 'text', h('p', 'eyebrow', kind), title, h('p', '', dotted(details)), h('div', 'actions', actions)),
  );
  return root;
}
