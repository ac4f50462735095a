// Dragging songs or an album with the mouse to a playlist in the sidebar, to the liked songs or to the queue.

import { add, mayAdd } from '../../state/adding.js';
import { h } from '../../ui/dom.js';
import { PRIMARY_BUTTON, SLOP_PX, trackPointer } from '../../ui/drag.js';
import { plural, t } from '../../ui/language.js';
import { attempt } from '../../ui/overlays.js';
import { addToPlaylist } from '../playlists/collect.js';
import { likeSongs, queueSongs } from './bulk.js';
import { positionOf } from './positions.js';
import { selection } from './selection.js';

/** @import {Row} from '../../types.js' */

/** @param {HTMLElement} view */
export function startDragging(view) {
  // The browser's own dragging of a link would take over the pointer.
  view.addEventListener('dragstart', (event) => {
    if (positionOf(event.target)) event.preventDefault();
  });

  view.addEventListener('pointerdown', (down) => {
    if (down.pointerType !== 'mouse' || down.button !== PRIMARY_BUTTON) return;
    const position = positionOf(down.target);
    if (!position || /** @type {Element} */ (down.target).closest('.round, .stars')) return;
    attempt(() => drag(down, selection.has(position) ? selection.songs : [position.row]));
  });
}

/**
 * Moves a label with the pointer, and highlights the drop target under it.
 * @param {PointerEvent} down
 * @param {Row[]} rows
 */
async function drag(down, rows) {
  const text = rows.length > 1 ? plural(rows.length, '{{count}} song', '{{count}} songs') : rows[0].title;
  const label = h('bdi', { id: 'dragged', ariaHidden: 'true' }, text);
  const selectors = [
    'nav a[href*="/playlist/playlist-"]',
    rows[0].type === 'song' && '#tab-heart',
    mayAdd() && '#tab-queue, #panel',
  ];
  const targets = selectors.filter(Boolean).join();

  let target = /** @type {Element | null | undefined} */ (null);
  const isDropped = await trackPointer(({ clientX: x, clientY: y }) => {
    if (!label.isConnected) {
      if (Math.hypot(x - down.clientX, y - down.clientY) < SLOP_PX) return;
      document.body.append(label);
    }
    label.style.translate = `${x}px ${y}px`;
    target?.classList.remove('drop-target');
    target = document.elementFromPoint(x, y)?.closest(targets);
    target?.classList.add('drop-target');
  });
  // The pointer has hardly moved, so this was a click.
  if (!label.isConnected) return;

  label.remove();
  target?.classList.remove('drop-target');
  suppressClick();
  if (isDropped && target) await drop(rows, target);
}

/** A drag that ends on its own row also fires a click, which must have no effect. */
function suppressClick() {
  const suppress = (/** @type {Event} */ event) => {
    event.preventDefault();
    event.stopPropagation();
  };
  addEventListener('click', suppress, { capture: true, once: true, signal: AbortSignal.timeout(0) });
}

/**
 * @param {Row[]} rows
 * @param {Element} target
 */
async function drop(rows, target) {
  const playlistId = target.getAttribute('href')?.match(/playlist-\w+$/)?.[0];
  selection.clear();

  if (playlistId) {
    const title = target.querySelector('b')?.textContent ?? t('Playlist');
    await addToPlaylist({ id: playlistId, title }, rows);
  } else if (target.id === 'tab-heart') {
    await likeSongs(rows, true);
  } else if (rows[0].type === 'song') {
    await queueSongs(rows, 'end');
  } else {
    await add(rows[0]);
  }
}
