// Moving a row by its grip or with the arrow keys, and removing it by a swipe.

import { iconButton } from './dom.js';
import { t } from './language.js';
import { attempt } from './overlays.js';

/** @import {VirtualList} from './list.js' */

/** A swipe removes a row once it has covered this share of the row's width. */
const REMOVE_SHARE = 0.35;
/** Within this distance of an edge, a drag scrolls. */
const EDGE_PX = 56;
/** Each frame scrolls by the pointer's distance into the edge zone, divided by this. */
const SCROLL_DAMPING = 3;
/** A shorter movement is a tap. */
export const SLOP_PX = 10;
/** The value of `PointerEvent.button` for the left mouse button or a touch. */
export const PRIMARY_BUTTON = 0;

/**
 * The handle with which a row is moved, by dragging or with the arrow keys.
 * @template Item
 * @param {VirtualList<Item>} list
 * @param {{index: number, id: string, title: string}} row
 * @param {(before: number) => Promise<unknown>} move `before` is an index, or the list's length for the end.
 */
export function grip(list, { index, id, title }, move) {
  const clamp = (/** @type {number} */ to) => Math.max(0, Math.min(list.total - 1, to));
  const moveTo = (/** @type {number} */ to) =>
    attempt(async () => {
      if (to !== index) await move(to > index ? to + 1 : to);
    });
  const element = iconButton('grip', t('Move {{title}}: drag, or press the up and down arrows', { title }), null, {
    id,
    className: 'grip',
  });

  element.onkeydown = (event) => {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (!step) return;
    event.preventDefault();
    moveTo(clamp(index + step));
  };

  element.onpointerdown = async (down) => {
    const scroller = element.closest('.scroller');
    if (down.button !== PRIMARY_BUTTON || !scroller) return;

    const startPx = down.clientY + scroller.scrollTop;
    let pointerY = down.clientY;
    let frame = 0;
    const movedPx = () => Math.min((list.total - 1 - index) * list.rowPx, pointerY + scroller.scrollTop - startPx);
    const targetIndex = () => clamp(index + Math.round(movedPx() / list.rowPx));
    const animate = () => {
      const { top, bottom } = scroller.getBoundingClientRect();
      const beyondPx = Math.min(0, pointerY - top - EDGE_PX) + Math.max(0, pointerY - bottom + EDGE_PX);
      if (Math.abs(pointerY - down.clientY) > SLOP_PX) scroller.scrollTop += beyondPx / SCROLL_DAMPING;
      shiftRows(list, index, targetIndex(), movedPx());
      frame = requestAnimationFrame(animate);
    };

    hold(list, index);
    element.setPointerCapture(down.pointerId);
    animate();
    const isDropped = await trackPointer((event) => {
      pointerY = event.clientY;
    });

    cancelAnimationFrame(frame);
    if (isDropped) await moveTo(targetIndex());
    release(list);
  };
  return element;
}

/**
 * Draws a drag: the dragged row follows the pointer, and the rows that it has passed move by one to make room.
 * @template Item
 * @param {VirtualList<Item>} list
 * @param {number} from
 * @param {number} to
 * @param {number} movedPx
 */
function shiftRows(list, from, to, movedPx) {
  for (const [index, row] of list.rows) {
    let shiftPx = 0;
    if (index === from) shiftPx = movedPx;
    else if (from < index && index <= to) shiftPx = -list.rowPx;
    else if (to <= index && index < from) shiftPx = list.rowPx;
    row.element.style.translate = `0 ${shiftPx}px`;
  }
}

/**
 * Lets the user remove a row by swiping it to either side.
 * @template Item
 * @param {VirtualList<Item>} list
 * @param {number} index
 * @param {HTMLElement} row
 * @param {() => Promise<unknown>} remove
 */
export function swipe(list, index, row, remove) {
  row.classList.add('swipes');
  row.onpointerdown = async (down) => {
    if (down.button !== PRIMARY_BUTTON || /** @type {Element} */ (down.target).closest('button')) return;

    const isDropped = await trackPointer(({ clientX }) => {
      const movedPx = clientX - down.clientX;
      if (list.held === null && Math.abs(movedPx) < SLOP_PX) return;
      hold(list, index);
      row.style.translate = `${movedPx}px 0`;
      row.classList.toggle('leaving', Math.abs(movedPx) > REMOVE_SHARE * row.offsetWidth);
    });

    if (isDropped && row.classList.contains('leaving')) await remove();
    release(list);
  };
}

/**
 * Follows the pointer. Resolves with true when it is released, or with false if the browser takes it over to scroll.
 * @param {(event: PointerEvent) => void} onMove
 * @returns {Promise<boolean>}
 */
export function trackPointer(onMove) {
  const controller = new AbortController();
  const { signal } = controller;
  addEventListener('pointermove', onMove, { signal });

  return new Promise((resolve) => {
    const finish = (/** @type {PointerEvent} */ event) => {
      controller.abort();
      resolve(event.type === 'pointerup');
    };
    addEventListener('pointerup', finish, { signal });
    addEventListener('pointercancel', finish, { signal });
  });
}

/**
 * Marks a row as being dragged, which keeps the list from replacing it.
 * @template Item
 * @param {VirtualList<Item>} list
 * @param {number} index
 */
function hold(list, index) {
  list.held = index;
  list.rows.get(index)?.element.classList.add('held');
}

/**
 * Ends a drag, and puts all rows back in their positions.
 * @template Item
 * @param {VirtualList<Item>} list
 */
function release(list) {
  list.held = null;
  for (const { element } of list.rows.values()) {
    element.style.translate = '';
    element.classList.remove('held', 'leaving');
  }
  list.draw();
}
