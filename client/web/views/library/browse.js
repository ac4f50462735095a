// The whole library by albums, artists, songs, genres, playlists or folders.

import { mayAdd, shuffleLibrary, whenListsPlay } from '../../state/adding.js';
import { isGuest, nodes, offline, rpc } from '../../state/app.js';
import { catalog } from '../../state/catalog.js';
import { button, chips, h, heading, iconButton, link } from '../../ui/dom.js';
import { icon } from '../../ui/icons.js';
import { t } from '../../ui/language.js';
import { empty, later } from '../../ui/states.js';
import { newPlaylist } from '../playlists/collect.js';
import { followRevision } from '../playlists/revision.js';
import { newSmartPlaylist } from '../playlists/rule-editor.js';
import { recentlyDeleted } from '../playlists/trash.js';
import { chooseForLibrary } from '../room/uploads.js';
import { scanNotice } from '../server/scan.js';
import { ArrangedList } from './arranged-list.js';
import { arrangePlaylists, isFiltered } from './arrangement.js';
import { loadRows } from './bulk.js';
import { folderView } from './folders.js';
import { TYPE_HEADINGS } from './rows.js';

/** @import {Row, Source} from '../../types.js' */
/** @import {Arrangement} from './arrangement.js' */

/** The orders that are offered, by the type of the rows. @type {Record<string, string[]>} */
const ORDERS = {
  album: ['name', 'artist', 'added', 'year', 'plays', 'played', 'rating', 'songs', 'length', 'random'],
  artist: ['name', 'added', 'plays', 'played', 'rating', 'songs', 'length', 'random'],
  song: ['name', 'artist', 'album', 'added', 'year', 'plays', 'played', 'rating', 'length', 'random'],
  genre: ['name', 'plays', 'played', 'songs', 'length'],
  playlist: ['name', 'added', 'songs', 'length'],
};

/** By the type of the rows. @type {Record<string, string>} */
const EMPTY_TITLES = {
  album: t('No albums yet'),
  artist: t('No artists yet'),
  song: t('No songs yet'),
  genre: t('No genres yet'),
};

const types = () => Object.keys(ORDERS).filter((type) => type !== 'playlist' || !isGuest());

/**
 * The tabs above each of the library's views.
 * @param {string} current The path of the tab to highlight.
 */
export function libraryTabs(current) {
  const labels = Object.fromEntries(types().map((type) => [`/library/${type}s`, TYPE_HEADINGS[type]]));
  if (isGuest()) return chips(labels, current);

  const others = {
    '/library/folders': t('Folders'),
    '/mix': t('Mixes'),
    '/podcasts': t('Podcasts'),
    '/stations': t('Stations'),
    '/downloads': t('Downloads'),
  };
  return h('div', { id: 'library-tabs' }, ownLists(current), chips({ ...labels, ...others }, current));
}

/**
 * What a desktop has in its sidebar. Among a phone's tabs, it would be off the screen.
 * @param {string} current
 */
function ownLists(current) {
  /**
   * @param {string} path
   * @param {import('../../ui/dom.js').IconName} glyph
   * @param {string} label
   */
  const shortcut = (path, glyph, label) =>
    Object.assign(link(path, 'tile', icon(glyph), label), { ariaCurrent: path === current ? 'page' : null });
  return h(
    'div',
    { id: 'own-lists' },
    shortcut('/library/playlists', 'queue', t('Playlists')),
    shortcut('/playlist/likes', 'heart', t('Liked songs')),
  );
}

/** @param {import('../../types.js').Context} context */
export async function browseView(context) {
  if (context.id === 'folders' && !isGuest()) return folderView(context, libraryTabs('/library/folders'));

  const type = types().find((candidate) => `${candidate}s` === context.id);
  return listView(context, type ?? 'album', !type);
}

/**
 * @param {import('../../types.js').Context} context
 * @param {string} type
 * @param {boolean} isDefault Whether the address names no tab.
 * @returns {Promise<HTMLElement>}
 */
