// Keyboard shortcuts. Most of them click a button of the player, so they are subject to the same rights.

import { go } from '../../state/address.js';
import { events } from '../../state/app.js';
import { deck } from '../../state/deck.js';
import { undoesLastEdit } from '../../state/undo.js';
import { dialog } from '../../ui/dialogs.js';
import { h } from '../../ui/dom.js';
import { latinKey } from '../../ui/keys.js';
import { t, tIn } from '../../ui/language.js';
import { toast } from '../../ui/overlays.js';
import { isExpanded, toggleExpanded } from './player.js';
import { SEEK_STEP_MS } from './timeline.js';

/**
 * Returns an action that clicks an element, if that is on the page.
 * @param {string} selector
 */
const press = (selector) => () => {
  const element = /** @type {HTMLElement | null} */ (document.querySelector(selector));
  element?.click();
};

/**
 * Returns an action that seeks by some milliseconds, if the user may.
 * @param {number} ms
 */
const seekBy = (ms) => () => {
  if (deck().may('seek')) deck().seek(deck().positionMs + ms);
};

/** Keyed by the name or the symbol of the key. @type {Record<string, {label: string, run: () => unknown}>} */
const SHORTCUTS = {
  Space: { label: t('Play or pause'), run: press('#toggle') },
  N: { label: t('Next song'), run: press('#skip') },
  P: { label: t('Previous song'), run: press('#back') },
  '←': { label: t('Back 5 seconds'), run: seekBy(-SEEK_STEP_MS) },
  '→': { label: t('Forward 5 seconds'), run: seekBy(SEEK_STEP_MS) },
  M: { label: t('Mute'), run: press('#mute') },
  S: { label: t('Shuffle'), run: press('#shuffle') },
  R: { label: t('Repeat'), run: press('#repeat') },
  L: { label: t('Like the current song'), run: press('#player .like') },
  Z: { label: t('Undo'), run: undoLastEdit },
  Q: { label: t('Queue'), run: () => events.dispatchEvent(new Event('panel')) },
  Y: { label: t('Lyrics, or an episode’s chapters'), run: press('#open-lyrics') },
  F: { label: t('Full-screen player'), run: press('#expand') },
  '/': { label: t('Search'), run: () => go('/search') },
  '?': { label: t('This list'), run: showShortcuts },
};

/** These are listed only for the help. library/keys.js handles them. */
const LIST_KEYS = {
  '↑ ↓': { label: t('Move through a list; with Shift, select') },
  '← →': { label: t('In a list: move through a row’s buttons') },
  X: { label: t('Select a song') },
  A: { label: t('Actions for the selected songs, or for the row') },
};

export function showShortcuts() {
  const entries = Object.entries({ ...LIST_KEYS, ...SHORTCUTS });
  const keyName = (/** @type {string} */ key) => (key === 'Space' ? tIn('key', 'Space') : key);
  const cells = entries.flatMap(([key, { label }]) => [h('kbd', '', keyName(key)), h('span', '', label)]);
  dialog(t('Keyboard shortcuts'), () => h('div', 'keys', cells));
}

export function startShortcuts() {
  document.addEventListener('keydown', handleKey);

  // After a click with the mouse, Space should pause, and not press that button again.
  document.addEventListener('click', ({ detail, target }) => {
    const isFromPointer = detail > 0;
    if (isFromPointer) /** @type {Element} */ (target).closest('button')?.blur();
  });
}

/** @param {KeyboardEvent} event */
function handleKey(event) {
  const target = /** @type {Element} */ (event.target);
  const isTaken = event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey || event.repeat;
  // A slider needs only the arrow keys, while any other field needs all keys.
  const isTyping = target.matches('[type=range]')
    ? event.key.startsWith('Arrow')
    : target.closest('input, select, textarea');
  if (isTaken || !target.closest('.framed') || isTyping || document.querySelector('dialog')) return;

  if (event.key === 'Escape' && isExpanded()) toggleExpanded();

  const key = { ' ': 'Space', ArrowLeft: '←', ArrowRight: '→' }[event.key] ?? latinKey(event).toUpperCase();
  const shortcut = SHORTCUTS[key];
  // Enter plays a row's song. Space would then start it again.
  const pauses = target.matches('.song-row > .main:not(.selecting *)') && !!deck().song && deck().may('pause');
  const pressesButton = key === 'Space' && !pauses && target.closest('button, summary');
  if (!shortcut || pressesButton) return;
  event.preventDefault();
  shortcut.run();
}

function undoLastEdit() {
  const button = document.getElementById('undo');
  if (button && undoesLastEdit(button)) button.click();
  else toast(button ? t('Your last edit has no Undo') : t('There is nothing to undo now'));
}
