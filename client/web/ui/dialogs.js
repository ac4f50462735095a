// Dialogs and menus. The first view has none.

import { button, h, iconButton } from './dom.js';
import { t } from './language.js';
import { attempt, raiseToasts } from './overlays.js';

/** @import {Child, IconName} from './dom.js' */
/** @typedef {{glyph: IconName, label: string, run: () => unknown}} MenuAction */
/** @typedef {MenuAction | false | null | undefined | ''} MenuItem A falsy item is left out of its menu. */

const MARGIN_PX = 8;

/**
 * Opens a dialog, which is removed when it closes.
 * @param {string} title
 * @param {(dialog: {signal: AbortSignal, close: () => void}) => Child | Child[]} build Its signal aborts on closing.
 */
export function dialog(title, build, className = '') {
  const element = h('dialog', { ariaLabel: title, className });
  const controller = new AbortController();
  const close = () => element.close();
  const head = h(
    'div',
    'heading',
    h('h2', { dir: 'auto' }, title),
    iconButton('close', t('Close'), close, { id: 'close-dialog' }),
  );
  element.append(h('div', 'sheet', head, build({ signal: controller.signal, close })));

  // The sheet fills the dialog, so only a click on the backdrop has the dialog as its target. The press must have begun
  // there too, because a drag that selects text may end on the backdrop.
  element.onpointerdown = (down) => {
    element.onclick = ({ target }) => {
      if (down.target === element && target === element) close();
    };
  };
  element.onclose = () => {
    controller.abort();
    element.remove();
    raiseToasts();
  };

  // Back from the full-screen player keeps the view, so the router closes nothing.
  addEventListener('popstate', close, { signal: controller.signal });

  document.body.append(element);
  element.showModal();
  return element;
}

/**
 * Asks a question in a dialog. Resolves with whether the user has agreed.
 * @param {string} title
 * @param {string} about
 * @param {string} verb The label of the button that agrees.
 * @returns {Promise<boolean>}
 */
export const confirm = (title, about, verb) =>
  new Promise((resolve) => {
    dialog(title, ({ signal, close }) => {
      signal.onabort = () => resolve(false);
      const agree = () => {
        close();
        resolve(true);
      };
      const yes = button(verb, agree, { className: 'primary', id: 'confirm' });
      return [h('p', 'quiet', about), h('div', 'actions end', button(t('Cancel'), close, { id: 'cancel' }), yes)];
    });
  });

/**
 * Opens a menu beside the event's target, or as a sheet on a phone.
 * @param {MouseEvent} event
 * @param {string} title
 * @param {(MenuItem | HTMLElement)[]} items
 */
export function menu(event, title, items) {
  const parts = items.map((item) => {
    if (!item || item instanceof HTMLElement) return item;
    const choose = () => {
      element.close();
      attempt(item.run);
    };
    return button(item.label, choose, { glyph: item.glyph });
  });
  const buttons = /** @type {HTMLElement[]} */ (parts.filter((part) => part && part.tabIndex >= 0));
  const anchor = /** @type {Element} */ (event.target).getBoundingClientRect();
  /** @type {HTMLDialogElement} */
  const element = dialog(title, () => parts, 'menu');

  // A click that comes from the keyboard has no coordinates.
  const x = event.clientX || anchor.left;
  const y = event.clientY || anchor.bottom;
  element.style.setProperty('--x', `${Math.min(x, innerWidth - element.offsetWidth - MARGIN_PX)}px`);
  element.style.setProperty('--y', `${Math.max(0, Math.min(y, innerHeight - element.offsetHeight - MARGIN_PX))}px`);

  buttons[0]?.focus();
  element.onkeydown = ({ key, target }) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[key];
    if (!step) return;
    const index = buttons.indexOf(/** @type {HTMLButtonElement} */ (target));
    buttons.at((index + step) % buttons.length)?.focus();
  };
}
