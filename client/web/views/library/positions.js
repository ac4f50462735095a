// Finding and focusing rows by index, in a plain list or in a virtual one, which has elements only for visible rows.

import { VirtualList } from '../../ui/list.js';
import { indexOf, mainControl } from '../../ui/roving.js';
import { rowOf } from './rows.js';

/** @import {ListedRow} from '../../types.js' */

/**
 * The row or card of the view that contains an event's target, together with its list and its index.
 * @param {EventTarget | null} target
 */
export function positionOf(target) {
  const element = target instanceof Element ? target.closest('#view li') : null;
  const row = element && rowOf.get(element);
  const list = element?.parentElement;
  if (!element || !row || !list) return null;
  return { element, row, list, index: indexOf(element) };
}

/** @typedef {NonNullable<ReturnType<typeof positionOf>>} Position */

/** @param {HTMLElement} list */
export const lengthOf = (list) => VirtualList.of.get(list)?.total ?? list.children.length;

/**
 * @param {HTMLElement} list
 * @param {number} index
 * @returns {Promise<ListedRow | undefined>}
 */
export async function rowAt(list, index) {
  const virtual = VirtualList.of.get(list);
  if (!virtual) return rowOf.get(list.children[index]);
  // The items of the history are plays, which contain their song.
  const item = /** @type {(ListedRow & {song?: ListedRow}) | undefined} */ (await virtual.at(index));
  return item?.song ?? item;
}

/**
 * Scrolls a row into view, below any sticky controls, and focuses it. Resolves with false if it cannot take the focus.
 * @param {HTMLElement} list
 * @param {number} index
 */
export async function focusRow(list, index, toTop = false) {
  const virtual = VirtualList.of.get(list);
  const scroller = list.closest('.scroller, dialog, nav') ?? document.documentElement;
  const frame = scroller.getBoundingClientRect();
  const sticky = list.closest('.arranged, .view')?.querySelector(':scope > .sticky');
  const topPx = frame.top + (sticky?.clientHeight ?? 0);

  // A virtual list must first be scrolled near the row, or the row has no element.
  await virtual?.at(index);
  if (virtual && !virtual.rows.has(index)) {
    const { top, height } = list.getBoundingClientRect();
    const { columns, rowPx, total } = virtual;
    // The element of a very long list is less tall than its rows together.
    const fullPx = Math.ceil(total / columns) * rowPx;
    const scale = fullPx > height + 1 ? (height - innerHeight) / (fullPx - innerHeight) : 1;
    scroller.scrollTop += top + (Math.floor(index / columns) * rowPx - topPx) * scale;
  }
  virtual?.draw();
  const element = virtual ? virtual.rows.get(index)?.element : list.children[index];
  if (!element) return false;

  // A shelf scrolls sideways.
  if (!virtual) element.scrollIntoView({ block: 'nearest', inline: 'nearest' });
  const { top, bottom } = element.getBoundingClientRect();
  // The letter index is itself one of the sticky controls, so it needs no scrolling.
  if (!list.closest('.sticky')) {
    const alignsTop = toTop || top < topPx;
    scroller.scrollTop += alignsTop ? top - topPx : Math.max(0, bottom - frame.bottom);
  }

  const control = mainControl(element);
  control?.focus({ preventScroll: true });
  return !!control;
}
