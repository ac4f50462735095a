// One song at one quality: which of its segments are here, and their samples.

import { Decoding } from './opus.js';
import { MARGIN_NS } from './resampler.js';
import { Scratch } from './scratch.js';

/** @import {Manifest} from '../api.js' */

/** Segments of Opus that stay decoded: the one that sounds and the next, for both voices if a song fades into itself. */
const DECODED_MAX = 4;
/** A decoding begins 20 ms before what is asked for, since a cross-fade asks for a little more. */
const EARLIER_FRAMES = 960;

/** Of all renditions. */
const lastRead = new Scratch();

export class Rendition {
  /** By the segment's index. @type {Map<number, ArrayBuffer>} */
  held = new Map();
  /** The segments of PCM that are on their way from a node. They are so large that their start plays meanwhile. @type {Map<number, {bytes: Uint8Array, length: number}>} */
  arriving = new Map();
  /** Those of the manifest, which may name a CDN. */
  headers = new Headers();
  /** Of the one that was asked for last, or 0. Opus may be far above its nominal bitrate. */
  lastSegmentBytes = 0;
  /** The one that was read last is last. @type {Map<number, Decoding>} */
  #decoded = new Map();
  #tell;

  /**
   * @param {string} path `/audio/TRACK/QUALITY`
   * @param {Manifest} manifest
   * @param {boolean} isPcm The node decodes its segments, to 16-bit stereo.
   * @param {(succeeds: boolean) => void} tell Called when more is decoded, or the decoder fails.
   */
  constructor(path, manifest, isPcm, tell) {
    this.path = path;
    this.manifest = manifest;
    this.isPcm = isPcm;
    /** As in a `Choice`. */
    this.kbps = isPcm ? Infinity : Number(path.split('/').at(-1));
    this.#tell = tell;
  }

  /** @param {number} index */
  pathOf(index) {
    return `${this.path}/${index}/${this.manifest.segments[index].hash}${this.isPcm ? '/pcm' : ''}`;
  }

  /** @param {number} index @param {Uint8Array} chunk @param {number} length Of all that has arrived, with this chunk. */
  addChunk(index, chunk, length) {
    const bytes = this.arriving.get(index)?.bytes ?? new Uint8Array(4 * this.manifest.segments[index].frames);
    if (length > bytes.length) return;
    bytes.set(chunk, length - chunk.length);
    this.arriving.set(index, { bytes, length });
  }

  /** The first segment from a position on that is not here. @param {number} ns */
  firstMissing(ns) {
    let index = this.#indexAt(Math.floor((ns * this.manifest.sample_rate) / 1e9));
    while (this.held.has(index)) index += 1;
    return index;
  }

  /** Where a segment begins. Infinity behind the last one. @param {number} index */
  startOf(index) {
    return ((this.manifest.segments[index]?.first_frame ?? Infinity) * 1e9) / this.manifest.sample_rate;
  }

  /** The position up to which all is here. @param {number} ns */
  heldUntil(ns) {
    return this.startOf(this.firstMissing(ns));
  }

  /** Whether `read` has all that it needs. @param {number} fromNs @param {number} toNs */
  holds(fromNs, toNs) {
    const { first, end } = this.#around(fromNs, toNs);
    return this.#indices(first, end).every((index) => {
      const { first_frame: firstFrame, frames } = this.manifest.segments[index];
      return this.held.has(index) || (this.arriving.get(index)?.length ?? 0) >= 4 * Math.min(end - firstFrame, frames);
    });
  }

  /** The samples last until the next read. Null while they are being decoded. @param {number} fromNs @param {number} toNs */
  read(fromNs, toNs) {
    const { first, end } = this.#around(fromNs, toNs);
    const channels = lastRead.take(end - first).map((channel) => channel.fill(0));
    const copied = this.#indices(first, end).map((index) => {
      const segment = this.manifest.segments[index];
      const [from, to] = [Math.max(first, segment.first_frame), Math.min(end, segment.first_frame + segment.frames)];
      const into = channels.map((channel) => channel.subarray(from - first, to - first));
      return this.isPcm ? this.#copyPcm(index, from, into) : this.#copyOpus(index, from, into);
    });
    const version = `${this.path} ${this.isPcm}`;
    return copied.every(Boolean) ? { sampleRate: this.manifest.sample_rate, first, channels, isOpus: !this.isPcm, version } : null;
  }

  /** @param {number} index @param {number} from @param {Float32Array[]} into */
  #copyPcm(index, from, [left, right]) {
    const skipped = from - this.manifest.segments[index].first_frame;
    const samples = new Int16Array(this.#bytes(index), 4 * skipped);
    for (let frame = 0; frame < left.length; frame += 1) {
      left[frame] = samples[2 * frame] / 32_768;
      right[frame] = samples[2 * frame + 1] / 32_768;
    }
    return true;
  }

  /** @param {number} index @param {number} from @param {Float32Array[]} into */
  #copyOpus(index, from, into) {
    let decoding = this.#decoded.get(index);
    if (!decoding || decoding.from > from) {
      const segment = this.manifest.segments[index];
      const begin = Math.max(segment.first_frame, from - EARLIER_FRAMES);
      const dropped = decoding ?? [...this.#decoded.values()].at(-DECODED_MAX);
      decoding = new Decoding(new Uint8Array(this.#bytes(index)), segment, begin, this.#tell, dropped?.spare);
    }
    this.#decoded.delete(index);
    this.#decoded = new Map([...this.#decoded.set(index, decoding)].slice(-DECODED_MAX));
    if (decoding.until < from + into[0].length) return false;
    const { channels, first } = decoding;
    into.forEach((channel, n) => channel.set(channels[n].subarray(from - first, from - first + channel.length)));
    return true;
  }

  /** @param {number} index */
  #bytes(index) {
    return /** @type {ArrayBuffer} */ (this.held.get(index) ?? this.arriving.get(index)?.bytes.buffer);
  }

  /** The frames that the resampler needs. @param {number} fromNs @param {number} toNs */
  #around(fromNs, toNs) {
    const perNs = this.manifest.sample_rate / 1e9;
    return { first: Math.floor((fromNs - MARGIN_NS) * perNs), end: Math.ceil((toNs + MARGIN_NS) * perNs) };
  }

  /** The segments that have any of these frames. @param {number} first @param {number} end */
  #indices(first, end) {
    const [from, to] = [this.#indexAt(first), this.#indexAt(Math.min(end, this.manifest.frames) - 1)];
    return Array.from({ length: end > 0 ? Math.max(0, to - from + 1) : 0 }, (_, n) => from + n);
  }

  /** The segment of a frame; behind the song's end, the number of segments. @param {number} frame */
  #indexAt(frame) {
    const { segments } = this.manifest;
    let [low, high] = [0, segments.length];
    while (low < high) {
      const half = (low + high) >> 1;
      if (segments[half].first_frame + segments[half].frames <= frame) low = half + 1;
      else high = half;
    }
    return low;
  }
}
