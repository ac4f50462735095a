// Dragging songs or an album with the mouse to a playlist in the sidebar, to the liked songs or to the queue.

import { add, mayAdd } from '../../state/adding.js';
import { h } from '../../ui/dom.js';
import { SLOP_PX, track } from '../../ui/drag.js';
import { counted } from '../../ui/format.js';
import { attempt } from '../../ui/overlays.js';
import { addToPlaylist } from '../playlists/collect.js';
import { likeSongs, queueSongs } from './bulk.js';
import { positionOf } from './positions.js';
import { selection } from './selection.js';

/** @import {Row} from '../../types.js' */

/** @param {HTMLElement} view */
export function startDragging(view) {
  // The browser's own drag of a link would take the pointer away.
  view.addEventListener('dragstart', (event) => positionOf(event.target) && event.preventDefault());
  view.addEventListener('pointerdown', (down) => {
    const position = down.pointerType === 'mouse' && down.button === 0 && positionOf(down.target);
    if (!position || /** @type {Element} */ (down.target).closest('.round, .stars')) return;
    attempt(() => drag(down, selection.has(position) ? selection.songs : [position.row]));
  });
}

/** @param {PointerEvent} down @param {Row[]} rows */
async function drag(down, rows) {
  const label = h(
    'bdi',
    { id: 'dragged', ariaHidden: 'true' },
    rows.length > 1 ? counted(rows.length, 'song') : rows[0].title,
  );
  const isSongs = rows[0].type === 'song';
  const targets = ['nav a[href*="/playlist/playlist-"]', isSongs && '#tab-heart', mayAdd() && '#tab-queue, #panel']
    .filter(Boolean)
    .join();
  let target = /** @type {Element | null | undefined} */ (null);
  const isDropped = await track(({ clientX: x, clientY: y }) => {
    if (!label.isConnected && Math.hypot(x - down.clientX, y - down.clientY) < SLOP_PX) return;
    if (!label.isConnected) document.body.append(label);
    label.style.translate = `${x}px ${y}px`;
    target?.classList.remove('drop-target');
    target = document.elementFromPoint(x, y)?.closest(targets);
    target?.classList.add('drop-target');
  });
  if (!label.isConnected) return;
  label.remove();
  target?.classList.remove('drop-target');
  // A drag that ends on its own row is no click.
  addEventListener('click', (event) => [event.preventDefault(), event.stopPropagation()], {
    capture: true,
    once: true,
    signal: AbortSignal.timeout(0),
  });
  if (!isDropped || !target) return;
  const id = target.getAttribute('href')?.match(/playlist-\w+$/)?.[0];
  selection.clear();
  if (id) await addToPlaylist({ id, title: target.querySelector('b')?.textContent ?? 'the playlist' }, rows);
  else if (target.id === 'tab-heart') await likeSongs(rows, true);
  else await (isSongs ? queueSongs(rows, 'end') : add(rows[0]));
}
