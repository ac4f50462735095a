// What all views do with the document. Text from outside only ever becomes a text node.

import { explainCommand, labels, now, sound } from '../texts.js';

/** From about this offset on, two speakers in one room are heard as doubled beats. */
const AUDIBLE_NS = 20e6;
const TOAST_MS = 4_000;
let toastTimer = 0;

/** @param {string} id */
export const find = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
/** @param {string} id */
export const input = (id) => /** @type {HTMLInputElement} */ (find(id));
/** @param {string} id */
export const dialog = (id) => /** @type {HTMLDialogElement} */ (find(id));

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Partial<HTMLElementTagNameMap[Tag]>} properties
 * @param {...(Node | string | null | false)} children
 * @returns {HTMLElementTagNameMap[Tag]}
 */
export function make(tag, properties, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children.filter((child) => child !== null && child !== false));
  return element;
}

/** Leaves a text alone that is right, so that a screen reader does not say it again. @param {string} id @param {string} text */
export function write(id, text) {
  if (find(id).textContent !== text) find(id).textContent = text;
}

/** @param {Record<string, boolean>} shown By the elements' ids. */
export function show(shown) {
  for (const [id, isShown] of Object.entries(shown)) find(id).hidden = !isShown;
}

/** @param {string} icon @param {string} label @param {() => void} [onclick] */
export function iconButton(icon, label, onclick) {
  const [svg, use] = ['svg', 'use'].map((tag) => document.createElementNS('http://www.w3.org/2000/svg', tag));
  svg.append(use);
  const button = make('button', { className: 'round plain', title: label, onclick }, svg);
  button.setAttribute('aria-label', label);
  setIcon(button, icon);
  return button;
}

/** @param {Element} button @param {string} icon */
export function setIcon(button, icon) {
  button.querySelector('use')?.setAttribute('href', `#i-${icon}`);
}

/** Two lines of a row: a name, and quieter words. @param {string} name @param {...(string | null)} words */
export function lines(name, ...words) {
  const parts = words.filter(Boolean).flatMap((word) => [' · ', make('bdi', {}, word)]);
  return make('div', { className: 'grow' }, make('b', { dir: 'auto' }, name), make('span', { className: 'quiet', title: words.filter(Boolean).join(' · ') }, ...parts.slice(1)));
}

/** On a wall nobody is "you". @param {import('../net/room.js').Room} room @param {import('../api.js').Entry} entry */
export function addedBy(room, { added_by: person }) {
  const isYou = room.isYou(person) && !document.documentElement.classList.contains('screen');
  return now.addedBy(isYou ? now.you : person.name);
}

/** Gives an element a colour that follows from a text. @param {HTMLElement} element @param {string} text */
export function tint(element, text) {
  element.style.setProperty('--hue', `${[...text].reduce((hue, char) => (31 * hue + char.charCodeAt(0)) % 360, 0)}`);
  return element;
}

/** As `3:07`. @param {number} ms */
export const minutes = (ms) => `${Math.floor(ms / 60_000)}:${`${Math.floor(ms / 1000) % 60}`.padStart(2, '0')}`;

/** A bound in milliseconds, rounded up. @param {number} ns */
export const boundMs = (ns) => (ns < 5e6 ? Math.ceil(ns / 1e5) / 10 : Math.ceil(ns / 1e6));

/** The text for a device's state, and the state that colours it. @param {string} state @param {number | null} boundNs */
export function stepLabel(state, boundNs) {
  if (state !== 'playing' || !boundNs) return { state, text: Object.hasOwn(sound.states, state) ? sound.states[state] : state };
  const ms = boundMs(boundNs);
  return boundNs > AUDIBLE_NS ? { state: 'out-of-step', text: sound.outOfStep(ms) } : { state, text: sound.inStep(ms) };
}

/** Says something for a moment. @param {string} text */
export function toast(text) {
  find('toast').textContent = text;
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => write('toast', ''), TOAST_MS);
}

/**
 * Sends a command, and says why if it is not applied. Resolves with whether it was.
 * @param {import('../net/room.js').Room} room
 * @param {import('../api.js').Command} command
 * @param {(text: string) => void} say
 */
export function command(room, command, say = toast) {
  return room.send(command).then(
    () => true,
    (failure) => (say(explainCommand(failure)), false),
  );
}

/** A function that says whether its value differs from that of the call before. */
export function changes() {
  let last = '';
  return (/** @type {unknown} */ value) => last !== (last = JSON.stringify(value));
}

/** Puts the texts into the document, and gives each dialog its heading. */
export function prepareDocument() {
  /** @param {string} key @param {(element: HTMLElement, text: string) => void} fill */
  const each = (key, fill) =>
    document.querySelectorAll(`[data-${key}]`).forEach((element) => {
      fill(/** @type {HTMLElement} */ (element), labels[element.getAttribute(`data-${key}`) ?? '']);
    });
  each('text', (element, text) => (element.textContent = text));
  each('label', (element, text) => {
    element.setAttribute('aria-label', text);
    if (element.tagName === 'BUTTON') element.title = text;
  });
  each('title', (element, text) => {
    const close = () => dialog(element.id).close();
    element.setAttribute('aria-label', text);
    element.prepend(make('div', { className: 'heading' }, make('h2', { className: 'grow' }, text), iconButton('close', labels.close, close)));
    element.addEventListener('click', ({ target, clientY }) => {
      const isOutside = target === element && clientY < element.getBoundingClientRect().top;
      if (isOutside) close();
    });
  });
}
