// Search while typing, with suggestions before the first key.

import { mayAdd, requesting } from '../../state/adding.js';
import { setQuery } from '../../state/address.js';
import { isGuest, nodes, offline, rpc } from '../../state/app.js';
import { asRow, catalog } from '../../state/catalog.js';
import { afterFirstSound } from '../../state/priority.js';
import { visit } from '../../state/visit.js';
import { button, fill, h, iconButton, link, section, write } from '../../ui/dom.js';
import { counted } from '../../ui/format.js';
import { icon } from '../../ui/icons.js';
import { VirtualList } from '../../ui/list.js';
import { attempt } from '../../ui/overlays.js';
import { empty, failed, later, loading } from '../../ui/states.js';
import { lazy } from '../lazy.js';
import { genreTiles, isPlayable, itemRow, shelf } from './rows.js';

/** @import {Page, Row} from '../../types.js' */

const SUGGESTIONS = 6;
/** The most rows that a node lists at once. */
const PAGE_ROWS = 500;
/** How many songs are looked through for some that can play. */
const CANDIDATES_MAX = 2_000;
const TYPES = {
  '': 'All',
  song: 'Songs',
  album: 'Albums',
  artist: 'Artists',
  playlist: 'Playlists',
  room: 'From rooms',
};
/** The songs of rooms are searched by a scan with a rate limit, so that waits until typing rests. */
const REST_MS = 250;
/** Fewer results than this are followed by the songs of rooms. */
const FEW = 20;
/** Stations come before the library's results. */
const STATIONS_MAX = 5;
const RETRY_MS = 3_000;
/** The history entries that have shown a search. */
const visited = new Set();
const seed = Math.floor(Math.random() * 2 ** 31);

/** A room may keep its guests out of the library. @param {import('../../api.js').Failure} failure @returns {Page<Row>} */
function noneIfClosed(failure) {
  if (['forbidden', 'not_allowed', 'level_needed'].includes(failure.code)) return { rows: [], total: 0 };
  throw failure;
}

/** @param {import('../../types.js').Context} context */
export async function searchView({ signal, query }) {
  let [type, life, shown] = [query.get('type') ?? '', new AbortController(), new AbortController()];
  const input = searchField(query.get('q') ?? '');
  const [found, count] = [
    h('div', { id: 'found' }, loading()),
    h('p', { id: 'found-state', className: 'quiet small', role: 'status' }),
  ];
  const filters = Object.entries(TYPES).map(([value, label]) =>
    button(
      label,
      () => {
        type = value;
        search();
      },
      { value },
    ),
  );
  const search = async () => {
    const [words, own] = [input.value.trim(), new AbortController()];
    if (life !== shown) life.abort();
    [life, found.ariaBusy] = [own, 'true'];
    for (const filter of filters) [filter.ariaPressed, filter.hidden] = [`${filter.value === type}`, !words];
    // Safari limits how often the address may change.
    if (found.isConnected) setTimeout(() => life === own && !signal.aborted && setQuery({ q: words, type }), REST_MS);
    const result = await (words ? results(words, type, own.signal, search) : suggestions()).catch((failure) => ({
      parts: [failedForNow(failure, own.signal, search)],
      list: null,
    }));
    if (own.signal.aborted) return;
    shown.abort();
    [shown, found.ariaBusy] = [own, null];
    write(count, result.list?.total ? counted(result.list.total, 'result') : '');
    fill(found, result.parts);
    found.closest('.scroller')?.scrollTo(0, 0);
    result.list?.draw();
  };
  input.oninput = search;
  input.onblur = () => signal.aborted || !found.isConnected || setQuery({ q: input.value.trim(), type });
  signal.addEventListener('abort', () => [life.abort(), shown.abort()]);
  const first = search();
  // After Back, the router can restore the scroll position only if the results are there.
  if (visited.has(history.state?.key)) await first;
  visited.add(history.state?.key);
  const box = h('div', 'inline', h('label', 'search-field', icon('search'), input), mayAdd() && filePicker());
  return h(
    'div',
    'view',
    h('h1', 'unseen', 'Search'),
    h('div', 'sticky', box, h('div', 'chips', filters)),
    count,
    found,
  );
}

/** @param {string} value */
const searchField = (value) =>
  h('input', {
    id: 'search',
    type: 'search',
    maxLength: 200,
    autocomplete: 'off',
    spellcheck: false,
    ariaLabel: 'Search',
    placeholder: visit.isJam ? 'Find a song to add' : 'Songs, albums, artists',
    value,
    autofocus: matchMedia('(hover: hover)').matches,
  });

/** Tries again by itself, unless the node has refused. @param {import('../../api.js').Failure} failure @param {AbortSignal} signal @param {() => unknown} retry */
function failedForNow(failure, signal, retry) {
  if (['later', 'unknown'].includes(failure.outcome)) {
    addEventListener('online', retry, { signal });
    setTimeout(() => signal.aborted || retry(), Math.max(RETRY_MS, failure.wait_ms ?? 0));
  }
  return failed(failure, retry);
}

