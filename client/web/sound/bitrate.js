// Chooses each segment's quality, and says which fetches to abort. Continuous sound has priority over quality: a
// segment that is needed soon is fetched at a bitrate that arrives quickly, and is replaced when there is time.

import { LinkMeter } from './link-meter.js';
import { choose, KBPS_MAX, wants } from './plan.js';
import { OVERLAP_NS } from './song-buffer.js';

/** @import {Song, Span} from '../api.js' */
/** @import {Choice, Want} from './plan.js' */
/** @import {Rendition} from './rendition.js' */
/** @import {SongBuffer} from './song-buffer.js' */

/** @typedef {'automatic' | 'saver' | 'highest'} Quality */
/**
 * The next fetch for a want.
 * @typedef {object} Need
 * @property {Want} want
 * @property {Choice} choice
 * @property {number} gapNs The position at which the song's sound runs out, at any quality.
 * @property {string} path
 * @property {{rendition: Rendition, index: number}} [segment] Without one, the manifest is needed.
 */
/**
 * A segment on its way.
 * @typedef {object} Transfer
 * @property {string} path
 * @property {string} track
 * @property {Rendition} rendition
 * @property {number} index
 * @property {number} receivedBytes
 * @property {number} totalBytes An estimate until the answer states its length.
 */

const QUALITY_KBPS_MAX = { saver: 0, automatic: KBPS_MAX, highest: Infinity };
/** Segments are at most this long. */
const SEGMENT_SECS = 5;
/** The size of a segment's entry in a compressed manifest, which is mostly its hash. */
const MANIFEST_BYTES_PER_SEGMENT = 45;
/** An output buffer may begin a little before the position that is wanted. */
const BEFORE_NS = 20e6;
/** A segment that is needed soon counts on this share of the link. It then takes about a second. */
const QUICK_SHARE = 0.4;
/** A better quality begins at least this far ahead, because a hidden page has scheduled 4 s. */
const UPGRADE_LEAD_NS = 5e9;
/** A segment is late unless it arrives this long before it sounds. */
const MARGIN_MS = 1_500;
/** An abort loses bytes, and on HTTP/1.1 the connection. So it has to save this much time. */
const ABORT_GAIN_MS = 400;
/** A slower link cannot carry PCM. The attempt would only hold up the rendition, and the news that it is ready. */
const PCM_LINK_KBPS_MIN = 1_000;
/** How long the page waits for a song's first rendition before it takes PCM. The node may never make one. */
const ENCODING_WAIT_MS = { slowLink: 60_000, saver: 15_000 };

export class BitrateRules {
  link = new LinkMeter();
  /** @type {Quality} */
  quality = 'automatic';
  decodesOpus = true;
  /**
   * The most pressing comes first.
   * @type {Want[]}
   */
  wants = [];
  #followedMs = 0;
  /**
   * Null while the songs that sound soon have renditions. So a node that makes none costs only one wait.
   * @type {number | null}
   */
  #pcmFromMs = null;

