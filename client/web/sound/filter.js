// From clock probes to an estimate of shared time: a Kalman filter of offset and drift. Pure.
//
// It is the filter of `jam join` without its envelopes. proto/src/sync/filter.rs gives the reason for each constant, and a
// test holds the two to the same results.

const NOISE_FLOOR_NS = 4_000;
const EXCESS_SHARE = 0.5;
const SPREAD_SHARE = 0.25;
const WARM_PROBES = 64;
const DRIFT_PRIOR_NS_PER_S = 70_000;
const DRIFT_WALK_NS_PER_S = 10;
const OUTLIER_SIGMAS = 3;
const WILD_MAX = 5;
const RTT_WINDOW = 512;

/**
 * One exchange. `sentNs` and `backNs` are by the page's clock, the others by the node's shared time.
 * @typedef {{sentNs: number, receivedNs: number, repliedNs: number, backNs: number}} Probe
 */
/**
 * From the page's clock to shared time. A drift of 1e-6 means that shared time runs 1 ppm faster.
 * @typedef {{localNs: number, sharedNs: number, drift: number}} TimeMap
 */
/** @typedef {{offset: number, cross: number, drift: number}} Covariance */
/** @typedef {{map: TimeMap, covariance: Covariance, skew: {offset: number, drift: number}, wild: number}} State */

/** @param {TimeMap} map @param {number} localNs */
export const sharedAt = (map, localNs) => map.sharedNs + (localNs - map.localNs) * (1 + map.drift);

/** The time on the way, there and back. @param {Probe} probe */
export const roundTrip = (probe) => Math.max(0, probe.backNs - probe.sentNs - (probe.repliedNs - probe.receivedNs));

/** The middle of an exchange by both clocks. @param {Probe} probe @returns {TimeMap} */
export const middle = (probe) => ({
  localNs: (probe.sentNs + probe.backNs) / 2,
  sharedNs: (probe.receivedNs + probe.repliedNs) / 2,
  drift: 0,
});

/** Queueing only adds to a round trip, so the fastest exchange was disturbed least. @param {Probe[]} burst */
export const fastest = (burst) => burst.reduce((best, probe) => (roundTrip(probe) < roundTrip(best) ? probe : best));

export class ClockFilter {
  /** @type {State | null} */
  #state = null;
  /** @type {number[]} */
  #roundTrips = [];
  #leastNs = 0;

  /** @param {Probe[]} burst At least one probe. */
  observe(burst) {
    const best = fastest(burst);
    this.#roundTrips = [...this.#roundTrips, ...burst.map(roundTrip)].slice(-RTT_WINDOW);
    this.#leastNs = Math.min(...this.#roundTrips);
    const state = this.#state;
    this.#state = state && state.wild < WILD_MAX ? update(state, best, this.#sigma(roundTrip(best))) : start(best);
  }

  /**
   * `boundNs` is what noise explains and what an unequal path could hide. Null before the first burst.
   * @param {number} localNs
   */
  estimate(localNs) {
    if (!this.#state) return null;
    const { map, covariance, skew } = this.#state;
    const secs = Math.max(0, localNs - map.localNs) * 1e-9;
    const roundTripNs = this.#leastNs;
    const hiddenNs = Math.max(Math.abs(skew.offset + secs * skew.drift), roundTripNs / 2);
    return {
      map: { localNs, sharedNs: sharedAt(map, localNs), drift: map.drift },
      boundNs: 3 * Math.sqrt(aged(covariance, secs).offset) + hiddenNs,
      roundTripNs,
    };
  }

  /** One standard deviation of the offset from an exchange that took so long. @param {number} roundTripNs */
  #sigma(roundTripNs) {
    const sorted = [...this.#roundTrips].sort((a, b) => a - b);
    const [least, tenth] = [sorted[0], sorted[Math.floor(sorted.length / 10)]];
    const cold = 1 - Math.min(1, sorted.length / WARM_PROBES);
    return NOISE_FLOOR_NS + EXCESS_SHARE * (roundTripNs - least) + SPREAD_SHARE * (tenth - least) + (cold * roundTripNs) / 4;
  }
}

/** @param {Probe} probe @returns {State} */
function start(probe) {
  return {
    map: middle(probe),
    covariance: { offset: (NOISE_FLOOR_NS + roundTrip(probe) / 4) ** 2, cross: 0, drift: DRIFT_PRIOR_NS_PER_S ** 2 },
    skew: { offset: roundTrip(probe) / 2, drift: 0 },
    wild: 0,
  };
}

/** @param {State} state @param {Probe} probe @param {number} sigmaNs @returns {State} */
function update({ map, covariance, skew, wild }, probe, sigmaNs) {
  const { localNs, sharedNs } = middle(probe);
  const secs = Math.max(0, localNs - map.localNs) * 1e-9;
  const predicted = aged(covariance, secs);
  const innovationNs = sharedNs - sharedAt(map, localNs);
  // An outlier counts as if it had been as noisy as it is far out.
  const [usual, farOut] = [predicted.offset + sigmaNs ** 2, (innovationNs / OUTLIER_SIGMAS) ** 2];
  const total = Math.max(usual, farOut);
  const [gainOffset, gainDrift] = [predicted.offset / total, predicted.cross / total];
  const skewNs = skew.offset + secs * skew.drift;
  const surplusNs = roundTrip(probe) / 2 - skewNs;
  return {
    map: {
      localNs,
      sharedNs: sharedAt(map, localNs) + gainOffset * innovationNs,
      drift: map.drift + gainDrift * innovationNs * 1e-9,
    },
    covariance: {
      offset: (1 - gainOffset) * predicted.offset,
      cross: (1 - gainOffset) * predicted.cross,
      drift: predicted.drift - gainDrift * predicted.cross,
    },
    skew: { offset: skewNs + gainOffset * surplusNs, drift: skew.drift + gainDrift * surplusNs },
    wild: farOut > usual ? wild + 1 : 0,
  };
}

/** After `secs` without a measurement. @param {Covariance} known @param {number} secs @returns {Covariance} */
function aged({ offset, cross, drift }, secs) {
  const walk = DRIFT_WALK_NS_PER_S ** 2;
  return {
    offset: offset + 2 * secs * cross + secs ** 2 * drift + (walk * secs ** 3) / 3,
    cross: cross + secs * drift + (walk * secs ** 2) / 2,
    drift: drift + walk * secs,
  };
}