function filePicker() {
  const input = h('input', {
    id: 'files',
    type: 'file',
    multiple: true,
    hidden: true,
    accept: 'audio/*,.flac,.m4a,.mp3,.ogg,.opus,.wav,.aiff,.caf,.webm',
  });
  input.onchange = () => {
    const files = [...(input.files ?? [])];
    input.value = '';
    attempt(async () => (await lazy.uploads()).uploadAll(files, false));
  };
  return [requesting(iconButton('upload', 'Add files from this device', () => input.click(), { id: 'drop' })), input];
}

/** @param {string} words */
const wish = (words) =>
  visit.isJam &&
  visit.may('edit_own') &&
  button('Wish for it', () => attempt(async () => (await lazy.wishes()).askWish(words)), {
    id: 'add-wish',
    className: 'primary',
    glyph: 'add',
  });

const onward = () =>
  mayAdd()
    ? button('Add files from this device', () => document.getElementById('files')?.click(), { glyph: 'upload' })
    : link('/', 'button', 'Home');

/** @param {string} words @param {string} type @param {AbortSignal} signal @param {() => unknown} again */
async function results(words, type, signal, again) {
  /** @type {Row[]} */
  let seen = [];
  const also = type ? [] : ['genre', 'podcast'];
  /** @type {import('../../types.js').Source<Row>} */
  const source = async (offset, limit) => {
    const page = await catalog('Search', { words, type, also, offset, limit }).catch(noneIfClosed);
    seen = page.rows;
    return page;
  };
  /** @param {Row} item @param {number} index */
  const row = (item, index) => itemRow(item, { title: `Search: ${words}`, songs: source, index });
  const finding = !type && stationList(words, again);
  const list = type === 'room' ? null : await new VirtualList({ signal, source, row }).start();
  const stations = await finding;
  const rest =
    seen.length < FEW &&
    later(async () => {
      await new Promise((resolve) => setTimeout(resolve, REST_MS));
      const songs = !signal.aborted && ['', 'song', 'room'].includes(type) && (await roomSongs(words, seen));
      return (
        songs ||
        (seen.length === 0 &&
          !stations &&
          empty('search', `Nothing found for “${words}”`, 'Try fewer or other words.', wish(words), onward())) ||
        (!stations && seen.every((row) => row.close) && h('div', 'actions', wish(words)))
      );
    });
  return { list, parts: [stations, list?.element, rest] };
}

/** The best of the user's stations. Guests have none, and must not wait for their module. @param {string} words @param {() => unknown} again */
async function stationList(words, again) {
  if (isGuest() || offline.isOn) return null;
  // The library's results matter more, and the view of stations reports errors.
  const found = await rpc('Stations/List', { words }).catch(() => null);
  if (!found?.stations.length) return null;
  const { stationRow } = await lazy.stationRows();
  const rows = found.stations.slice(0, STATIONS_MAX).map((station) => stationRow(station, again));
  return h('ul', { id: 'found-stations' }, rows);
}

/** Uploads that are not in the library are known only to their rooms. @param {string} words @param {Row[]} except */
async function roomSongs(words, except) {
  if (!visit.room || offline.isOn) return null;
  const [list, more] = [h('ul', ''), button('Show more', () => attempt(load))];
  let offset = 0;
  const load = async () => {
    const page = await nodes.post('/web/search', { room: visit.code, words, offset });
    const isNew = (/** @type {Partial<Row>} */ song) =>
      !except.some((row) => row.track === song.track || (row.title === song.title && row.artist === song.artist));
    list.append(...page.songs.filter(isNew).map((song) => itemRow(asRow(song))));
    [offset, more.hidden] = [offset + page.songs.length, !page.more];
  };
  await load();
  return list.firstChild && section('From your rooms and uploads', null, list, more);
}

/** Replaces songs that can't play now, if the library has others. @param {Row[]} songs */
async function preferPlayable(songs) {
  if (songs.every(isPlayable)) return songs;
  for (let offset = 0; offset < CANDIDATES_MAX; offset += PAGE_ROWS) {
    const { rows } = await catalog('List', { type: 'song', order: 'random', seed, offset, limit: PAGE_ROWS });
    const playable = rows.filter(isPlayable);
    if (playable.length > 0) return playable.slice(0, SUGGESTIONS);
    if (rows.length < PAGE_ROWS) break;
  }
  return songs;
}

async function suggestions() {
  await afterFirstSound();
  const requests = [
    { type: 'song', order: 'random', seed, limit: SUGGESTIONS },
    { type: 'album', order: 'added', limit: 8 },
    { type: 'genre', order: 'random', seed, limit: 12 },
  ];
  const [drawn, albums, genres] = await Promise.all(
    requests.map(async (request) => (await catalog('List', request).catch(noneIfClosed)).rows),
  );
  const songs = await preferPlayable(drawn);
  if (songs.length === 0) {
    const why = isGuest() ? 'The host has not shared a library with this room.' : 'The library is empty.';
    return {
      list: null,
      parts: [(await roomSongs('', [])) ?? empty('song', 'No songs to choose from yet', why, onward())],
    };
  }
  const parts = [
    section(
      'How about these?',
      null,
      h(
        'ul',
        '',
        songs.map((song, index) => itemRow(song, { title: 'Suggestions', songs, index })),
      ),
    ),
    shelf('Recently added', albums, '/library/albums?order=added'),
    genres.length > 0 && section('Genres', null, genreTiles(genres)),
  ];
  return { list: null, parts };
}