async function listView(context, type, isDefault) {
  const { query } = context;
  const scope = query.get('within');
  const group = scope && (await catalog('Get', { ids: [scope] })).rows[0];

  const playlists = type === 'playlist' ? playlistSource() : undefined;
  const list = await new ArrangedList(context, {
    type,
    within: group || { type: 'library', id: scope || 'library', title: t('All songs') },
    orderKey: `${type}s`,
    orders: ORDERS[type],
    source: playlists?.source,
    empty: () => emptyState(type),
  }).start();
  // Songs without tags are on no album.
  if (isDefault && list.total === 0 && !isFiltered(list.shown)) return listView(context, 'song', false);

  const deleted = playlists && recentlyDeleted();
  if (playlists && deleted) {
    followRevision({
      signal: context.signal,
      isShown: () => !offline.isOn,
      read: () => rpc('Playlists/Watch', { wait_ms: 1 }),
      refresh: async () => {
        if (await playlists.update(list.shown)) list.list?.refresh();
        await deleted.refresh();
      },
    });
  }

  const shuffle = type === 'song' ? () => list.play(whenListsPlay(), true) : shuffleLibrary;
  const create =
    type === 'playlist' && button(t('New playlist'), () => newPlaylist(), { glyph: 'add', id: 'create-playlist' });
  return h(
    'div',
    'view',
    heading(
      group ? group.title : t('Library'),
      create || (mayAdd('now') && list.total > 0 && button(t('Shuffle all'), shuffle, { glyph: 'shuffle' })),
      !isGuest() && iconButton('upload', t('Upload to the library'), chooseForLibrary),
    ),
    libraryTabs(`/library/${type}s`),
    create &&
      h(
        'div',
        'actions',
        button(t('New smart playlist'), newSmartPlaylist, { glyph: 'filter', id: 'create-smart' }),
        link('/import', 'button', t('Import playlists')),
      ),
    scanNotice(context.signal, list.total === 0),
    list.element,
    deleted?.element,
  );
}

/** Loads all playlists, and sorts and filters them in the page. */
function playlistSource() {
  /** Keyed by whether the public playlists are included. @type {Map<boolean, import('../../wire.js').Row[]>} */
  const cache = new Map();
  const load = (/** @type {boolean} */ withPublic) =>
    loadRows(async (offset, limit) => {
      const { playlists, total } = await rpc('Playlists/List', { public: withPublic, offset, limit });
      return { rows: playlists.map(({ row }) => row), total };
    }, Infinity);

  /** @type {(arrangement: Arrangement) => Source<Row>} */
  const source = (arrangement) => async (offset, limit) => {
    const playlists = cache.get(arrangement.all) ?? (await load(arrangement.all));
    cache.set(arrangement.all, playlists);
    const rows = arrangePlaylists(playlists, arrangement);
    return { rows: rows.slice(offset, offset + limit), total: rows.length };
  };

  /**
   * Loads them again, and says whether they have changed. A like also makes a new revision, and must not replace a
   * row that is being clicked.
   * @param {Arrangement} shown
   */
  const update = async ({ all }) => {
    const playlists = await load(all);
    const hasChanged = JSON.stringify(playlists) !== JSON.stringify(cache.get(all));
    cache.clear();
    cache.set(all, playlists);
    return hasChanged;
  };
  return { source, update };
}

/** @param {string} type */
function emptyState(type) {
  if (type === 'playlist') {
    return empty(
      'queue',
      t('No playlists yet'),
      t('Collect songs for later, alone or with others.'),
      button(t('Create one'), () => newPlaylist()),
    );
  }
  if (type === 'song') return emptyLibrary(EMPTY_TITLES[type]);

  return later(async () => {
    const { total } = await catalog('List', { type: 'song', limit: 1 });
    if (total === 0) return emptyLibrary(EMPTY_TITLES[type]);
    return empty(
      'library',
      EMPTY_TITLES[type],
      t('The songs have no tags for this.'),
      link('/library/songs', 'button primary', t('All songs')),
      !isGuest() && link('/library/folders', 'button', t('Folders')),
    );
  });
}

/** @param {string} title */
export function emptyLibrary(title) {
  if (isGuest()) {
    const addOwn = link('/search', 'button', t('Add your own songs'));
    return empty('library', title, t('The host has shared none with this party.'), addOwn);
  }
  return empty(
    'library',
    title,
    t('Upload music, or start the server with a music folder.'),
    button(t('Upload music'), chooseForLibrary, { className: 'primary' }),
    nodes.person?.kind === 'operator' && link('/server/library', 'button', t('See the scans')),
  );
}
