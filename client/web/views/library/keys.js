// Moving through a list and selecting in it with the keyboard.

import { VirtualList } from '../../ui/list.js';
import { attempt } from '../../ui/overlays.js';
import { focusRow, lengthOf, positionOf } from './positions.js';
import { selection } from './selection.js';

/** @import {Position} from './positions.js' */

/** How far Page Up and Page Down move, as a share of the window. */
const PAGE_SHARE = 0.6;
const FIELDS = '#search, #filter';

/** @param {KeyboardEvent} event */
export function handleKey(event) {
  if (
    event.defaultPrevented ||
    event.altKey ||
    event.isComposing ||
    document.querySelector('dialog[open], #center[inert]')
  )
    return;
  const action = actionOf(event);
  if (!action) return;
  event.preventDefault();
  attempt(action);
}

/** @param {KeyboardEvent} event @returns {(() => unknown) | false | null | undefined} */
function actionOf({ key, target, ctrlKey, metaKey, shiftKey }) {
  const [element, position] = [/** @type {HTMLElement} */ (target), positionOf(target)];
  if (element.matches(FIELDS)) return ['ArrowDown', 'Enter'].includes(key) && (() => leaveField(element));
  if (element.closest('input, select, textarea, #panel')) return null;
  if (key === 'Escape') return selection.list && (() => selection.clear());
  if (key === 'Delete' || key === 'Backspace') return selection.remove;
  if (ctrlKey || metaKey) {
    const list = key === 'a' ? (position ?? firstInSight())?.list : null;
    return list?.querySelector('.song-row') && (() => selection.selectAll(list));
  }
  if (!position) {
    const first = key === 'ArrowDown' && element.matches('body, #view') && firstInSight();
    return first && (() => focusRow(first.list, first.index));
  }
  if (key.toLowerCase() === 'x') return () => selection.toggle(position);
  const step = stepOf(key, position);
  return step !== undefined && (() => move(position, step, shiftKey));
}

/** @param {string} key @param {Position} position */
function stepOf(key, { list, element }) {
  // The cards that a shelf has no room for are hidden.
  if (list.matches('.shelf')) return undefined;
  const columns = VirtualList.of.get(list)?.columns ?? Math.round(list.clientWidth / element.clientWidth);
  const page = columns * Math.ceil((PAGE_SHARE * innerHeight) / element.clientHeight);
  const sideways = columns > 1 && { ArrowLeft: -1, ArrowRight: 1 };
  return {
    ArrowUp: -columns,
    ArrowDown: columns,
    PageUp: -page,
    PageDown: page,
    Home: -Infinity,
    End: Infinity,
    ...sideways,
  }[key];
}

/** @param {Position} position @param {number} step @param {boolean} selects */
async function move({ list, index }, step, selects) {
  let to = Math.max(0, Math.min(lengthOf(list) - 1, index + step));
  // A disc's heading is passed over.
  if (!(await focusRow(list, to))) {
    to += to === 0 ? 1 : Math.sign(step);
    await focusRow(list, to);
  }
  if (selects) await selection.extend(list, to, index);
  else if (to === index && step < 0 && Number.isFinite(step))
    /** @type {HTMLElement | null} */ (document.querySelector(FIELDS))?.focus();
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
