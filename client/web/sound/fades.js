// The gains of crossfades and of skips, as functions of shared time. They match `room/fades.rs` in jam-proto. Pure.

/** @import {Span} from '../api.js' */

const QUARTER_TURN = Math.PI / 2;

/**
 * The tails of these spans, as spans of their own.
 * @param {Span[]} spans
 * @returns {Span[]}
 */
export const tailsOf = (spans) =>
  spans.flatMap((span) => {
    if (!span.tail) return [];
    const { song, position_ns, length_ns } = span.tail;
    const until_ns = Math.min(span.until_ns ?? Infinity, span.from_ns + length_ns);
    return { from_ns: span.from_ns, until_ns, playing: true, position_ns, song, parent: span };
  });

/**
 * When a span begins to fade out before a skip. Infinity if it does not.
 * @param {Span} span
 */
export function fadeOutFrom(span) {
  const { until_ns: untilNs, fade_out_ns: lengthNs } = span.parent ?? span;
  return untilNs && lengthNs ? untilNs - lengthNs : Infinity;
}

/**
 * The gain curves that apply to a span's song at an instant. Equal curves give equal strings.
 * @param {Span} span
 * @param {number} ns
 */
export function curvesAt(span, ns) {
  const { from_ns: fromNs, until_ns: untilNs, tail, fade_out_ns: fadeOutNs } = span.parent ?? span;
  const isCrossfading = tail && ns < fromNs + tail.length_ns;
  const crossfade = isCrossfading ? [fromNs, tail.length_ns, tail.outgoing_peak, tail.incoming_peak] : [];
  const fadeOut = ns >= fadeOutFrom(span) ? [untilNs, fadeOutNs] : [];
  return `${crossfade}/${fadeOut}`;
}

/**
 * Multiplies samples of a span's song by its gains.
 * @param {Span} span
 * @param {number} firstNs The shared time of the first frame.
 * @param {number} stepNs
 * @param {Float32Array[]} channels
 */
export function applyFades(span, firstNs, stepNs, [left, right]) {
  if (curvesAt(span, firstNs) === '/' && firstNs + left.length * stepNs <= fadeOutFrom(span)) return;

  const { from_ns: fromNs, tail, fade_out_ns: fadeOutNs } = span.parent ?? span;
  const fadeOutFromNs = fadeOutFrom(span);
  for (let frame = 0; frame < left.length; frame += 1) {
    const ns = firstNs + frame * stepNs;
    let gain = fadeOutNs ? Math.cos(angle(ns - fadeOutFromNs, fadeOutNs)) : 1;
    if (tail) {
      const turned = angle(ns - fromNs, tail.length_ns);
      const outgoing = Math.cos(turned);
      const incoming = Math.sin(turned);
      // Both songs are lowered only while the sum of their peaks would clip.
      const dip = Math.max(1, outgoing * tail.outgoing_peak + incoming * tail.incoming_peak);
      gain *= (span.parent ? outgoing : incoming) / dip;
    }
    left[frame] *= gain;
    right[frame] *= gain;
  }
}

/**
 * @param {number} elapsedNs
 * @param {number} lengthNs
 */
const angle = (elapsedNs, lengthNs) => QUARTER_TURN * Math.max(0, Math.min(1, elapsedNs / lengthNs));
