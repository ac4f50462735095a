// Makes each list and grid one Tab stop, and keeps the focus in a list whose focused item leaves. No view has to ask for it.

import { VirtualList } from './list.js';

const CONTAINERS = 'ul, ol, .shelf, .tiles, .letters, .shortlist, .lyrics';
/** What is listed inside an item counts among the controls of that item. */
const LISTS = `:is(${CONTAINERS}):not(:is(${CONTAINERS}) *)`;
/** Fields keep their own stops, because they need the arrow keys. */
const CONTROLS = 'a[href], button, summary, [role=slider]';
/** A rating needs the arrow keys too, and a card's button would double the way through a grid. The menu has both. */
const STOPS = `:is(${CONTROLS}):not(:disabled, [role=slider], .card > button)`;

/** The index of the item that had the focus last. @type {WeakMap<Element, number>} */
const visited = new WeakMap();
/** Where the focus is, or was before a dialog took it. @type {{control: Element, list: HTMLElement, index: number, ancestors: Element[]} | null} */
let last = null;

/** The item of a list that an element is part of. @param {EventTarget | null} target */
export function itemOf(target) {
  if (!(target instanceof Element)) return null;
  const list = /** @type {HTMLElement | null} */ (target.closest(LISTS));
  const element = list && [...list.children].find((child) => child.contains(target));
  return list && element ? { list, element, index: indexOf(element) } : null;
}

/** @param {Element} item */
export const indexOf = (item) =>
  item.ariaPosInSet ? Number(item.ariaPosInSet) - 1 : [...(item.parentElement?.children ?? [])].indexOf(item);

/** @param {Element} element @param {string} selector */
const within = (element, selector) =>
  /** @type {HTMLElement[]} */ (element.matches(selector) ? [element] : [...element.querySelectorAll(selector)]);

/** @param {Element} element */
const isVisible = (element) => element.checkVisibility?.() ?? element.getClientRects().length > 0;

/** Those that the arrow keys reach. @param {Element} item */
export const controlsOf = (item) => within(item, STOPS).filter(isVisible);

/** The control that stands for a whole item. @param {Element} item @returns {HTMLElement | undefined} */
export function mainControl(item) {
  const all = within(item, STOPS);
  return all.find((control) => control.matches('.main, .more')) ?? all.find(isVisible) ?? all[0];
}

/** That of the first item from an index on that has one, or else of the last before it. @param {Element} list @param {number} index */
function controlNear(list, index) {
  const items = [...list.children];
  const start = Math.max(0, index - (items[0] ? indexOf(items[0]) : 0));
  const item = [...items.slice(start), ...items.slice(0, start).reverse()].find(mainControl);
  return item && mainControl(item);
}

/** @param {Element} list */
function setTabStop(list) {
  const controls = within(list, CONTROLS);
  const focused = controls.find((control) => control === document.activeElement);
  const stop = focused ?? controlNear(list, visited.get(list) ?? 0);
  for (const control of controls) {
    const value = control === stop ? '0' : '-1';
    if (control.getAttribute('tabindex') !== value) control.setAttribute('tabindex', value);
  }
}

/** Moves the focus to where Tab would enter a list. @param {Element} list */
export const enter = (list) => controlNear(list, visited.get(list) ?? 0)?.focus({ preventScroll: true });

function noteFocus() {
  const control = document.activeElement;
  const item = itemOf(control);
  if (item) {
    visited.set(item.list, item.index);
    setTabStop(item.list);
  }
  if (!control || !item) {
    if (!control?.closest('dialog')) last = null;
    return;
  }
  const ancestors = [];
  for (let parent = item.list.parentElement; parent; parent = parent.parentElement) ancestors.push(parent);
  last = { control, list: item.list, index: item.index, ancestors };
}

/** Browsers drop the focus to the body when its element is removed. */
function restoreFocus() {
  if (!last || last.control.isConnected || document.activeElement !== document.body) return;
  const { list, index, ancestors } = last;
  last = null;
  const around = ancestors.filter((element) => element.isConnected);
  const frame = /** @type {HTMLElement | undefined} */ (around.find((it) => it.matches('.scroller, dialog')));
  if (!frame) return;
  // A view may build the whole list again.
  const successors = [...around[0].querySelectorAll(LISTS)].filter((other) => other.id === list.id);
  const now = list.isConnected ? list : successors[0];
  const virtual = now && VirtualList.of.get(now);
  const isScrolledAway = virtual && index < virtual.total && !virtual.rows.has(index);
  const control = now && !isScrolledAway && controlNear(now, index);
  if (!control && !frame.hasAttribute('tabindex')) frame.tabIndex = -1;
  (control || frame).focus({ preventScroll: true });
}

export function startRoving() {
  document.addEventListener('focusin', noteFocus);
  document.addEventListener('focusout', ({ target, relatedTarget }) => {
    const list = itemOf(target)?.list;
    // Some browsers also send this just before they remove the element.
    queueMicrotask(() => {
      if (!list || !(/** @type {Element} */ (target).isConnected)) return;
      if (!list.contains(/** @type {Node | null} */ (relatedTarget))) setTabStop(list);
      if (!relatedTarget && !document.querySelector('dialog[open]')) noteFocus();
    });
  });
  new MutationObserver((records) => {
    const lists = records.flatMap(({ target, addedNodes }) => [
      /** @type {Element} */ (target).closest(LISTS) ?? [],
      ...[...addedNodes].map((node) => (node instanceof Element ? within(node, LISTS) : [])),
    ]);
    restoreFocus();
    for (const list of new Set(lists.flat())) setTabStop(list);
  }).observe(document.body, { childList: true, subtree: true });
  for (const list of document.querySelectorAll(LISTS)) setTabStop(list);
  noteFocus();
}
