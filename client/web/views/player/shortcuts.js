// Keyboard shortcuts. Most press a button of the player, so they have the same rights.

import { go } from '../../state/address.js';
import { events } from '../../state/app.js';
import { deck } from '../../state/deck.js';
import { undoLastEdit } from '../../state/undo.js';
import { h } from '../../ui/dom.js';
import { dialog } from '../../ui/overlays.js';
import { isExpanded, toggleExpanded } from './player.js';
import { SEEK_STEP_MS } from './timeline.js';

const press = (/** @type {string} */ selector) => () =>
  /** @type {HTMLElement | null} */ (document.querySelector(selector))?.click();
const seekBy = (/** @type {number} */ sign) => () =>
  deck().may('seek') && deck().seek(deck().positionMs + sign * SEEK_STEP_MS);

/** @type {Record<string, [label: string, run: () => unknown]>} */
const SHORTCUTS = {
  Space: ['Play or pause', press('#toggle')],
  N: ['Next song', press('#skip')],
  P: ['Previous song', press('#back')],
  '←': ['Back 5 seconds', seekBy(-1)],
  '→': ['Forward 5 seconds', seekBy(1)],
  M: ['Mute', press('#mute')],
  S: ['Shuffle', press('#shuffle')],
  R: ['Repeat', press('#repeat')],
  L: ['Like the current song', press('#player .like')],
  Z: ['Undo', undoLastEdit],
  Q: ['Queue', () => events.dispatchEvent(new Event('panel'))],
  Y: ['Lyrics, or an episode’s chapters', press('#open-lyrics')],
  F: ['Full-screen player', press('#expand')],
  '/': ['Search', () => go('/search')],
  '?': ['This list', showShortcuts],
};

/** library/keys.js handles these. */
const LIST_KEYS = {
  '↑ ↓': ['Move through a list; with Shift, select'],
  '← →': ['In a list: move through a row’s buttons'],
  X: ['Select a song'],
  A: ['Actions for the selected songs, or for the row'],
};

export function showShortcuts() {
  dialog('Keyboard shortcuts', () =>
    h(
      'div',
      'keys',
      Object.entries({ ...LIST_KEYS, ...SHORTCUTS }).flatMap(([key, [label]]) => [
        h('kbd', '', key),
        h('span', '', label),
      ]),
    ),
  );
}

export function startShortcuts() {
  document.addEventListener('keydown', (event) => {
    const target = /** @type {Element} */ (event.target);
    const isTaken = event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey || event.repeat;
    // A slider needs only its arrows.
    const isTyping = target.matches('[type=range]')
      ? event.key.startsWith('Arrow')
      : target.closest('input, select, textarea');
    if (isTaken || !target.closest('.framed') || isTyping || document.querySelector('dialog')) return;
    if (event.key === 'Escape' && isExpanded()) toggleExpanded();
    const key = { ' ': 'Space', ArrowLeft: '←', ArrowRight: '→' }[event.key] ?? event.key.toUpperCase();
    if (!SHORTCUTS[key] || (key === 'Space' && target.closest('button, summary'))) return;
    event.preventDefault();
    SHORTCUTS[key][1]();
  });
  // After a click with the mouse, Space should pause, and not press that button again.
  document.addEventListener('click', ({ detail, target }) => {
    if (detail > 0) /** @type {Element} */ (target).closest('button')?.blur();
  });
}
