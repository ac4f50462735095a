// The columns of the desktop's dense lists. A column's head has the same class as its cells, and so the same width.

import { mayAdd } from '../../state/adding.js';
import { isGuest } from '../../state/app.js';
import { cover } from '../../ui/cover.js';
import { artistOf } from '../../ui/default-names.js';
import { button, h, iconButton, lines, link } from '../../ui/dom.js';
import { duration } from '../../ui/format.js';
import { icon } from '../../ui/icons.js';
import { number, plural, t, tIn } from '../../ui/language.js';
import { stars } from '../playlists/ratings.js';
import { isDescending } from './arrangement.js';
import { artistLinks, openMenu, pathOf, rowOf } from './rows.js';

/** @import {ListedRow} from '../../types.js' */
/** @import {Arrangement} from './arrangement.js' */

/**
 * @typedef {object} Column
 * @property {string} label
 * @property {string} order The order that a click on its head chooses.
 * @property {string} className
 * @property {(row: ListedRow) => Parameters<typeof h>[2]} cell Builds the content of a row's cell.
 */

/** @satisfies {Record<string, Column>} */
const COLUMNS = {
  artist: { label: t('Artist'), order: 'artist', className: 'artist', cell: artistLinks },
  plays: { label: t('Plays'), order: 'plays', className: 'cell', cell: (row) => number(row.plays ?? 0) },
  year: { label: t('Year'), order: 'year', className: 'cell', cell: (row) => row.date?.slice(0, 4) },
  rating: {
    label: t('Rating'),
    order: 'rating',
    className: 'cell broad rating',
    cell: (row) => row.state !== 'restricted' && stars(row),
  },
  songs: { label: t('Songs'), order: 'songs', className: 'cell', cell: (row) => number(row.songs ?? 0) },
  length: { label: t('Length'), order: 'length', className: 'cell broad', cell: (row) => duration(row.length_ms ?? 0) },
};

/**
 * The columns that follow the name or, for a song, the album.
 * @param {string} type The type of the rows.
 * @param {Arrangement} arrangement
 * @param {boolean} isInAlbum An album's banner already shows the year, so it is left out unless it is the order.
 */
function columns(type, { order }, isInAlbum) {
  const isSong = type === 'song';
  const isAlbum = type === 'album';

  /** @type {Column[]} */
  const chosen = [];
  if (isAlbum) chosen.push(COLUMNS.artist);
  if (order === 'plays') chosen.push(COLUMNS.plays);
  else if ((isSong || isAlbum) && (!isInAlbum || order === 'year')) chosen.push(COLUMNS.year);
  if (!isGuest() && (isSong || isAlbum || type === 'artist')) chosen.push(COLUMNS.rating);
  if (!isSong) chosen.push(COLUMNS.songs, COLUMNS.length);
  return chosen;
}

/**
 * @param {ListedRow} row
 * @param {Arrangement} arrangement
 */
export const cells = (row, arrangement, isInAlbum = false) =>
  columns(row.type, arrangement, isInAlbum).map(({ className, cell }) => h('span', `${className} quiet`, cell(row)));

/**
 * The row of an album, an artist, a genre or a playlist.
 * @param {ListedRow} row
 * @param {Arrangement} arrangement
 */
export function groupRow(row, arrangement) {
  const more = (/** @type {MouseEvent} */ event) => openMenu(event, row);
  const element = h(
    'li',
    { className: 'row group-row', oncontextmenu: more },
    link(
      pathOf(row),
      'main',
      cover(row),
      lines(
        row.title,
        artistOf(row),
        row.date?.slice(0, 4),
        plural(row.songs ?? 0, '{{count}} song', '{{count}} songs'),
      ),
    ),
    cells(row, arrangement),
    iconButton('more', t('More about {{title}}', { title: row.title }), more),
  );
  rowOf.set(element, row);
  return element;
}

/**
 * @param {string} column The label of the column.
 * @param {string} direction Empty unless the list is sorted by this column.
 */
function sortLabel(column, direction) {
  if (direction === 'ascending') return t('Sort by {{column}}, now ascending', { column });
  if (direction === 'descending') return t('Sort by {{column}}, now descending', { column });
  return t('Sort by {{column}}', { column });
}

/**
 * The heads of a list's columns. A click sorts by a column, and a second click reverses the order.
 * @param {import('./arranged-list.js').ArrangedList} list
 */
export function columnHeads(list) {
  const { shown } = list;
  const { type, within } = list.options;

  /**
   * @param {string} label
   * @param {string} order
   * @param {string} className
   */
  const head = (label, order, className) => {
    if (!list.orders.includes(order)) return h('span', className, label);
    const isSorted = shown.order === order;
    const direction = isDescending(shown) ? 'descending' : 'ascending';
    const sort = button(label, () => list.arrange({ order, reverse: isSorted && !shown.reverse }), {
      id: `sort-${order}`,
      className: direction,
      ariaPressed: `${isSorted}`,
      ariaLabel: sortLabel(label, isSorted ? direction : ''),
    });
    if (isSorted) sort.append(icon('arrow'));
    return h('span', className, sort);
  };
  // It takes the width of one of a row's buttons.
  const spacer = () => h('span', 'round');

  const extraHeads = columns(type, shown, within.type === 'album').map(({ label, order, className }) =>
    head(label, order, className),
  );
  if (type !== 'song') return h('div', 'row heads', head(t('Name'), 'name', 'name'), extraHeads, spacer());
  return h(
    'div',
    'row heads',
    head(t('Title'), 'name', 'name'),
    head(t('Artist'), 'artist', 'artist'),
    within.type !== 'album' && head(t('Album'), 'album', 'album'),
    extraHeads,
    !isGuest() && spacer(),
    head(tIn('length', 'Time'), 'length', 'length'),
    mayAdd() && spacer(),
    spacer(),
  );
}
