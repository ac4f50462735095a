// The whole library by albums, artists, songs, genres or playlists.

import { add, mayAdd } from '../../state/adding.js';
import { reload, setQuery } from '../../state/address.js';
import { isGuest, nodes, rpc } from '../../state/app.js';
import { catalog, listing } from '../../state/catalog.js';
import { visit } from '../../state/visit.js';
import { button, chips, h, heading, iconButton, link } from '../../ui/dom.js';
import { capital, counted } from '../../ui/format.js';
import { select } from '../../ui/forms.js';
import { VirtualList } from '../../ui/list.js';
import { empty } from '../../ui/states.js';
import { chooseForLibrary } from '../room/uploads.js';
import { newPlaylist } from './menu.js';
import { card, songRow } from './rows.js';

/** @import {Row, Source} from '../../types.js' */

/** @type {Record<string, Record<string, string>>} */
const ORDERS = {
  album: { name: 'By name', added: 'Recently added', year: 'By year', random: 'Random', liked: 'Saved' },
  artist: { name: 'By name', added: 'Recently added', all: 'With guest artists', liked: 'Followed' },
  song: { name: 'By name', added: 'Recently added', year: 'By year', random: 'Random' },
  genre: { name: 'By name' },
  playlist: { name: 'Yours', public: 'Also public ones' },
};
const seed = Math.floor(Math.random() * 2 ** 31);

const types = () => Object.keys(ORDERS).filter((type) => type !== 'playlist' || !isGuest());

/** @param {string} current A path. */
export function libraryTabs(current) {
  const labels = Object.fromEntries(types().map((type) => [`/library/${type}s`, `${capital(type)}s`]));
  const tabs = chips(
    { ...labels, ...(!isGuest() && { '/mix': 'Mixes', '/podcasts': 'Podcasts', '/downloads': 'Downloads' }) },
    current,
  );
  // A phone has no room for all of them.
  const observer = new ResizeObserver(() => {
    const { right } = (tabs.querySelector('[aria-current]') ?? tabs).getBoundingClientRect();
    if (right === 0) return;
    tabs.scrollLeft = right - tabs.clientWidth;
    observer.disconnect();
  });
  observer.observe(tabs);
  return tabs;
}

export const shuffleLibrary = () =>
  add({ type: 'library', id: 'library', title: 'the library' }, { when: visit.isJam ? 'end' : 'now', shuffle: true });

/** @param {import('../../types.js').Context} context */
export async function browseView({ signal, id, query }) {
  const type = types().find((type) => `${type}s` === id) ?? 'album';
  const [order, within] = [query.get('order') ?? 'name', query.get('within') ?? ''];
  const role = query.get('role') ?? '';
  const options = {
    within: { type: 'library', id: within || 'library', title: '' },
    from: { order, order_seed: seed },
  };
  const row = type === 'song' ? (/** @type {Row} */ song) => songRow(song, options) : card;
  const list = await new VirtualList({
    signal,
    source: source(type, order, within, role),
    row,
    isGrid: type !== 'song',
  }).start();
  const orders = Object.entries(ORDERS[type]).filter(([name]) => name !== 'liked' || !isGuest());
  const sort = select(Object.fromEntries(orders), order, {
    id: 'order',
    ariaLabel: 'Order',
    hidden: orders.length < 2,
  });
  sort.onchange = () => [setQuery({ order: sort.value, within, role }), reload()];
  const create =
    type === 'playlist' && button('New playlist', () => newPlaylist(), { glyph: 'add', id: 'create-playlist' });
  return h(
    'div',
    'view',
    heading(
      (within && (await catalog('Get', { ids: [within] })).rows[0]?.title) || 'Library',
      create || (mayAdd('now') && list.total > 0 && button('Shuffle all', shuffleLibrary, { glyph: 'shuffle' })),
      !isGuest() && iconButton('share', 'Upload to the library', chooseForLibrary),
    ),
    libraryTabs(`/library/${type}s`),
    h('div', 'setting', h('span', { id: 'total', className: 'quiet' }, counted(list.total, type)), sort),
    list.total > 0 ? list.element : nothing(type, order),
  );
}

/** @param {string} type @param {string} order @param {string} within @param {string} role @returns {Source<Row>} */
function source(type, order, within, role) {
  if (order === 'liked') return (offset, limit) => rpc('Playlists/Likes', { type, offset, limit });
  if (type === 'artist') return listing({ type, within, ...(order !== 'all' && { order, role: 'main' }) });
  if (type !== 'playlist') return listing({ type, order, within, seed, role });
  return async (offset, limit) => {
    const { playlists, total } = await rpc('Playlists/List', { public: order === 'public', offset, limit });
    return { rows: playlists.map(({ row }) => row), total };
  };
}

/** @param {string} type @param {string} order */
function nothing(type, order) {
  if (type === 'playlist')
    return empty(
      'queue',
      'No playlists yet',
      'Collect songs for later, alone or with others.',
      button('Create one', () => newPlaylist()),
    );
  if (order === 'liked')
    return empty(
      'heart',
      'Nothing here yet',
      `Tap the heart on an ${type}.`,
      link(`/library/${type}s`, 'button', `Show all ${type}s`),
    );
  return emptyLibrary(`No ${type}s yet`);
}

/** @param {string} title */
export const emptyLibrary = (title) =>
  isGuest()
    ? empty(
        'library',
        title,
        'The host has shared none with this room.',
        link('/search', 'button', 'Add your own songs'),
      )
    : empty(
        'library',
        title,
        'Upload music, or start the server with a music folder.',
        button('Upload music', chooseForLibrary, { className: 'primary' }),
        nodes.person?.kind === 'operator' && link('/server', 'button', 'See the scans'),
      );
