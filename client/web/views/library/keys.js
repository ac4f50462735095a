// Moving through a list and selecting in it with the keyboard.

import { VirtualList } from '../../ui/list.js';
import { attempt } from '../../ui/overlays.js';
import { controlsOf, itemOf } from '../../ui/roving.js';
import { focusRow, lengthOf, positionOf } from './positions.js';
import { selection } from './selection.js';

/** @typedef {NonNullable<ReturnType<typeof itemOf>>} Item */
/** @typedef {(() => unknown) | false | null | undefined} Action */

/** How far Page Up and Page Down move, as a share of the window. */
const PAGE_SHARE = 0.6;
/** Of rows without a control, such as headings. Each may need a request. */
const SKIPPED_MAX = 100;
const FIELDS = '#search, #filter';

/** @param {KeyboardEvent} event */
export function handleKey(event) {
  if (event.defaultPrevented || event.altKey || event.isComposing) return;
  const isCovered = document.querySelector('dialog[open], #center[inert]');
  const action = (!isCovered && viewAction(event)) || itemAction(event);
  if (!action) return;
  event.preventDefault();
  attempt(action);
}

/** Entering the lists of the view, and selecting in them. @param {KeyboardEvent} event @returns {Action} */
function viewAction({ key, target, ctrlKey, metaKey }) {
  const element = /** @type {HTMLElement} */ (target);
  const position = positionOf(target);
  if (element.matches(FIELDS)) return ['ArrowDown', 'Enter'].includes(key) && (() => leaveField(element));
  if (element.closest('input, select, textarea, #panel')) return null;
  if (key === 'Escape') return selection.list && (() => selection.clear());
  if (key === 'Delete' || key === 'Backspace') return selection.remove;
  if (ctrlKey || metaKey) {
    const list = key === 'a' ? (position ?? firstInSight())?.list : null;
    return list?.querySelector('.song-row') && (() => selection.selectAll(list));
  }
  if (key.toLowerCase() === 'a') return selection.list && (() => selection.showActions());
  if (key.toLowerCase() === 'x') return position && (() => selection.toggle(position));
  const first = key === 'ArrowDown' && element.matches('body, #view') && firstInSight();
  return first && (() => focusRow(first.list, first.index));
}

/** In any list of the page. @param {KeyboardEvent} event @returns {Action} */
function itemAction({ key, target, ctrlKey, metaKey, shiftKey }) {
  const control = /** @type {HTMLElement} */ (target);
  const item = itemOf(control);
  if (!item || ctrlKey || metaKey || control.matches('input, select, textarea')) return null;
  if (key.toLowerCase() === 'a')
    return () => control.dispatchEvent(new MouseEvent('contextmenu', { bubbles: true, cancelable: true }));
  const columns = columnsOf(item.list);
  const sideways = { ArrowLeft: -1, ArrowRight: 1 }[key];
  const controls = controlsOf(item.element);
  const neighbour = sideways && controls[controls.indexOf(control) + sideways];
  if (neighbour) return () => neighbour.focus();
  // At the end of a row, one press too many must not seek.
  if (sideways && columns === 1) return controls.length > 1 && (() => {});
  const step = sideways ?? stepOf(key, item, columns);
  return step !== undefined && (() => move(item, step, shiftKey && !!positionOf(control)));
}

/** @param {HTMLElement} list */
function columnsOf(list) {
  const virtual = VirtualList.of.get(list);
  if (virtual) return virtual.columns;
  const tops = [...list.children].map((item) => item.getBoundingClientRect().top);
  return tops.filter((top) => top === tops[0]).length;
}

/** The cards that a shelf has no room for are hidden. @param {HTMLElement} list */
const reachable = (list) => (list.matches('.shelf') ? columnsOf(list) : lengthOf(list));

/** @param {string} key @param {Item} item @param {number} columns */
function stepOf(key, { list, element }, columns) {
  const page = columns * Math.ceil((PAGE_SHARE * innerHeight) / element.clientHeight);
  const isOneLine = columns > 1 && columns >= reachable(list) && !VirtualList.of.has(list);
  const vertical = !isOneLine && { ArrowUp: -columns, ArrowDown: columns, PageUp: -page, PageDown: page };
  return { Home: -Infinity, End: Infinity, ...vertical }[key];
}

/** @param {Item} item @param {number} step @param {boolean} selects */
async function move({ list, index }, step, selects) {
  const length = reachable(list);
  const aim = Math.max(0, Math.min(length - 1, index + step));
  // Past rows without a control, or back from them at an end of the list.
  const to =
    (await focusFrom(list, aim, Math.sign(step), length)) ?? (await focusFrom(list, aim, -Math.sign(step), length));
  if (to === null) return;
  if (selects) await selection.extend(list, to, index);
  else if (to === index && step < 0 && Number.isFinite(step) && list.closest('#found, .arranged'))
    /** @type {HTMLElement | null} */ (document.querySelector(FIELDS))?.focus();
}

/** Resolves with the index of the first row that takes the focus. @param {HTMLElement} list @param {number} start @param {number} way @param {number} length */
async function focusFrom(list, start, way, length) {
  for (let index = start; index >= 0 && index < length && Math.abs(index - start) <= SKIPPED_MAX; index += way)
    if (await focusRow(list, index)) return index;
  return null;
}

function firstInSight() {
  const topPx = document.querySelector('#view .sticky')?.getBoundingClientRect().bottom ?? 0;
  const rows = [...document.querySelectorAll(':is(#found, .arranged) li')];
  return rows.map(positionOf).find((it) => it && it.element.getBoundingClientRect().bottom > topPx + 1);
}

/** Moves to the first result of what was typed, which also closes a phone's keyboard. @param {HTMLElement} field */
async function leaveField(field) {
  while (document.querySelector(':is(#found, .arranged)[aria-busy]')) await new Promise(requestAnimationFrame);
  const first = document.activeElement === field && firstInSight();
  if (first) await focusRow(first.list, first.index);
}
