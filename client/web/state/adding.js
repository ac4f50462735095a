// Adds or plays a row after a tap. The work is done by queueing.js, which loads after the first sound.

import { t } from '../ui/language.js';
import { attempt } from '../ui/overlays.js';
import { changes, hooks, isGuest, offline, watch } from './app.js';
import { sound } from './sound.js';
import { visit } from './visit.js';

/**
 * With `list`, the songs become the room's list, which plays after the current song and the requests.
 * @typedef {'now' | 'list' | 'next' | 'end'} When
 */

/** @param {When} when */
export const mayAdd = (when = 'end') =>
  visit.room ? visit.may({ now: 'back', list: 'back', next: 'add_next', end: 'add' }[when]) : !isGuest();

/**
 * When *Play* and *Shuffle* start a list. At a party they cut off no song. Offline, they play on this device.
 * @returns {When}
 */
export const whenListsPlay = () => (visit.isParty && !offline.isOn ? 'list' : 'now');

const areRequestsClosed = () => !!visit.state?.requests_closed;
const isNew = changes();
watch(undefined, () => {
  if (!isNew([areRequestsClosed()])) return;
  for (const element of document.querySelectorAll('.requesting')) requesting(element);
});

/**
 * Dims a button while requests are closed. A tap still says why.
 * @template {Element} T
 * @param {T} element
 */
export function requesting(element) {
  element.classList.add('requesting');
  element.ariaDisabled = `${areRequestsClosed()}`;
  return element;
}

/** @type {typeof import('./queueing.js').submit} */
export async function add(row, placement = {}, say) {
  const addedLocally = hooks.add?.(row, placement);
  if (addedLocally) {
    await addedLocally;
    return;
  }

  if (placement.when === 'now' || placement.when === 'list' || !visit.current) sound.listenIfAlone();
  await attempt(async () => (await import('./queueing.js')).submit(row, placement, say));
}

export const shuffleLibrary = () =>
  add({ type: 'library', id: 'library', title: t('All songs') }, { when: whenListsPlay(), shuffle: true });
