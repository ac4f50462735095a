// Songs as rows, and albums, artists and playlists as cards.

import { add, mayAdd, requesting } from '../../state/adding.js';
import { changes, isGuest, watch } from '../../state/app.js';
import { deck } from '../../state/deck.js';
import { visit } from '../../state/visit.js';
import { cover } from '../../ui/cover.js';
import { dotted, fill, h, iconButton, lines, link, section, tint, write } from '../../ui/dom.js';
import { capital, counted, minutes } from '../../ui/format.js';
import { icon } from '../../ui/icons.js';
import { attempt } from '../../ui/overlays.js';
import { lazy } from '../lazy.js';
import { likeButton } from '../playlists/likes.js';
import { whenOnline } from './returning.js';

/** @import {Among, Row, SongOptions} from '../../types.js' */
/** @import {MenuItem} from '../../ui/overlays.js' */

/** @type {Record<string, string>} */
const UNAVAILABLE = { offline: 'Its folder is offline', missing: 'Missing', restricted: 'You have no access' };

/** @param {Row} song */
export const isPlayable = (song) => !UNAVAILABLE[song.state ?? ''];

/** What the element of a row or a card shows. @type {WeakMap<Element, import('../../types.js').ListedRow>} */
export const rowOf = new WeakMap();

/** @param {{type: string, id: string}} row */
export const pathOf = ({ type, id }) => `/${type === 'podcast' ? 'podcasts' : type}/${encodeURIComponent(id)}`;

/** @param {MouseEvent} event @param {Row} row @param {{items?: MenuItem[], queueing?: MenuItem[]}} [options] */
export function openMenu(event, row, options) {
  event.preventDefault();
  attempt(async () => (await lazy.menu()).itemMenu(event, row, options));
}

/** A song has no track hash until it is first queued, so the playing one is found by its tags. @param {Partial<Row> | null} song */
const songKey = (song) => (song ? `${song.title}\n${song.album}` : '');
const isNewSong = changes();
watch(undefined, () => {
  const key = songKey(deck().song);
  if (!isNewSong(key)) return;
  for (const row of document.querySelectorAll('[data-song]'))
    row.classList.toggle('current', row.getAttribute('data-song') === key);
});

/** @param {Row} row */
export const artistLinks = ({ artist, artists = [] }) =>
  artists.length > 0
    ? artists.flatMap(({ id, name }) => [', ', link(pathOf({ type: 'artist', id }), '', h('bdi', '', name))]).slice(1)
    : artist;

/** @param {Row} song */
export const albumLink = ({ album, album_id: id }) =>
  id && album ? link(pathOf({ type: 'album', id }), '', album) : album;

/** @param {Row} row @param {HTMLElement} element */
function showing(row, element) {
  rowOf.set(element, row);
  return element;
}

/** A tap plays the song when listening alone, and queues it in a jam. @param {Row} song @param {SongOptions} options */
export function songRow(song, { within, from, number, albumArtist, detail, items, columns } = {}) {
  const [problem, title] = [UNAVAILABLE[song.state ?? ''], song.title || 'Unavailable song'];
  // A folder may have come back since the row was fetched, so a tap asks the node.
  const isDisabled = !!problem && song.state !== 'offline';
  const namesArtist = song.artist !== albumArtist;
  const remarks = [song.close && 'Close match', song.explicit && 'Explicit', detail];
  const label = h('span', '', dotted([problem, ...remarks]));
  const [answer, names] = [h('span', { className: 'answer', ariaLive: 'polite' }), lines(title)];
  // A wide list has columns instead of the byline.
  names.lastElementChild?.append(
    h('span', 'queued'),
    label,
    h('span', 'byline', dotted([namesArtist && song.artist, !number && song.album])),
  );
  names.lastChild?.before(answer);
  const say = (/** @type {string} */ text) => {
    const isQueued = /^(Added|Upvoted)/.test(text);
    if (text !== answer.textContent) fill(plus, icon(isQueued ? 'check' : 'add'));
    if (isQueued && problem) fill(label, dotted(remarks));
    write(answer, text);
    return row.isConnected;
  };
  /** @type {typeof add} */
  const queue = async (what, placement) => {
    if (row.ariaBusy) return;
    row.ariaBusy = 'true';
    await add(what, placement, say);
    row.ariaBusy = null;
  };
  const tap = () =>
    visit.isJam || !mayAdd('now')
      ? queue(song, {})
      : queue(within ?? song, { when: 'now', first: within && song.id, ...from });
  const more = (/** @type {MouseEvent} */ event) => openMenu(event, song, { items });
  const plus = iconButton('add', `Add ${title} to the queue`, () => queue(song, {}), {
    className: 'plus',
    disabled: isDisabled,
  });
  /** @type {HTMLElement} */
  const row = h(
    'li',
    { className: 'row song-row', oncontextmenu: more },
    h(
      'button',
      { className: 'main', onclick: tap, disabled: isDisabled },
      number ? h('span', 'number quiet', number) : cover(song),
      names,
    ),
    h('span', 'artist quiet', namesArtist && artistLinks(song)),
    !number && h('span', 'album quiet', albumLink(song)),
    columns,
    !isGuest() && song.id && likeButton(song),
    h('span', 'length quiet', minutes(song.length_ms ?? 0)),
    mayAdd() && requesting(plus),
    iconButton('more', `More about ${title}`, more, { className: 'more' }),
  );
  if (song.state === 'offline')
    whenOnline(row, song.id, (state) => {
      song.state = state;
      fill(label, dotted([UNAVAILABLE[state], ...remarks]));
      say('');
    });
  row.dataset.song = songKey(song);
  row.classList.toggle('current', songKey(song) === songKey(deck().song));
  return showing(song, row);
}

/** A row for any kind of item. @param {Row} row @param {Among} [among] */
export const itemRow = (row, among) =>
  row.type === 'song'
    ? songRow(row, { from: { among } })
    : showing(
        row,
        h(
          'li',
          { className: 'row', oncontextmenu: (event) => row.type === 'podcast' || openMenu(event, row) },
          link(
            pathOf(row),
            'main',
            cover(row),
            lines(row.title, row.close && 'Close match', capital(row.type), row.type !== 'artist' && row.artist),
          ),
          row.type !== 'podcast' && iconButton('more', `More about ${row.title}`, (event) => openMenu(event, row)),
        ),
      );

/** @param {Row} row */
export function card(row) {
  const details = ['album', 'mix'].includes(row.type)
    ? [row.artist, row.date?.slice(0, 4)]
    : [counted(row.songs ?? 0, 'song')];
  const play = () => add(row, { when: visit.isJam ? 'end' : 'now' });
  return showing(
    row,
    h(
      'li',
      { className: 'card', oncontextmenu: (event) => openMenu(event, row) },
      link(pathOf(row), '', cover(row), lines(row.title, ...details)),
      !isGuest() &&
        mayAdd() &&
        requesting(
          iconButton(visit.isJam ? 'add' : 'play', `${visit.isJam ? 'Queue' : 'Play'} ${row.title}`, play, {
            className: 'primary',
          }),
        ),
    ),
  );
}

/** One line of cards, or nothing. @param {string} title @param {Row[]} rows @param {string} [path] Leads to all of them. */
export const shelf = (title, rows, path) =>
  rows.length > 0 && section(title, path && link(path, 'quiet small', 'Show all'), h('ul', 'shelf', rows.map(card)));

/** @param {Row[]} genres */
export const genreTiles = (genres) =>
  h(
    'div',
    'tiles genres',
    genres.map((row) => tint(link(pathOf(row), 'genre', h('bdi', '', row.title), cover(row)), row.title)),
  );
