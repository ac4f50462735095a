// A list or grid of any length. Only the visible rows exist, and their pages are fetched as they are needed.

import { explain } from '../texts.js';
import { h } from './dom.js';
import { toast } from './overlays.js';

/** Unless a style sheet sets `--row`. */
export const ROW_PX = 56;
const PAGE_ROWS = 60;
const PAGES_KEPT = 40;
const OVERSCAN_PX = 240;
/** Firefox ignores heights above 17.8 million pixels. A longer list moves faster than its scroll bar. */
const HEIGHT_PX_MAX = 12e6;
const CARD_PX = { least: 134, caption: 50 };
const RETRY_MS = 3_000;

/** @template Item */
export class VirtualList {
  static PAGE_ROWS = PAGE_ROWS;
  /** By their elements. @type {WeakMap<Element, Omit<VirtualList<unknown>, 'start'>>} */
  static of = new WeakMap();
  element = h('ul', 'virtual');
  total = 0;
  columns = 1;
  rowPx = ROW_PX;
  /** The index of a row that is being dragged. It stays, and changes wait. @type {number | null} */
  held = null;
  /** @type {Map<number, {element: HTMLElement, item: Item | undefined}>} */
  rows = new Map();
  /** @type {Map<number, {items: Item[], version: number}>} */
  #pages = new Map();
  #version = 0;
  #isLoading = false;
  #options;

  /** @param {{signal: AbortSignal, source: import('../types.js').Source<Item>, row: (item: Item, index: number) => HTMLElement, isGrid?: boolean}} options */
  constructor(options) {
    this.#options = options;
    VirtualList.of.set(this.element, this);
    const { signal } = options;
    document.addEventListener('scroll', () => this.draw(), { capture: true, passive: true, signal });
    addEventListener('resize', () => this.draw(), { signal });
    const observer = new ResizeObserver(() => requestAnimationFrame(() => this.draw()));
    observer.observe(this.element);
    signal.addEventListener('abort', () => observer.disconnect());
    this.element.addEventListener('attached', () => this.draw());
  }

  /** Loads the first page, so that `total` is known. Rejects with a failure. */
  async start() {
    await this.#load(0);
    return this;
  }

  /** The source has changed. Old rows stay until the new ones arrive. */
  refresh() {
    this.#version += 1;
    this.draw();
  }

  /** @param {number} index @returns {Promise<Item | undefined>} */
  async at(index) {
    if (index < this.total && !this.#item(index)) await this.#load(Math.floor(index / PAGE_ROWS));
    return this.#item(index);
  }

  draw() {
    if (!this.element.isConnected || this.#options.signal.aborted) return;
    const { top, width } = this.element.getBoundingClientRect();
    const columns = this.#options.isGrid ? Math.max(2, Math.floor(width / CARD_PX.least)) : 1;
    const rowPx = this.#options.isGrid
      ? Math.round(width / columns) + CARD_PX.caption
      : Number.parseInt(getComputedStyle(this.element).getPropertyValue('--row'), 10) || ROW_PX;
    [this.columns, this.rowPx] = [columns, rowPx];
    const fullPx = Math.ceil(this.total / columns) * rowPx;
    const skippedPx =
      Math.max(0, fullPx - HEIGHT_PX_MAX) * Math.max(0, Math.min(1, -top / (HEIGHT_PX_MAX - innerHeight)));
    const first = Math.max(0, Math.floor((skippedPx - top - OVERSCAN_PX) / rowPx) * columns);
    const end = Math.min(this.total, Math.ceil((skippedPx - top + innerHeight + OVERSCAN_PX) / rowPx) * columns);
    this.element.style.height = `${Math.min(fullPx, HEIGHT_PX_MAX)}px`;
    this.#show(first, end);
    for (const [index, { element }] of this.rows) {
      element.style.top = `${Math.floor(index / columns) * rowPx - skippedPx}px`;
      element.style.left = `${(100 * (index % columns)) / columns}%`;
      element.style.width = `${100 / columns}%`;
    }
    this.#loadMissing(first, Math.max(first + 1, end));
  }

  /** Keeps the elements in the order of their indexes, which the Tab key follows. @param {number} first @param {number} end */
  #show(first, end) {
    const focused = this.element.contains(document.activeElement) && document.activeElement?.id;
    for (const [index, row] of this.rows) {
      const item = this.#item(index);
      const isSame = item === row.item || JSON.stringify(item) === JSON.stringify(row.item);
      if (isSame) row.item = item;
      if (index === this.held || (first <= index && index < end && isSame)) continue;
      row.element.remove();
      this.rows.delete(index);
    }
    for (let index = first; index < end; index += 1) {
      if (this.rows.has(index)) continue;
      const item = this.#item(index);
      const element = item
        ? this.#options.row(item, index)
        : h('li', this.#options.isGrid ? 'card blank' : 'row blank');
      [element.ariaPosInSet, element.ariaSetSize] = [`${index + 1}`, `${this.total}`];
      const previous = this.rows.get(index - 1)?.element;
      this.element.insertBefore(element, previous ? previous.nextSibling : this.element.firstChild);
      this.rows.set(index, { element, item });
    }
    if (focused && document.activeElement?.id !== focused)
      document.getElementById(focused)?.focus({ preventScroll: true });
  }

  /** One request at a time, so that a fast scroll skips the pages in between. @param {number} first @param {number} end */
  async #loadMissing(first, end) {
    const isUsable = (/** @type {number} */ page) =>
      this.held === null ? this.#pages.get(page)?.version === this.#version : this.#pages.has(page);
    let page = Math.floor(first / PAGE_ROWS);
    while (page * PAGE_ROWS < end && isUsable(page)) page += 1;
    if (this.#isLoading || page * PAGE_ROWS >= end) return;
    this.#isLoading = true;
    try {
      await this.#load(page);
    } catch (failure) {
      if (!this.#options.signal.aborted) toast(explain(failure));
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
    this.#isLoading = false;
    this.draw();
  }

  /** @param {number} page */
  async #load(page) {
    const version = this.#version;
    const { rows, total } = await this.#options.source(page * PAGE_ROWS, PAGE_ROWS);
    this.total = total;
    this.#pages.delete(page);
    this.#pages.set(page, { items: rows, version });
    const [oldest] = this.#pages.keys();
    if (this.#pages.size > PAGES_KEPT) this.#pages.delete(oldest);
  }

  /** @param {number} index */
  #item(index) {
    return this.#pages.get(Math.floor(index / PAGE_ROWS))?.items[index % PAGE_ROWS];
  }
}