  /**
   * @param {Span[]} spans
   * @param {number} nowNs
   */
  follow(spans, nowNs) {
    this.#followedMs = performance.now();
    const all = wants(spans, nowNs, (song) => this.#target(song), this.link.kbps, this.quality === 'saver');

    const isEncoded = (/** @type {Want} */ { song }) => song.renditions.length > 0;
    const urgent = all.filter(({ kind }) => kind === 'urgent');
    const unencoded = urgent.find((want) => !isEncoded(want));
    if (unencoded) {
      // The wait ends when its reason does. It never grows, because that would cut off PCM that plays.
      const endMs = this.#followedMs + this.#encodingWaitMs(unencoded.song);
      this.#pcmFromMs = Math.min(this.#pcmFromMs ?? endMs, endMs);
    } else if (urgent.length > 0) this.#pcmFromMs = null;

    this.wants = this.#followedMs < (this.#pcmFromMs ?? 0) ? all.filter(isEncoded) : all;
  }

  /**
   * Null if all of the want is here, or if the rest would come too late.
   * @param {Want} want
   * @param {SongBuffer} buffer
   * @returns {Need | null}
   */
  need(want, buffer) {
    const gapNs = buffer.heldUntil(want.fromNs - BEFORE_NS);
    const next = want.kind === 'upgrade' ? this.#upgrade(want, buffer, gapNs) : this.#fill(want, buffer, gapNs);
    if (!next) return null;

    const { choice, ns } = next;
    const rendition = buffer.find(choice);
    if (!rendition) return { want, choice, gapNs, path: manifestPath(want.song, choice) };
    const index = rendition.firstMissing(ns);
    if (rendition.startOf(index) >= want.toNs) return null;
    return { want, choice, gapNs, path: rendition.pathOf(index), segment: { rendition, index } };
  }

  /**
   * @param {Transfer} transfer
   * @param {Need[]} needs In the order of the wants.
   */
  shouldAbort(transfer, needs) {
    const song = this.wants.find((want) => overlaps(transfer, want.song, want.fromNs - BEFORE_NS, want.toNs))?.song;
    if (!song) return true;
    const target = this.#target(song);
    if (transfer.rendition.isPcm && !target.isPcm) return true;

    const remainingMs = this.#msFor(transfer.totalBytes - transfer.receivedBytes);
    if (remainingMs < ABORT_GAIN_MS) return false;

    const gaps = needs.filter(({ want }) => want.kind !== 'upgrade');
    const own = gaps.find((need) => serves(transfer, need));
    const before = own ? gaps.slice(0, gaps.indexOf(own)) : gaps;
    // The reserve runs low every few seconds, and can wait for the end of a fetch.
    const isInTheWay = own?.want.kind !== 'urgent' && before.some(({ want }) => want.kind !== 'reserve');
    if (isInTheWay) return true;
    return own ? this.#isLate(transfer, remainingMs, own) : transfer.rendition.kbps > target.kbps;
  }

  /** @param {Song} song */
  #encodingWaitMs(song) {
    if (!this.decodesOpus) return 0;

    // PCM of a low sample rate needs less.
    const neededKbps = Math.min(PCM_LINK_KBPS_MIN, this.#target(song).bytesPerSec / 125);
    const { link } = this;
    const isSlow = Math.max(link.steadyKbps, link.bodyKbps) < neededKbps;
    if (link.isMeasured && !link.isStale && isSlow) return ENCODING_WAIT_MS.slowLink;
    return this.quality === 'saver' ? ENCODING_WAIT_MS.saver : 0;
  }

  /**
   * The quality for the long run. An idle link is tried again, with a segment that is not needed.
   * @param {Song} song
   */
  #target(song) {
    return this.#choose(song, this.link.isStale ? Infinity : this.link.steadyKbps);
  }

