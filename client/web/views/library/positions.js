// Rows by their index, in a plain list or in a virtual one, which has elements only for the rows in sight.

import { VirtualList } from '../../ui/list.js';
import { indexOf, mainControl } from '../../ui/roving.js';
import { rowOf } from './rows.js';

/** @import {ListedRow} from '../../types.js' */

/** The row or card of the view that an event happened in. @param {EventTarget | null} target */
export function positionOf(target) {
  const element = target instanceof Element ? target.closest('#view li') : null;
  const [row, list] = [element && rowOf.get(element), element?.parentElement];
  if (!element || !row || !list) return null;
  return { element, row, list, index: indexOf(element) };
}

/** @typedef {NonNullable<ReturnType<typeof positionOf>>} Position */

/** @param {HTMLElement} list */
export const lengthOf = (list) => VirtualList.of.get(list)?.total ?? list.children.length;

/** @param {HTMLElement} list @param {number} index @returns {Promise<ListedRow | undefined>} */
export async function rowAt(list, index) {
  const virtual = VirtualList.of.get(list);
  if (!virtual) return rowOf.get(list.children[index]);
  // A history lists plays.
  const item = /** @type {(ListedRow & {song?: ListedRow}) | undefined} */ (await virtual.at(index));
  return item?.song ?? item;
}

/** Scrolls a row into sight, below any controls that stick to the top. False: it takes no focus. @param {HTMLElement} list @param {number} index */
export async function focusRow(list, index, toTop = false) {
  const virtual = VirtualList.of.get(list);
  const scroller = list.closest('.scroller, dialog, nav') ?? document.documentElement;
  const frame = scroller.getBoundingClientRect();
  const topPx = frame.top + (list.closest('.arranged, .view')?.querySelector(':scope > .sticky')?.clientHeight ?? 0);
  await virtual?.at(index);
  if (virtual && !virtual.rows.has(index)) {
    const [{ top, height }, { columns, rowPx, total }] = [list.getBoundingClientRect(), virtual];
    // A very long list is lower than its rows together.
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
  // The index of letters is itself among the controls that stick.
  if (!list.closest('.sticky'))
    scroller.scrollTop += toTop || top < topPx ? top - topPx : Math.max(0, bottom - frame.bottom);
  const target = mainControl(element);
  target?.focus({ preventScroll: true });
  return !!target;
}
