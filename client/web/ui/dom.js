// Building elements. Text from outside only ever becomes a text node.

import { BASE } from '../net/base.js';
import { changes, watch } from '../state/app.js';
import { icon } from './icons.js';

/** @typedef {Node | string | null | undefined | false} Child */
/** @typedef {import('./icons.js').IconName} IconName */

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {string | Partial<HTMLElementTagNameMap[Tag]>} properties A string is its class.
 * @param {...(Child | Child[])} children
 * @returns {HTMLElementTagNameMap[Tag]}
 */
export function h(tag, properties, ...children) {
  const element = document.createElement(tag);
  if (properties) Object.assign(element, typeof properties === 'string' ? { className: properties } : properties);
  element.append(...present(children));
  return element;
}

/** @param {(Child | Child[])[]} children */
const present = (children) => /** @type {(Node | string)[]} */ (children.flat().filter(Boolean));

/** Replaces the children, and keeps the focus on an element of the same id. @param {Element} parent @param {...(Child | Child[])} children */
export function fill(parent, ...children) {
  const focused = parent.contains(document.activeElement) && document.activeElement?.id;
  parent.replaceChildren(...present(children));
  if (focused) document.getElementById(focused)?.focus({ preventScroll: true });
}

/** Leaves an equal text alone, so that a screen reader does not repeat it. @param {Element} element @param {string} text */
export function write(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/**
 * A part that is built again whenever its key changes.
 * @param {AbortSignal | undefined} signal
 * @param {() => unknown} key
 * @param {() => Child | Child[]} build
 * @param {HTMLElement} parent
 */
export function live(signal, key, build, parent = h('div', 'contents')) {
  const isNew = changes();
  watch(signal, () => isNew([key()]) && fill(parent, build()));
  return parent;
}

/** Whether the shell shows around the view. It does not before the first view, or around a gate. */
export const isFramed = () => document.body.classList.contains('framed');

/** @param {string} path @param {string} className @param {...(Child | Child[])} children */
export const link = (path, className, ...children) => h('a', { href: BASE + path, className }, ...children);

/** @typedef {(event: MouseEvent) => unknown} Handler */

/** @param {string} label @param {Handler} onclick @param {Partial<HTMLButtonElement> & {glyph?: IconName}} more */
export const button = (label, onclick, { glyph, ...more } = {}) =>
  h('button', { type: 'button', onclick, ...more }, glyph && icon(glyph), label);

/** @param {IconName} name @param {string} label @param {Handler | null} onclick @param {Partial<HTMLButtonElement>} more */
export const iconButton = (name, label, onclick, { className = '', ...more } = {}) =>
  h(
    'button',
    { type: 'button', className: `round ${className}`, title: label, ariaLabel: label, onclick, ...more },
    icon(name),
  );

/** Parts with dots between them, each with its own writing direction. @param {Child[]} parts */
export const dotted = (parts) =>
  parts
    .filter(Boolean)
    .flatMap((part) => [' · ', h('bdi', '', part)])
    .slice(1);

/** A name above quieter details. @param {Child} name @param {...Child} details */
export const lines = (name, ...details) =>
  h('span', 'lines', h('b', '', h('bdi', '', name)), h('span', 'quiet', dotted(details)));

/** Gives an element a hue that follows from a text. @param {HTMLElement} element @param {string} text */
export function tint(element, text) {
  element.style.setProperty('--hue', `${[...text].reduce((hue, char) => (31 * hue + char.charCodeAt(0)) % 360, 0)}`);
  return element;
}

/** @param {string} name */
export const avatar = (name) =>
  tint(h('span', { className: 'avatar', ariaHidden: 'true' }, [...name][0]?.toUpperCase()), name);

/** @param {string} title @param {...Child} actions */
export const heading = (title, ...actions) => h('div', 'heading', h('h1', { dir: 'auto' }, title), ...actions);

/** @param {string} title @param {Child} action @param {...(Child | Child[])} children */
export const section = (title, action, ...children) =>
  h('section', '', h('div', 'heading', h('h2', '', title), action), ...children);

/** Links to sibling views. @param {Record<string, string>} labels By path. @param {string} current */
export const chips = (labels, current) =>
  h(
    'div',
    'chips',
    Object.entries(labels).map(([path, label]) =>
      h('a', { href: BASE + path, className: 'button', ariaCurrent: path === current ? 'page' : null }, label),
    ),
  );
