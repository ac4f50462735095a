// Moving a row by its grip or with the arrow keys, and removing it by a swipe.

import { iconButton } from './dom.js';
import { attempt } from './overlays.js';

/** @import {VirtualList} from './list.js' */

/** Of a row's width. */
const REMOVE_SHARE = 0.35;
/** Within this distance of an edge, a drag scrolls. */
const EDGE_PX = 56;
/** A shorter movement is a tap. */
export const SLOP_PX = 10;

/**
 * @template Item
 * @param {VirtualList<Item>} list
 * @param {{index: number, id: string, title: string}} row
 * @param {(before: number) => Promise<unknown>} move `before` is an index, or the list's length for the end.
 */
export function grip(list, { index, id, title }, move) {
  const within = (/** @type {number} */ to) => Math.max(0, Math.min(list.total - 1, to));
  const moveTo = (/** @type {number} */ to) => attempt(async () => to !== index && move(to > index ? to + 1 : to));
  const element = iconButton('grip', `Move ${title}: drag, or press the up and down arrows`, null, {
    id,
    className: 'grip',
  });
  element.onkeydown = (event) => {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (!step) return;
    event.preventDefault();
    moveTo(within(index + step));
  };
  element.onpointerdown = async (down) => {
    const scroller = element.closest('.scroller');
    if (down.button !== 0 || !scroller) return;
    const startPx = down.clientY + scroller.scrollTop;
    let [y, frame] = [down.clientY, 0];
    const movedPx = () => Math.min((list.total - 1 - index) * list.rowPx, y + scroller.scrollTop - startPx);
    const target = () => within(index + Math.round(movedPx() / list.rowPx));
    const follow = () => {
      const { top, bottom } = scroller.getBoundingClientRect();
      const beyondPx = Math.min(0, y - top - EDGE_PX) + Math.max(0, y - bottom + EDGE_PX);
      if (Math.abs(y - down.clientY) > SLOP_PX) scroller.scrollTop += beyondPx / 3;
      const [to, px] = [target(), movedPx()];
      for (const [at, row] of list.rows) {
        const way = index < at && at <= to ? -1 : Number(to <= at && at < index);
        row.element.style.translate = `0 ${at === index ? px : way * list.rowPx}px`;
      }
      frame = requestAnimationFrame(follow);
    };
    hold(list, index);
    element.setPointerCapture(down.pointerId);
    follow();
    const isDropped = await track((event) => {
      y = event.clientY;
    });
    cancelAnimationFrame(frame);
    if (isDropped) await moveTo(target());
    release(list);
  };
  return element;
}

/** @template Item @param {VirtualList<Item>} list @param {number} index @param {HTMLElement} row @param {() => Promise<unknown>} remove */
export function swipe(list, index, row, remove) {
  row.classList.add('swipes');
  row.onpointerdown = async (down) => {
    if (down.button !== 0 || /** @type {Element} */ (down.target).closest('button')) return;
    const isDropped = await track(({ clientX }) => {
      const x = clientX - down.clientX;
      if (list.held === null && Math.abs(x) < SLOP_PX) return;
      hold(list, index);
      row.style.translate = `${x}px 0`;
      row.classList.toggle('leaving', Math.abs(x) > REMOVE_SHARE * row.offsetWidth);
    });
    if (isDropped && row.classList.contains('leaving')) await remove();
    release(list);
  };
}

/** Follows the pointer. Resolves with false if the browser takes it to scroll. @param {(event: PointerEvent) => void} moved @returns {Promise<boolean>} */
export function track(moved) {
  const life = new AbortController();
  addEventListener('pointermove', moved, { signal: life.signal });
  return new Promise((resolve) => {
    for (const type of ['pointerup', 'pointercancel']) {
      addEventListener(type, () => [life.abort(), resolve(type === 'pointerup')], { signal: life.signal });
    }
  });
}

/** @template Item @param {VirtualList<Item>} list @param {number} index */
function hold(list, index) {
  list.held = index;
  list.rows.get(index)?.element.classList.add('held');
}

/** @template Item @param {VirtualList<Item>} list */
function release(list) {
  list.held = null;
  for (const { element } of list.rows.values()) {
    element.style.translate = '';
    element.classList.remove('held', 'leaving');
  }
  list.draw();
}
