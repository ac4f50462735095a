// When a waiting row will play. Every display of a waiting time asks here. Pure.

/** @import {Entry, Span} from '../api.js' */

/**
 * For how long an entry stays current. A planned crossfade makes the next one current early.
 * @param {Entry} entry
 * @param {Span[]} spans
 */
export function currentForMs({ entry, length_ms: lengthMs }, spans = []) {
  const handoverNs = spans.find((span) => span.tail?.song.entry === entry)?.tail?.position_ns;
  return handoverNs === undefined ? lengthMs : handoverNs / 1e6;
}

/**
 * The playing time until a row starts, and what keeps that time from passing.
 * @param {number | null} afterMs The row's `after_ms`: from the start of the next song, less the fades in between.
 * @param {typeof import('./visit.js').visit} visit
 * @returns {{hold: 'passed-over' | 'live' | 'repeat' | 'pause' | null, inMs: number}}
 */
export function startOf(afterMs, { current, positionMs, live, state, isPlaying }) {
  if (afterMs === null) return { hold: 'passed-over', inMs: Infinity };
  if (live) return { hold: 'live', inMs: Infinity };
  if (state?.repeat === 'one') return { hold: 'repeat', inMs: Infinity };

  const leftMs = current ? currentForMs(current, state?.spans) - positionMs : 0;
  return { hold: isPlaying ? null : 'pause', inMs: leftMs + afterMs };
}
