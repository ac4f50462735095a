// Adding or playing by a tap. queueing.js does the work, and loads after the first sound.

import { attempt } from '../ui/overlays.js';
import { changes, hooks, isGuest, offline, watch } from './app.js';
import { sound } from './sound.js';
import { visit } from './visit.js';

/** @typedef {'now' | 'list' | 'next' | 'end'} When With `list`, songs become the room's list, which follows the current song and the requests. */

/** @param {When} when */
export const mayAdd = (when = 'end') =>
  visit.room ? visit.may({ now: 'back', list: 'back', next: 'add_next', end: 'add' }[when]) : !isGuest();

/** For *Play* and *Shuffle* on a list, which cut off no song in a jam. Offline, they play on this device. @returns {When} */
export const whenListsPlay = () => (visit.isJam && !offline.isOn ? 'list' : 'now');

const areRequestsClosed = () => !!visit.state?.requests_closed;
const isNew = changes();
watch(undefined, () => {
  if (!isNew([areRequestsClosed()])) return;
  for (const element of document.querySelectorAll('.requesting')) requesting(element);
});

/** Dims a button while requests are closed. A tap still says why. @template {Element} T @param {T} element */
export function requesting(element) {
  element.classList.add('requesting');
  element.ariaDisabled = `${areRequestsClosed()}`;
  return element;
}

/** @type {typeof import('./queueing.js').submit} */
export async function add(row, placement = {}, say) {
  const here = hooks.add?.(row, placement);
  if (here) return void (await here);
  if (placement.when === 'now' || placement.when === 'list' || !visit.current) sound.listenIfAlone();
  await attempt(async () => (await import('./queueing.js')).submit(row, placement, say));
}

export const shuffleLibrary = () =>
  add({ type: 'library', id: 'library', title: 'the library' }, { when: whenListsPlay(), shuffle: true });
