// What to fetch, in which order, and at which quality. Pure.

import { endOf, lengthOf, positionAt } from './timeline.js';

/** @import {Song, Span} from '../api.js' */

/** Kilobits a second that are good enough for a phone. */
const KBPS_MAX = 160;
/** A quality must leave so much of the line unused. */
const HEADROOM = 1.5;
/** The node decodes a faster song from its rendition, which has this rate. */
const PCM_RATE_MAX = 48_000;
/** What is fetched ahead of the current song: 80 minutes of Opus, or 9 of PCM. */
const AHEAD_BYTES = 96e6;
const URGENT_NS = 6e9;
/** Of the songs that follow, so that a skip finds its sound here. */
const HEAD_NS = 2e9;
const NEXT_NS = 30e9;

/** @typedef {{quality: string, isPcm: boolean, bytesPerSec: number}} Choice */
/**
 * A stretch of a song. `isHead`: it does not sound yet, and would begin at `fromNs`.
 * @typedef {{song: Song, fromNs: number, toNs: number, isUrgent: boolean, isHead: boolean}} Want
 */

/**
 * @param {Song} song
 * @param {boolean} decodesOpus
 * @param {number} lineKbps What the line has carried of late.
 * @returns {Choice}
 */
export function choose({ renditions, sample_rate: rate }, decodesOpus, lineKbps) {
  if (decodesOpus && renditions.length > 0) {
    const kbps = renditions.findLast((kbps) => kbps <= Math.min(KBPS_MAX, lineKbps / HEADROOM)) ?? renditions[0];
    return { quality: `${kbps}`, isPcm: false, bytesPerSec: kbps * 125 };
  }
  if (rate > PCM_RATE_MAX && renditions.length > 0) {
    return { quality: `${renditions.at(-1)}`, isPcm: true, bytesPerSec: 4 * PCM_RATE_MAX };
  }
  return { quality: 'original', isPcm: true, bytesPerSec: 4 * rate };
}

/**
 * What should be here, the most pressing first: what sounds now, the heads of what follows, the rest of the current song,
 * and the beginning of the next one.
 * @param {Span[]} spans
 * @param {number} nowNs
 * @param {(song: Song) => Choice} choice
 * @param {number} lineKbps
 * @returns {Want[]}
 */
export function wants(spans, nowNs, choice, lineKbps = Infinity) {
  const coming = spans.flatMap((span) => {
    const [fromNs, inNs] = [positionAt(span, Math.max(nowNs, span.from_ns)), span.from_ns - nowNs];
    return span.song && endOf(span) > nowNs ? [{ song: span.song, fromNs, inNs, isHead: inNs > 0 || !span.playing }] : [];
  });
  /** @param {typeof coming[0]} of @param {number} ns @param {boolean} isUrgent */
  const want = ({ song, fromNs, isHead }, ns, isUrgent = false) => {
    return { song, fromNs, toNs: Math.min(fromNs + ns, lengthOf(song)), isUrgent, isHead };
  };
  const soon = coming.filter(({ inNs }) => inNs < URGENT_NS);
  // Beside a song in Opus, one in PCM is about to get its renditions. A slow link waits for those.
  const awaitsOpus = (/** @type {Choice} */ { isPcm, bytesPerSec }) =>
    isPcm && !choice(coming[0].song).isPcm && (bytesPerSec / 125) * HEADROOM > lineKbps;
  const later = coming.slice(soon.length, soon.length + 2).filter(({ song }) => !awaitsOpus(choice(song)));
  return [
    ...soon.map((of) => want(of, URGENT_NS, true)),
    ...later.map((of) => want(of, HEAD_NS)),
    ...soon.map((of) => want(of, (AHEAD_BYTES / choice(of.song).bytesPerSec) * 1e9)),
    ...later.slice(0, 1).map((of) => want(of, NEXT_NS)),
  ];
}