  /**
   * @param {Song} song
   * @param {number} linkKbps
   */
  #choose(song, linkKbps, kbpsMax = Infinity) {
    return choose(song, this.decodesOpus, linkKbps, Math.min(kbpsMax, QUALITY_KBPS_MAX[this.quality]));
  }

  /**
   * Where, and at which quality, to fetch sound that is missing altogether.
   * @param {Want} want
   * @param {SongBuffer} buffer
   * @param {number} gapNs
   */
  #fill(want, buffer, gapNs) {
    if (gapNs >= want.toNs) return null;

    const choice = this.#quickChoice(want, buffer.kbpsAt(gapNs - OVERLAP_NS));
    // A segment that ends before it arrives is of no use.
    const bytes = buffer.find(choice)?.lastSegmentBytes || segmentBytes(choice);
    const fetchMs = this.link.isMeasured ? Math.min(this.#msFor(bytes), SEGMENT_SECS * 1e3) : 0;
    return { choice, ns: Math.max(this.#positionNs(want, fetchMs) - BEFORE_NS, gapNs - OVERLAP_NS) };
  }

  /**
   * @param {Want} want
   * @param {number | undefined} lastKbps The bitrate of the sound before the gap.
   */
  #quickChoice({ song, kind }, lastKbps) {
    const linkKbps = kind === 'start' ? 0 : QUICK_SHARE * this.link.kbps;
    if (kind !== 'urgent' || lastKbps === undefined) return this.#choose(song, linkKbps);

    // Any other quality costs a second segment, for the overlap.
    const same = this.#choose(song, linkKbps, lastKbps);
    return same.kbps === lastKbps ? same : this.#choose(song, linkKbps / 2, lastKbps);
  }

  /**
   * Where to continue at the long-term quality. Lower qualities stay as a fallback.
   * @param {Want} want
   * @param {SongBuffer} buffer
   * @param {number} gapNs
   */
  #upgrade(want, buffer, gapNs) {
    const choice = this.#target(want.song);
    let fromNs = want.fromNs - BEFORE_NS;
    if (!want.isHead) {
      const fetchNs = (8e6 * segmentBytes(choice)) / this.link.steadyKbps;
      const soonestNs = want.fromNs + fetchNs;
      const continues = buffer.heldUntil(soonestNs, choice.kbps) > soonestNs;
      // The segment that has this position begins up to its whole length earlier.
      const safeNs = want.fromNs + UPGRADE_LEAD_NS + 2 * fetchNs + SEGMENT_SECS * 1e9;
      fromNs = Math.max(fromNs, Math.min(continues ? soonestNs : safeNs, gapNs - OVERLAP_NS));
    }

    const heldNs = buffer.heldUntil(fromNs, choice.kbps);
    return heldNs < want.toNs ? { choice, ns: Math.max(fromNs, heldNs - OVERLAP_NS) } : null;
  }

  /**
   * Whether the sound would run out before a transfer ends, and the need's quality comes sooner.
   * @param {Transfer} transfer
   * @param {number} remainingMs
   * @param {Need} need
   */
  #isLate({ rendition, index, totalBytes }, remainingMs, { want, choice, gapNs, segment }) {
    if (choice.kbps >= rendition.kbps) return false;

    const isOnlyOverlap = rendition.startOf(index + 1) <= gapNs;
    const arrivalMs = remainingMs + (isOnlyOverlap ? this.#msFor(totalBytes) : 0);
    const dueMs = (gapNs - this.#positionNs(want)) / 1e6;

    const segments = gapNs > want.fromNs ? 2 : 1;
    const manifestBytes = segment ? 0 : rendition.manifest.segments.length * MANIFEST_BYTES_PER_SEGMENT;
    const replacementMs = this.#msFor(segments * segmentBytes(choice) + manifestBytes) + this.link.roundTripMs;
    return arrivalMs > dueMs - MARGIN_MS && arrivalMs > replacementMs + ABORT_GAIN_MS;
  }

  /**
   * The song's position in `inMs` milliseconds. Wants are renewed only once a second.
   * @param {Want} want
   */
  #positionNs({ fromNs, inNs }, inMs = 0) {
    const elapsedNs = 1e6 * (performance.now() - this.#followedMs + inMs);
    return fromNs + Math.max(0, elapsedNs - inNs);
  }

  /** @param {number} bytes */
  #msFor(bytes) {
    return (8 * bytes) / this.link.kbps;
  }
}

/** @param {Choice} choice */
export const segmentBytes = (choice) => SEGMENT_SECS * choice.bytesPerSec;

/**
 * @param {Song} song
 * @param {Choice} choice
 */
export const renditionPath = (song, choice) => `/audio/${song.track}/${choice.quality}`;

/**
 * @param {Song} song
 * @param {Choice} choice
 */
export const manifestPath = (song, choice) => `${renditionPath(song, choice)}/manifest.json`;

/**
 * Whether a transfer brings the sound that a need lacks, at whatever quality.
 * @param {Transfer} transfer
 * @param {Need} need
 */
export function serves(transfer, { want, gapNs, path }) {
  return transfer.path === path || overlaps(transfer, want.song, gapNs - OVERLAP_NS, gapNs + OVERLAP_NS);
}

/**
 * @param {Transfer} transfer
 * @param {Song} song
 * @param {number} fromNs
 * @param {number} toNs
 */
function overlaps(transfer, song, fromNs, toNs) {
  const { rendition, index } = transfer;
  return transfer.track === song.track && rendition.startOf(index + 1) > fromNs && rendition.startOf(index) < toNs;
}
