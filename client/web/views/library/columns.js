// The columns of the desktop's dense lists. A head has the class of its cells, and so their width.

import { mayAdd } from '../../state/adding.js';
import { isGuest } from '../../state/app.js';
import { cover } from '../../ui/cover.js';
import { button, h, iconButton, lines, link } from '../../ui/dom.js';
import { counted, duration } from '../../ui/format.js';
import { icon } from '../../ui/icons.js';
import { stars } from '../playlists/ratings.js';
import { isDescending } from './arrangement.js';
import { artistLinks, openMenu, pathOf, rowOf } from './rows.js';

/** @import {ListedRow} from '../../types.js' */
/** @import {Arrangement} from './arrangement.js' */
/** @typedef {[label: string, order: string, className: string, cell: (row: ListedRow) => Parameters<typeof h>[2]]} Column */

/** Those after the name or, for a song, after its album. @param {string} type @param {Arrangement} how @param {boolean} isInAlbum Its head has the year. */
function columns(type, { order }, isInAlbum) {
  const [isSong, isAlbum] = [type === 'song', type === 'album'];
  /** @type {(Column | false)[]} */
  const all = [
    isAlbum && ['Artist', 'artist', 'artist', artistLinks],
    order === 'plays'
      ? ['Plays', 'plays', 'cell', (row) => (row.plays ?? 0).toLocaleString('en')]
      : (isSong || isAlbum) &&
        (!isInAlbum || order === 'year') && ['Year', 'year', 'cell', (row) => row.date?.slice(0, 4)],
    !isGuest() &&
      (isSong || isAlbum || type === 'artist') && [
        'Rating',
        'rating',
        'cell broad rating',
        (row) => row.state !== 'restricted' && stars(row),
      ],
    !isSong && ['Songs', 'songs', 'cell', (row) => row.songs?.toLocaleString('en')],
    !isSong && ['Length', 'length', 'cell broad', (row) => duration(row.length_ms ?? 0)],
  ];
  return all.filter((column) => column !== false);
}

/** @param {ListedRow} row @param {Arrangement} how */
export const cells = (row, how, isInAlbum = false) =>
  columns(row.type, how, isInAlbum).map(([, , className, cell]) => h('span', `${className} quiet`, cell(row)));

/** An album, an artist, a genre or a playlist. @param {ListedRow} row @param {Arrangement} how */
export function groupRow(row, how) {
  const more = (/** @type {MouseEvent} */ event) => openMenu(event, row);
  const element = h(
    'li',
    { className: 'row group-row', oncontextmenu: more },
    link(
      pathOf(row),
      'main',
      cover(row),
      lines(row.title, row.artist, row.date?.slice(0, 4), counted(row.songs ?? 0, 'song')),
    ),
    cells(row, how),
    iconButton('more', `More about ${row.title}`, more),
  );
  rowOf.set(element, row);
  return element;
}

/** A click sorts by a column, and a second one reverses that. @param {import('./arranged-list.js').ArrangedList} list */
export function columnHeads(list) {
  const [{ shown }, { type, within }] = [list, list.options];
  /** @param {string} label @param {string} order @param {string} className */
  const head = (label, order, className) => {
    if (!list.orders.includes(order)) return h('span', className, label);
    const [isSorted, way] = [shown.order === order, isDescending(shown) ? 'descending' : 'ascending'];
    const sort = button(label, () => list.arrange({ order, reverse: isSorted && !shown.reverse }), {
      id: `sort-${order}`,
      className: way,
      ariaPressed: `${isSorted}`,
      ariaLabel: `Sort by ${label}${isSorted ? `, now ${way}` : ''}`,
    });
    if (isSorted) sort.append(icon('arrow'));
    return h('span', className, sort);
  };
  const [gap, own] = [
    () => h('span', 'round'),
    columns(type, shown, within.type === 'album').map(([label, order, className]) => head(label, order, className)),
  ];
  if (type !== 'song') return h('div', 'row heads', head('Name', 'name', 'name'), own, gap());
  return h(
    'div',
    'row heads',
    head('Title', 'name', 'name'),
    head('Artist', 'artist', 'artist'),
    within.type !== 'album' && head('Album', 'album', 'album'),
    own,
    !isGuest() && gap(),
    head('Time', 'length', 'length'),
    mayAdd() && gap(),
    gap(),
  );
}
