// Following lines of lyrics, or chapters, as they play.

import { cuesAt } from '../../sound/cues.js';
import { changes, watch } from '../../state/app.js';
import { deck } from '../../state/deck.js';
import { live } from '../../ui/dom.js';

/** A seek lands on a sample, which may be just before the millisecond that was asked for. */
const ROUNDING_MS = 1;

/**
 * Calls `show` with the range of current cues, now and whenever it changes.
 * @param {AbortSignal} signal
 * @param {{start_ms: number}[]} cues
 * @param {(first: number, end: number) => void} show
 */
export function followCues(signal, cues, show) {
  const isNew = changes();
  let timer = 0;
  const draw = () => {
    clearTimeout(timer);
    if (signal.aborted) return;
    const positionMs = deck().positionMs + ROUNDING_MS;
    const { first, end } = cuesAt(cues, positionMs);
    if (isNew(end)) show(first, end);
    // The app redraws only twice a second.
    if (deck().isPlaying && end < cues.length)
      timer = setTimeout(draw, Math.ceil((cues[end].start_ms - positionMs) / deck().rate));
  };
  watch(signal, draw);
}

/** @param {HTMLElement[]} elements @param {number} first @param {number} end */
export function markCurrent(elements, first, end) {
  for (const [at, element] of elements.entries()) element.ariaCurrent = first <= at && at < end ? 'true' : null;
}

/**
 * As `live`, but each build gets a signal that aborts when it is replaced.
 * @param {AbortSignal | undefined} signal
 * @param {() => unknown} key
 * @param {(signal: AbortSignal) => import('../../ui/dom.js').Child | import('../../ui/dom.js').Child[]} build
 * @param {HTMLElement} [parent]
 */
export function liveScope(signal, key, build, parent) {
  let life = new AbortController();
  signal?.addEventListener('abort', () => life.abort());
  const rebuild = () => {
    life.abort();
    life = new AbortController();
    return !signal?.aborted && build(life.signal);
  };
  return live(signal, key, rebuild, parent);
}
