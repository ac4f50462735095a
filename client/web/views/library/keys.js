// Moving through a list and selecting in it with the keyboard.

import { latinKey } from '../../ui/keys.js';
import { VirtualList } from '../../ui/list.js';
import { attempt } from '../../ui/overlays.js';
import { controlsOf, itemOf } from '../../ui/roving.js';
import { focusRow, lengthOf, positionOf } from './positions.js';
import { selection } from './selection.js';

/** @typedef {NonNullable<ReturnType<typeof itemOf>>} Item */
/** @typedef {(() => unknown) | null | undefined} Action Without one, the key is left to other handlers. */

/** How far Page Up and Page Down move, as a share of the window. */
const PAGE_SHARE = 0.6;
/** The most rows without a control, such as headings, that a move skips. Each one may need a request. */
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

/**
 * The keys that enter the view's lists and select in them.
 * @param {KeyboardEvent} event
 * @returns {Action}
 */
function viewAction(event) {
  const { target, ctrlKey, metaKey } = event;
  const key = latinKey(event);
  const element = /** @type {HTMLElement} */ (target);
  const position = positionOf(target);
  if (element.matches(FIELDS)) return ['ArrowDown', 'Enter'].includes(key) ? () => leaveField(element) : null;
  if (element.closest('input, select, textarea, #panel')) return null;

  if (key === 'Escape') return selection.list ? () => selection.clear() : null;
  if (key === 'Delete' || key === 'Backspace') return selection.removeAction;
  if (ctrlKey || metaKey) {
    if (key !== 'a') return null;
    const list = (position ?? firstVisibleRow())?.list;
    return list?.querySelector('.song-row') ? () => selection.selectAll(list) : null;
  }
  if (key.toLowerCase() === 'a') return selection.list ? () => selection.showActions() : null;
  if (key.toLowerCase() === 'x') return position ? () => selection.toggle(position) : null;

  if (key !== 'ArrowDown' || !element.matches('body, #view')) return null;
  const first = firstVisibleRow();
  return first ? () => focusRow(first.list, first.index) : null;
}

/**
 * The keys that work on the focused item of any list on the page.
 * @param {KeyboardEvent} event
 * @returns {Action}
 */
function itemAction(event) {
  const { target, ctrlKey, metaKey, shiftKey } = event;
  const key = latinKey(event);
  const control = /** @type {HTMLElement} */ (target);
  const item = itemOf(control);
  if (!item || ctrlKey || metaKey || control.matches('input, select, textarea')) return null;
  if (key.toLowerCase() === 'a') {
    return () => control.dispatchEvent(new MouseEvent('contextmenu', { bubbles: true, cancelable: true }));
  }

  // Left and Right first move between the controls of the item.
  const columns = columnsOf(item.list);
  const sideways = { ArrowLeft: -1, ArrowRight: 1 }[key];
  const controls = controlsOf(item.element);
  const neighbour = sideways && controls[controls.indexOf(control) + sideways];
  if (neighbour) return () => neighbour.focus();
  // At the end of a row the key is swallowed, so that one press too many does not seek in the song.
  if (sideways && columns === 1) return controls.length > 1 ? () => {} : null;

  // A shelf has one line, so Up and Down leave it.
  const vertical = { ArrowUp: -1, ArrowDown: 1 }[key];
  if (vertical && item.list.matches('#found .shelf')) return () => leaveList(item.list, vertical);

  const step = sideways ?? stepOf(key, item, columns);
  if (step === undefined) return null;
  return () => move(item, step, shiftKey && !!positionOf(control));
}

/** @param {HTMLElement} list */
function columnsOf(list) {
  const virtual = VirtualList.of.get(list);
  if (virtual) return virtual.columns;
  const tops = [...list.children].map((item) => item.getBoundingClientRect().top);
  return tops.filter((top) => top === tops[0]).length;
}

/**
 * The number of items that the keys can reach. A shelf hides the cards that do not fit its one line.
 * @param {HTMLElement} list
 */
const reachable = (list) => (list.matches('.shelf') ? columnsOf(list) : lengthOf(list));

/**
 * By how many items a key moves the focus, or undefined if it moves nothing.
 * @param {string} key
 * @param {Item} item
 * @param {number} columns
 */
function stepOf(key, { list, element }, columns) {
  const page = columns * Math.ceil((PAGE_SHARE * innerHeight) / element.clientHeight);
  const isOneLine = columns > 1 && columns >= reachable(list) && !VirtualList.of.has(list);
  const vertical = !isOneLine && { ArrowUp: -columns, ArrowDown: columns, PageUp: -page, PageDown: page };
  return { Home: -Infinity, End: Infinity, ...vertical }[key];
}

/**
 * Moves the focus by `step` items.
 * @param {Item} item
 * @param {number} step Infinite for Home and End.
 * @param {boolean} extendsSelection
 */
async function move({ list, index }, step, extendsSelection) {
  const length = reachable(list);
  const wanted = Math.max(0, Math.min(length - 1, index + step));
  const direction = Math.sign(step);

  // Rows without a control are skipped. If the list ends with such rows, the search turns around.
  let reached = await focusFrom(list, wanted, direction, length);
  reached ??= await focusFrom(list, wanted, -direction, length);
  if (reached === null) return;

  if (extendsSelection) {
    await selection.extend(list, reached, index);
    return;
  }

  const isAtEnd = reached === index && Number.isFinite(step);
  if (isAtEnd && list.closest('#found, .arranged')) await leaveList(list, direction);
}

/**
 * Moves on to the next or the previous group of a search. Above the first list is the search field or the filter.
 * @param {HTMLElement} list
 * @param {number} direction 1 or -1.
 */
async function leaveList(list, direction) {
  const groups = /** @type {HTMLElement[]} */ ([...document.querySelectorAll('#found ul')]);
  const neighbour = groups[groups.indexOf(list) + direction];
  if (neighbour) {
    await focusRow(neighbour, direction > 0 ? 0 : reachable(neighbour) - 1);
  } else if (direction < 0) {
    const field = /** @type {HTMLElement | null} */ (document.querySelector(FIELDS));
    field?.focus();
  }
}

/**
 * Focuses the first row from `start` on that can take the focus. Resolves with its index, or with null.
 * @param {HTMLElement} list
 * @param {number} start
 * @param {number} direction 1 or -1.
 * @param {number} length
 */
async function focusFrom(list, start, direction, length) {
  for (let index = start; index >= 0 && index < length && Math.abs(index - start) <= SKIPPED_MAX; index += direction) {
    if (await focusRow(list, index)) return index;
  }
  return null;
}

/** The position of the first row that is neither scrolled away nor hidden behind the sticky toolbar. */
function firstVisibleRow() {
  const topPx = document.querySelector('#view .sticky')?.getBoundingClientRect().bottom ?? 0;
  const positions = [...document.querySelectorAll(':is(#found, .arranged) li')].map(positionOf);
  return positions.find((position) => position && position.element.getBoundingClientRect().bottom > topPx + 1);
}

/**
 * Waits for the results of what was typed, and focuses the first one. That also closes a phone's keyboard.
 * @param {HTMLElement} field
 */
async function leaveField(field) {
  while (document.querySelector(':is(#found, .arranged)[aria-busy]')) await new Promise(requestAnimationFrame);
  if (document.activeElement !== field) return;
  const first = firstVisibleRow();
  if (first) await focusRow(first.list, first.index);
}
