// Adding or playing by a tap. queueing.js does the work, and loads after the first sound.

import { attempt } from '../ui/overlays.js';
import { changes, hooks, isGuest, watch } from './app.js';
import { sound } from './sound.js';
import { visit } from './visit.js';

/** @param {'now' | 'next' | 'end'} when */
export const mayAdd = (when = 'end') =>
  visit.room ? visit.may({ now: 'back', next: 'add_next', end: 'add' }[when]) : !isGuest();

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
  if (placement.when === 'now' || !visit.current) sound.listenIfAlone();
  await attempt(async () => (await import('./queueing.js')).submit(row, placement, say));
}
