// What all lists of songs gain after the first sound: selecting, keys, dragging, and marks on what is queued.

import { changes, watch } from '../../state/app.js';
import { visit } from '../../state/visit.js';
import { attempt } from '../../ui/overlays.js';
import { startRoving } from '../../ui/roving.js';
import { startDragging } from './dragging.js';
import { handleKey } from './keys.js';
import { positionOf } from './positions.js';
import { rowOf } from './rows.js';
import { selection } from './selection.js';

/** Who has asked for each waiting song. @type {Map<string, string>} */
let requests = new Map();

/** A row has no track hash before its song is first queued. @param {Partial<import('../../types.js').Row>} song */
const keyOf = ({ title, artist, album }) => [title, artist, album].join('\n');

/** From the entries that the socket carries anyway, so that a crowd's phones cause no requests. */
function followRequests() {
  const isNew = changes();
  watch(undefined, () => {
    if (!isNew([visit.code, visit.state?.revision, visit.current?.entry])) return;
    const asked = visit.entries.slice(1).filter(({ entry }) => !visit.state?.list?.entries.includes(entry));
    requests = new Map(asked.reverse().map((entry) => [keyOf(entry), visit.nameOf(entry.added_by)]));
    markRequests();
  });
}

function markRequests() {
  for (const row of document.querySelectorAll('#view .song-row')) {
    const [by, mark] = [requests.get(keyOf(rowOf.get(row) ?? {})), row.querySelector('.queued')];
    const text = by ? `Queued by ${by}` : '';
    if (mark && mark.textContent !== text) mark.textContent = text;
  }
}

/** @param {MouseEvent} event */
function select(event) {
  const [target, position] = [/** @type {Element} */ (event.target), positionOf(event.target)];
  if (position?.row.type !== 'song') return;
  const { list, index, element } = position;
  const hasKey = event.shiftKey || event.ctrlKey || event.metaKey;
  if (event.type === 'contextmenu') {
    if (!selection.has(position)) return;
    selection.openMenu(event);
  } else if (target.closest('a, .round, .stars') || !(hasKey || selection.list === list)) return;
  else {
    element.querySelector('button')?.focus({ preventScroll: true });
    attempt(() => (event.shiftKey ? selection.extend(list, index) : selection.toggle(position)));
  }
  event.preventDefault();
  event.stopPropagation();
}

const view = /** @type {HTMLElement} */ (document.getElementById('view'));
view.addEventListener('click', select, true);
view.addEventListener('contextmenu', select, true);
// The body hears a key after the focused control, and before the player's shortcuts.
document.body.addEventListener('keydown', handleKey);
new MutationObserver(() => {
  if (selection.list && !selection.list.isConnected) selection.clear();
  selection.draw();
  if (requests.size > 0) markRequests();
}).observe(view, { childList: true, subtree: true });
followRequests();
startDragging(view);
startRoving();
