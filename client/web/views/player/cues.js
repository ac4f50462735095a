// Following cues during playback. A cue is a timed line of lyrics, or a chapter.

import { cuesAt } from '../../sound/cues.js';
import { changes, watch } from '../../state/app.js';
import { deck } from '../../state/deck.js';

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

    // The app redraws only twice a second, so the next cue gets a timer of its own.
    if (deck().isPlaying && end < cues.length) {
      const waitMs = Math.ceil((cues[end].start_ms - positionMs) / deck().rate);
      timer = setTimeout(draw, waitMs);
    }
  };
  watch(signal, draw);
}

/**
 * Marks the elements from `first` up to, but not including, `end` as current.
 * @param {HTMLElement[]} elements
 * @param {number} first
 * @param {number} end
 */
export function markCurrent(elements, first, end) {
  for (const [index, element] of elements.entries()) {
    element.ariaCurrent = first <= index && index < end ? 'true' : null;
  }
}
