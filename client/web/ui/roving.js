// A roving tabindex for the whole page: each list and grid is one Tab stop, and the focus stays in a list whose focused
// item is removed. Views need no code for this.

import { VirtualList } from './list.js';

const CONTAINERS = 'ul, ol, .shelf, .tiles, .letters, .shortlist, .lyrics';
/** Only the outermost lists. A list inside an item counts among the controls of that item. */
const LISTS = `:is(${CONTAINERS}):not(:is(${CONTAINERS}) *)`;
/** Input fields are left out and keep their own Tab stops, because they need the arrow keys. */
const CONTROLS = 'a[href], button, summary, [role=slider]';
/**
 * The controls that the arrow keys reach. A rating needs those keys itself, and a card's button would double the key
 * presses through a grid, so both are left out. The item's menu offers both.
 */
const STOPS = `:is(${CONTROLS}):not(:disabled, [role=slider], .card > button)`;

/** For each list, the index of the item that had the focus last. @type {WeakMap<Element, number>} */
const lastIndexes = new WeakMap();
/**
 * Where the focus is, or was before a dialog took it.
 * @type {{control: Element, list: HTMLElement, index: number, ancestors: Element[]} | null}
 */
let lastFocus = null;

/**
 * The list item that contains an element, together with its list and its index.
 * @param {EventTarget | null} target
 */
export function itemOf(target) {
  if (!(target instanceof Element)) return null;
  const list = /** @type {HTMLElement | null} */ (target.closest(LISTS));
  const element = list && [...list.children].find((child) => child.contains(target));
  return list && element ? { list, element, index: indexOf(element) } : null;
}

/**
 * An item's index in its list. A virtual list has only some of its items in the document, and numbers them.
 * @param {Element} item
 */
export function indexOf(item) {
  if (item.ariaPosInSet) return Number(item.ariaPosInSet) - 1;
  return [...(item.parentElement?.children ?? [])].indexOf(item);
}

/**
 * The element itself if it matches the selector, or else its descendants that do.
 * @param {Element} element
 * @param {string} selector
 */
const selectWithin = (element, selector) =>
  /** @type {HTMLElement[]} */ (element.matches(selector) ? [element] : [...element.querySelectorAll(selector)]);

/** @param {Element} element */
const isVisible = (element) => element.checkVisibility?.() ?? element.getClientRects().length > 0;

/**
 * An item's visible controls that the arrow keys reach.
 * @param {Element} item
 */
export const controlsOf = (item) => selectWithin(item, STOPS).filter(isVisible);

/**
 * The control that stands for a whole item.
 * @param {Element} item
 * @returns {HTMLElement | undefined}
 */
export function mainControl(item) {
  const controls = selectWithin(item, STOPS);
  return controls.find((control) => control.matches('.main, .more')) ?? controls.find(isVisible) ?? controls[0];
}

/**
 * The main control of the item at an index. If it has none, the later items are tried, and then the earlier ones.
 * @param {Element} list
 * @param {number} index
 */
function controlNear(list, index) {
  const items = [...list.children];
  const firstIndex = items[0] ? indexOf(items[0]) : 0;
  const start = Math.max(0, index - firstIndex);
  const candidates = [...items.slice(start), ...items.slice(0, start).reverse()];
  const item = candidates.find(mainControl);
  return item && mainControl(item);
}

/**
 * Leaves exactly one control of a list in the Tab order.
 * @param {Element} list
 */
function setTabStop(list) {
  const controls = selectWithin(list, CONTROLS);
  const focused = controls.find((control) => control === document.activeElement);
  const stop = focused ?? controlNear(list, lastIndexes.get(list) ?? 0);
  for (const control of controls) {
    const value = control === stop ? '0' : '-1';
    if (control.getAttribute('tabindex') !== value) control.setAttribute('tabindex', value);
  }
}

/**
 * Moves the focus to where Tab would enter a list.
 * @param {Element} list
 */
export const enter = (list) => controlNear(list, lastIndexes.get(list) ?? 0)?.focus({ preventScroll: true });

/** Records where the focus is, for the Tab stop of its list and for `restoreFocus`. */
function noteFocus() {
  const control = document.activeElement;
  const item = itemOf(control);
  if (!control || !item) {
    if (!control?.closest('dialog')) lastFocus = null;
    return;
  }

  lastIndexes.set(item.list, item.index);
  setTabStop(item.list);

  const ancestors = [];
  for (let parent = item.list.parentElement; parent; parent = parent.parentElement) ancestors.push(parent);
  lastFocus = { control, list: item.list, index: item.index, ancestors };
}

/** Browsers move the focus to the body when its element is removed. This puts it back near where it was. */
function restoreFocus() {
  if (!lastFocus || lastFocus.control.isConnected || document.activeElement !== document.body) return;
  const { list, index, ancestors } = lastFocus;
  lastFocus = null;

  const remaining = ancestors.filter((element) => element.isConnected);
  const frame = /** @type {HTMLElement | undefined} */ (
    remaining.find((element) => element.matches('.scroller, dialog'))
  );
  if (!frame) return;

  // A view may have rebuilt the whole list.
  const successors = [...remaining[0].querySelectorAll(LISTS)].filter((other) => other.id === list.id);
  const currentList = list.isConnected ? list : successors[0];
  const virtual = currentList && VirtualList.of.get(currentList);
  const isScrolledAway = virtual && index < virtual.total && !virtual.rows.has(index);
  const control = currentList && !isScrolledAway && controlNear(currentList, index);

  if (!control && !frame.hasAttribute('tabindex')) frame.tabIndex = -1;
  (control || frame).focus({ preventScroll: true });
}

/** @param {FocusEvent} event */
function handleFocusOut({ target, relatedTarget }) {
  const list = itemOf(target)?.list;
  // Some browsers also send this event just before they remove the element, so the check waits for that.
  queueMicrotask(() => {
    if (!list || !(/** @type {Element} */ (target).isConnected)) return;
    if (!list.contains(/** @type {Node | null} */ (relatedTarget))) setTabStop(list);
    if (!relatedTarget && !document.querySelector('dialog[open]')) noteFocus();
  });
}

/**
 * Restores the focus, and sets the Tab stop of each list that has changed or was added.
 * @param {MutationRecord[]} records
 */
function handleMutations(records) {
  /** @type {Set<Element>} */
  const lists = new Set();
  for (const { target, addedNodes } of records) {
    const changedList = /** @type {Element} */ (target).closest(LISTS);
    if (changedList) lists.add(changedList);
    for (const node of addedNodes) {
      if (!(node instanceof Element)) continue;
      for (const addedList of selectWithin(node, LISTS)) lists.add(addedList);
    }
  }

  restoreFocus();
  for (const list of lists) setTabStop(list);
}

export function startRoving() {
  document.addEventListener('focusin', noteFocus);
  document.addEventListener('focusout', handleFocusOut);
  new MutationObserver(handleMutations).observe(document.body, { childList: true, subtree: true });

  for (const list of document.querySelectorAll(LISTS)) setTabStop(list);
  noteFocus();
}
