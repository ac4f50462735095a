// Shared time on this page. It bends towards each new estimate, and runs on by itself while no node answers. Pure.

import { ClockFilter, fastest, middle, roundTrip, sharedAt } from './filter.js';

/** An error is let in over about a second, and at 200 ppm at most: a third of a cent of pitch. */
const FADE_NS = 1e9;
const SLEW_MAX = 200e-6;
/** Within an epoch, the time of two leaders differs by no more. A larger step means that this device has slept. */
const BREAK_NS = 10e6;
/** The first estimates are poor, so until so many bursts have come an audible error is put right at once. */
const SETTLED_BURSTS = 16;
const AUDIBLE_NS = 1e6;

export class Clock {
  #filter = new ClockFilter();
  /** What sound is played by. @type {import('./filter.js').TimeMap | null} */
  map = null;
  /** The map's drift without the correction that it is letting in. */
  drift = 0;
  /** How often the map has stepped. */
  steps = 0;
  /** Bursts since the filter began. */
  bursts = 0;
  /** The shortest round trip of late. */
  roundTripNs = 0;
  #epoch = 0;
  #nodeBoundNs = 0;

  /** @param {number} resolutionNs The step of the page's own clock. */
  constructor(resolutionNs) {
    this.resolutionNs = resolutionNs;
  }

  /** The clock epoch of `map`. */
  get epoch() {
    return this.#epoch;
  }

  /**
   * Takes a burst of probes, unless the node knows the time less well than this page does.
   * @param {import('./filter.js').Probe[]} burst
   * @param {number} epoch The node's clock epoch.
   * @param {number} nodeBoundNs How far the node may be from the leader.
   */
  observe(burst, epoch, nodeBoundNs) {
    const best = fastest(burst);
    const { localNs, sharedNs } = middle(best);
    const known = this.#filter.estimate(localNs);
    if (known) {
      if (epoch < this.#epoch) return;
      const boundsNs = known.boundNs + this.#nodeBoundNs;
      const offNs = Math.abs(sharedNs - known.map.sharedNs);
      if (epoch > this.#epoch || offNs > BREAK_NS + boundsNs + nodeBoundNs + roundTrip(best) / 2) {
        this.forget();
      } else if (nodeBoundNs > boundsNs) {
        return;
      }
    }
    this.#filter.observe(burst);
    [this.#epoch, this.#nodeBoundNs] = [epoch, nodeBoundNs];
    this.bursts += 1;
  }

  /** Nothing that was measured holds any more. */
  forget() {
    [this.#filter, this.map, this.bursts] = [new ClockFilter(), null, 0];
  }

  /**
   * Moves the map towards the estimate. Call it several times a second.
   * @param {number} localNs
   * @param {boolean} sounds While nothing sounds, the map may step.
   */
  steer(localNs, sounds) {
    const estimate = this.#filter.estimate(localNs);
    if (!estimate) return;
    [this.roundTripNs, this.drift] = [estimate.roundTripNs, estimate.map.drift];
    const sharedNs = this.map ? sharedAt(this.map, localNs) : NaN;
    const leftNs = estimate.map.sharedNs - sharedNs;
    const isEarly = this.bursts < SETTLED_BURSTS && Math.abs(leftNs) > AUDIBLE_NS;
    if (!this.map || isEarly) this.steps += 1;
    if (!this.map || isEarly || !sounds) {
      this.map = estimate.map;
    } else {
      const slew = Math.max(-SLEW_MAX, Math.min(SLEW_MAX, leftNs / FADE_NS));
      this.map = { localNs, sharedNs, drift: estimate.map.drift + slew };
    }
  }

  /**
   * How far the map may be from the leader's time: the filter's bound, what was not let in yet, the node's own bound, and
   * the step of the page's clock. Null while the time is not known.
   * @param {number} localNs
   */
  boundNs(localNs) {
    const estimate = this.#filter.estimate(localNs);
    if (!estimate || !this.map) return null;
    const leftNs = Math.abs(estimate.map.sharedNs - sharedAt(this.map, localNs));
    return estimate.boundNs + leftNs + this.#nodeBoundNs + this.resolutionNs;
  }
}
