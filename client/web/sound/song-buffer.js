// The buffered segments of one song at all its qualities, and the choice of the quality that plays.

/** @import {Choice, Want} from './plan.js' */
/** @import {Rendition} from './rendition.js' */

/**
 * One quality must hold all of an output buffer, so two qualities overlap by more than a short one.
 * A long one shrinks while it waits.
 */
export const OVERLAP_NS = 400e6;
/** This much of the sound that has been played stays buffered, for a seek back. */
const BEHIND_NS = 60e9;
/** A better quality takes over only if it will last this long, so that the sound does not flap. */
const UPGRADE_RUN_NS = 20e9;

export class SongBuffer {
  /**
   * The best comes first.
   * @type {Rendition[]}
   */
  #renditions = [];
  /**
   * The rendition that was read last.
   * @type {Rendition | undefined}
   */
  playing;

  /**
   * Those whose manifest has to be fetched again. They play on meanwhile.
   * @type {Set<Rendition>}
   */
  #outdated = new Set();

  /** Marks all manifests as outdated. */
  outdate() {
    this.#outdated = new Set(this.#renditions);
  }

  /**
   * The song may go on past the end of an outdated rendition, if that is of a provisional track.
   * @param {Rendition} rendition
   */
  #validUntil(rendition) {
    const { frames, sample_rate: rate } = rendition.manifest;
    return this.#outdated.has(rendition) ? (frames * 1e9) / rate : Infinity;
  }

  /**
   * It takes the place of an outdated rendition of its quality, and keeps the segments that both have.
   * @param {Rendition} rendition
   */
  add(rendition) {
    for (const earlier of this.#outdated) {
      if (earlier.kbps !== rendition.kbps) continue;
      for (const [index, bytes] of earlier.held) {
        const isSame = earlier.manifest.segments[index].hash === rendition.manifest.segments[index]?.hash;
        if (isSame) rendition.held.set(index, bytes);
      }
      this.#outdated.delete(earlier);
      this.#renditions.splice(this.#renditions.indexOf(earlier), 1);
    }

    const better = this.#renditions.filter(({ kbps }) => kbps > rendition.kbps);
    this.#renditions.splice(better.length, 0, rendition);
  }

  /**
   * Undefined until the rendition's manifest has arrived.
   * @param {Choice} choice
   */
  find({ quality, isPcm }) {
    const current = this.#renditions.filter((rendition) => !this.#outdated.has(rendition));
    return current.find((rendition) => rendition.path.endsWith(`/${quality}`) && rendition.isPcm === isPcm);
  }

  /**
   * The position up to which the song is buffered without a gap.
   * @param {number} ns
   * @param {number} kbpsMin Lower qualities do not count.
   */
  heldUntil(ns, kbpsMin = 0) {
    const renditions = this.#renditions.filter(({ kbps }) => kbps >= kbpsMin);
    for (let fromNs = ns; ;) {
      const ends = renditions.map((rendition) => Math.min(rendition.heldUntil(fromNs), this.#validUntil(rendition)));
      const untilNs = Math.max(fromNs, ...ends);
      if (untilNs === Infinity || untilNs - OVERLAP_NS <= fromNs) return untilNs;
      fromNs = untilNs - OVERLAP_NS;
    }
  }

  /**
   * The rendition that should play a stretch.
   * @param {number} fromNs
   * @param {number} toNs
   */
  pick(fromNs, toNs) {
    const valid = this.#renditions.filter((rendition) => fromNs < this.#validUntil(rendition));
    const holders = valid.filter((rendition) => rendition.holds(fromNs, toNs));
    const lasts = (/** @type {Rendition} */ rendition) => rendition.heldUntil(fromNs) - fromNs >= UPGRADE_RUN_NS;
    return holders.find((rendition) => rendition === this.playing || lasts(rendition)) ?? holders.at(0);
  }

  /**
   * The best quality that is buffered at a position, if there is one.
   * @param {number} ns
   */
  kbpsAt(ns) {
    return this.#renditions.find((rendition) => rendition.heldUntil(ns) > Math.max(0, ns))?.kbps;
  }

  /**
   * Drops the segments that are far from every want, except for the song's first segment.
   * @param {Want[]} wants
   */
  dropUnwanted(wants) {
    for (const rendition of this.#renditions) {
      for (const index of rendition.held.keys()) {
        const startNs = rendition.startOf(index);
        const endNs = rendition.startOf(index + 1);
        const isKept = wants.some((want) => endNs > want.fromNs - BEHIND_NS && startNs < want.toNs + BEHIND_NS);
        if (!isKept && index > 0) rendition.held.delete(index);
      }
    }
  }
}
