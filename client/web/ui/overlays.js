// What appears above a view: dialogs, menus and short messages.

import { explainCommand } from '../texts.js';
import { button, fill, h, iconButton } from './dom.js';

/** @import {Child, IconName} from './dom.js' */
/** @typedef {[icon: IconName, label: string, run: () => unknown] | false | null | undefined | ''} MenuItem */

const TOAST_MS = { plain: 4_000, undo: 8_000, perChar: 70 };
const MARGIN_PX = 8;

export const toasts = h('div', { id: 'toast', role: 'status' });

/** A modal dialog covers everything outside it. */
function raiseToasts() {
  const parent = [...document.querySelectorAll('dialog[open]')].at(-1) ?? document.getElementById('app');
  if (toasts.parentNode !== parent) parent?.append(toasts);
}

/** Says something for a moment. Returns what dismisses it. @param {string} text @param {(() => unknown) | false} [undo] */
export function toast(text, undo) {
  const message = h('p', '', h('span', '', text));
  const dismiss = () => message.remove();
  if (undo) message.append(button('Undo', () => [dismiss(), attempt(undo)], { id: 'undo' }));
  raiseToasts();
  fill(toasts, message);
  setTimeout(dismiss, Math.max(TOAST_MS[undo ? 'undo' : 'plain'], TOAST_MS.perChar * text.length));
  return dismiss;
}

/** Runs an action, and says why if it fails. Resolves with whether it succeeded. @param {() => unknown} action */
export async function attempt(action) {
  try {
    await action();
    return true;
  } catch (failure) {
    toast(explainCommand(failure));
    return false;
  }
}

/**
 * Opens a dialog, which is removed when it closes.
 * @param {string} title
 * @param {(dialog: {signal: AbortSignal, close: () => void}) => Child | Child[]} build
 */
export function dialog(title, build, className = '') {
  const [element, life] = [h('dialog', { ariaLabel: title, className }), new AbortController()];
  const close = () => element.close();
  const head = h(
    'div',
    'heading',
    h('h2', { dir: 'auto' }, title),
    iconButton('close', 'Close', close, { id: 'close-dialog' }),
  );
  element.append(h('div', 'sheet', head, build({ signal: life.signal, close })));
  // The sheet fills the dialog, so only the backdrop has the dialog as its target. Selecting text may end there too.
  element.onpointerdown = (down) => {
    element.onclick = ({ target }) => void (down.target === element && target === element && close());
  };
  element.onclose = () => {
    life.abort();
    element.remove();
    raiseToasts();
  };
  document.body.append(element);
  element.showModal();
  return element;
}

/** @param {string} title @param {string} about @param {string} verb @returns {Promise<boolean>} */
export const confirm = (title, about, verb) =>
  new Promise((resolve) => {
    dialog(title, ({ signal, close }) => {
      signal.onabort = () => resolve(false);
      const yes = button(verb, () => [close(), resolve(true)], { className: 'primary', id: 'confirm' });
      return [h('p', 'quiet', about), h('div', 'actions end', button('Cancel', close, { id: 'cancel' }), yes)];
    });
  });

/** Opens beside the event's target, or as a sheet on a phone. @param {MouseEvent} event @param {string} title @param {(MenuItem | HTMLElement)[]} items */
export function menu(event, title, items) {
  const parts = items.map((item) =>
    Array.isArray(item) ? button(item[1], () => [element.close(), attempt(item[2])], { glyph: item[0] }) : item,
  );
  const buttons = /** @type {HTMLElement[]} */ (parts.filter((part) => part && part.tabIndex >= 0));
  const anchor = /** @type {Element} */ (event.target).getBoundingClientRect();
  /** @type {HTMLDialogElement} */
  const element = dialog(title, () => parts, 'menu');
  const [x, y] = [event.clientX || anchor.left, event.clientY || anchor.bottom];
  element.style.setProperty('--x', `${Math.min(x, innerWidth - element.offsetWidth - MARGIN_PX)}px`);
  element.style.setProperty('--y', `${Math.max(0, Math.min(y, innerHeight - element.offsetHeight - MARGIN_PX))}px`);
  buttons[0]?.focus();
  element.onkeydown = ({ key, target }) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[key];
    if (step) buttons.at((buttons.indexOf(/** @type {HTMLButtonElement} */ (target)) + step) % buttons.length)?.focus();
  };
}
