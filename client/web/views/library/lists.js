// Adds selection, keyboard control, dragging and marks to all lists of songs. It loads after the first sound.

import { attempt } from '../../ui/overlays.js';
import { startRoving } from '../../ui/roving.js';
import { startDragging } from './dragging.js';
import { handleKey } from './keys.js';
import { drawMarks, startMarks } from './marks.js';
import { positionOf } from './positions.js';
import { selection } from './selection.js';

/**
 * A click selects a song if a modifier key is held, or if its list already has a selection.
 * @param {MouseEvent} event
 */
function selectOnClick(event) {
  const position = positionOf(event.target);
  if (position?.row.type !== 'song') return;
  const { list, index, element } = position;
  const isOnControl = /** @type {Element} */ (event.target).closest('a, .round, .stars');
  const hasModifier = event.shiftKey || event.ctrlKey || event.metaKey;
  if (isOnControl || !(hasModifier || selection.list === list)) return;

  element.querySelector('button')?.focus({ preventScroll: true });
  attempt(() => (event.shiftKey ? selection.extend(list, index) : selection.toggle(position)));
  event.preventDefault();
  event.stopPropagation();
}

/**
 * A selected song opens the menu of the whole selection instead of its own.
 * @param {MouseEvent} event
 */
function openSelectionMenu(event) {
  const position = positionOf(event.target);
  if (position?.row.type !== 'song' || !selection.has(position)) return;

  selection.openMenu(event);
  event.preventDefault();
  event.stopPropagation();
}

const view = /** @type {HTMLElement} */ (document.getElementById('view'));
view.addEventListener('click', selectOnClick, { capture: true });
view.addEventListener('contextmenu', openSelectionMenu, { capture: true });
// The body receives a key after the focused control, and before the player's shortcuts.
document.body.addEventListener('keydown', handleKey);

new MutationObserver(() => {
  if (selection.list && !selection.list.isConnected) selection.clear();
  selection.draw();
  drawMarks();
}).observe(view, { childList: true, subtree: true });

startMarks();
startDragging(view);
startRoving();
