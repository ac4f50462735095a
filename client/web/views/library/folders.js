// The music folders, as they are on the disk.

import { mayAdd, requesting, whenListsPlay } from '../../state/adding.js';
import { rpc } from '../../state/app.js';
import { TITLES } from '../../state/list-titles.js';
import { sound } from '../../state/sound.js';
import { cover } from '../../ui/cover.js';
import { menu } from '../../ui/dialogs.js';
import { button, dotted, h, heading, iconButton, lines, link } from '../../ui/dom.js';
import { duration } from '../../ui/format.js';
import { plural, t } from '../../ui/language.js';
import { VirtualList } from '../../ui/list.js';
import { attempt } from '../../ui/overlays.js';
import { empty } from '../../ui/states.js';
import { choosePlaylist } from '../playlists/collect.js';
import { loadRows, queueSongs, SONGS_MAX } from './bulk.js';
import { songRow } from './rows.js';

/** @import {When} from '../../state/adding.js' */
/** @import {Context, Row, Source} from '../../types.js' */

const TOP = '/library/folders';

const pathOfFolder = (/** @type {string} */ id) => `${TOP}?folder=${encodeURIComponent(id)}`;

/** @param {Row} folder */
const sizeOf = ({ songs = 0, length_ms: lengthMs = 0 }) => [
  plural(songs, '{{count}} song', '{{count}} songs'),
  duration(lengthMs),
];

/**
 * @param {Context} context
 * @param {HTMLElement} tabs
 */
export async function folderView({ signal, query }, tabs) {
  const id = query.get('folder') ?? '';
  const first = await rpc('Browse/Folder', { id, limit: VirtualList.PAGE_ROWS });
  const { folder, parents } = first;
  const top = [heading(t('Library')), tabs];
  if (first.total === 0) {
    const about = t('The music folders of the server appear here. Uploads have no folder.');
    return h('div', 'view', top, empty('folder', t('No folders yet'), about));
  }

  /** @type {Source<Row>} */
  const source = async (offset, limit) => (offset === 0 ? first : rpc('Browse/Folder', { id, offset, limit }));
  const row = (/** @type {Row} */ item, /** @type {number} */ index) => {
    if (item.type === 'folder' || !folder) return folderRow(item);
    // The folder's own songs come last, both here and among all of its songs.
    const position = folder.songs - (first.total - index);
    return songRow(item, { from: { among: { title: folder.title, songs: songsOf(folder), index: position } } });
  };
  const list = await new VirtualList({ signal, source, row }).start();
  list.element.id = 'folder-rows';

  // Inside a folder, the tabs would leave a phone little room for its rows.
  return h('div', 'view', !id && top, folder && folderHead(folder, id ? parents : null), list.element);
}

/**
 * @param {Row} folder
 * @param {import('../../wire.js').Link[] | null} parents Null at the top.
 */
function folderHead(folder, parents) {
  const above = parents?.map(({ id, name }) => link(pathOfFolder(id), 'quiet', h('bdi', '', name)));
  const trail = above && h('p', { id: 'folder-trail' }, link(TOP, 'quiet', t('Folders')), above);
  const start = (/** @type {boolean} */ shuffles) => () =>
    attempt(() => queueFolder(folder, whenListsPlay(), shuffles));
  const mayPlay = mayAdd('now');

  return h(
    'div',
    { id: 'folder-head' },
    h('div', '', trail, h(trail ? 'h1' : 'h2', { dir: 'auto' }, folder.title)),
    h(
      'div',
      'actions',
      h('p', 'quiet small', dotted(sizeOf(folder))),
      mayPlay &&
        requesting(button(t('Play'), start(false), { id: 'play-folder', className: 'primary', glyph: 'play' })),
      mayPlay && requesting(iconButton('shuffle', t('Shuffle'), start(true))),
      iconButton('more', t('More'), (event) => folderMenu(event, folder), { id: 'folder-menu' }),
    ),
  );
}

/** @param {Row} folder */
function folderRow(folder) {
  const more = (/** @type {MouseEvent} */ event) => folderMenu(event, folder);
  return h(
    'li',
    { className: 'row group-row', oncontextmenu: more },
    link(pathOfFolder(folder.id), 'main', cover(folder), lines(folder.title, ...sizeOf(folder))),
    iconButton('more', t('More about {{title}}', { title: folder.title }), more),
  );
}

/**
 * @param {MouseEvent} event
 * @param {Row} folder
 */
function folderMenu(event, folder) {
  event.preventDefault();
  const collect = async () => choosePlaylist(await loadRows(songsOf(folder), Infinity));
  menu(event, folder.title, [
    mayAdd('now') && { glyph: 'play', label: t('Play now'), run: () => queueFolder(folder, 'now') },
    mayAdd('next') && { glyph: 'skip', label: t('Play next'), run: () => queueFolder(folder, 'next') },
    mayAdd() && { glyph: 'queue', label: t('Add to the queue'), run: () => queueFolder(folder, 'end') },
    (folder.songs ?? 0) <= SONGS_MAX && { glyph: 'add', label: t('Add to a playlist'), run: collect },
  ]);
}

/**
 * The songs of a folder and of all folders in it.
 * @param {Row} folder
 * @param {number} seed For a random order.
 * @returns {Source<Row>}
 */
const songsOf =
  ({ id }, seed = 0) =>
  (offset, limit) =>
    rpc('Browse/Folder', { id, recursive: true, seed, offset, limit });

/**
 * A room gets the songs one by one. If they are too many for that, the list's title says so.
 * @param {Row} folder
 * @param {When} when
 */
async function queueFolder(folder, when, shuffles = false) {
  // A browser lets sound start only within the tap.
  if (when === 'now') sound.listenIfAlone();
  const seed = shuffles ? 1 + Math.floor(Math.random() * 2 ** 31) : 0;
  const songs = await loadRows(songsOf(folder, seed), SONGS_MAX);

  const isCut = (folder.songs ?? 0) > songs.length;
  const prefix = shuffles ? TITLES.someOf : TITLES.firstOf;
  await queueSongs(songs, when, isCut ? prefix + folder.title : folder.title);
}
