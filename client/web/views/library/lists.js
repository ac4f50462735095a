// Adds selection, keyboard control, dragging and "Queued by" marks to all lists of songs. It loads after the first
// sound.

import { changes, watch } from '../../state/app.js';
import { visit } from '../../state/visit.js';
import { t } from '../../ui/language.js';
import { attempt } from '../../ui/overlays.js';
import { startRoving } from '../../ui/roving.js';
import { startDragging } from './dragging.js';
import { handleKey } from './keys.js';
import { positionOf } from './positions.js';
import { rowOf } from './rows.js';
import { selection } from './selection.js';

/** The mark that names who requested each waiting song, by `keyOf`. @type {Map<string, string>} */
let requesters = new Map();

/**
 * Identifies a song by its tags, because a row has no track hash before its song is first queued.
 * @param {Partial<import('../../types.js').Row>} song
 */
const keyOf = ({ title, artist, album }) => [title, artist, album].join('\n');

/** @param {import('../../api.js').Entry['added_by']} person */
function queuedBy(person) {
  const { id, name } = person;
  if (id === null && name === 'radio') return t('Queued from radio');
  if (id === null && name === 'autoplay') return t('Queued from autoplay');
  if (id === null && name === 'the schedule') return t('Queued on schedule');
  return visit.room?.isYou(person) ? t('Queued by you') : t('Queued by {{name}}', { name });
}

/** Keeps `requesters` current. It uses the entries that the socket carries anyway, so many phones add no load. */
function followRequests() {
  const isNew = changes();
  watch(undefined, () => {
    if (!isNew([visit.code, visit.state?.revision, visit.current?.entry])) return;
    const requested = visit.entries.slice(1).filter(({ entry }) => !visit.state?.list?.entries.includes(entry));
    // In reverse, so that the first request for a song wins.
    requesters = new Map(requested.reverse().map((entry) => [keyOf(entry), queuedBy(entry.added_by)]));
    markRequests();
  });
}

function markRequests() {
  for (const row of document.querySelectorAll('#view .song-row')) {
    const text = requesters.get(keyOf(rowOf.get(row) ?? {})) ?? '';
    const mark = row.querySelector('.queued');
    if (mark && mark.textContent !== text) mark.textContent = text;
  }
}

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
  if (requesters.size > 0) markRequests();
}).observe(view, { childList: true, subtree: true });

followRequests();
startDragging(view);
startRoving();
