// When the output's frames sound, by the page's clock: a line through the output's time stamps. Pure.
//
// An underrun, a phone call or another output moves all later frames at once. A fit would take minutes to follow, so a step
// of the stamps begins a new line.

/** About twenty seconds of stamps. */
const STAMPS_MAX = 400;
/** Crystals are within 100 ppm. Until the stamps say more than that, the rate stays near what was known. */
const RATE_SIGMA = 70e-6;
/** What good stamps scatter by. */
const FIRST_NOISE_NS = 20e3;
/** A stamp is off the line if it is farther from it than this, and than so many times the usual distance. */
const OFF_NS = 250e3;
const OFF_NOISES = 5;
/** Rounding alone can put a stamp a whole step of the page's clock from the line, so the limit is at least this many steps. */
const OFF_RESOLUTIONS = 1.5;
/** So many stamps in a row that are off the line, and agree with each other, are a step. */
const STEP_STAMPS = 3;
/** So many that are off the line without agreeing mean that the stamps scatter more than was thought. */
const SCATTERED_STAMPS = 8;

/** `offsetNs` is the page's clock minus the output's. @typedef {{outputNs: number, offsetNs: number}} Stamp */

export class StampLine {
  /** @type {Stamp[]} */
  #stamps = [];
  /** The latest ones, as long as they are off the line. @type {Stamp[]} */
  #doubted = [];
  /** @type {Stamp | null} */
  #centre = null;
  #knownDrift = 0;
  /** By how much the page's clock runs faster than the output's. */
  drift = 0;
  /** The mean distance of a stamp from the line. */
  noiseNs = FIRST_NOISE_NS;
  /** How often the stamps have stepped. */
  steps = 0;
  #resolutionNs;

  /** @param {number} resolutionNs The step of the page's clock: 1 ms in Safari and Firefox on plain HTTP. */
  constructor(resolutionNs = 0) {
    this.#resolutionNs = resolutionNs;
  }

  /**
   * @param {number} outputNs A place on the output's own clock.
   * @param {number} localNs When it sounded.
   */
  add(outputNs, localNs) {
    if (outputNs === (this.#doubted.at(-1) ?? this.#stamps.at(-1))?.outputNs) return;
    const stamp = { outputNs, offsetNs: localNs - outputNs };
    const distanceNs = Math.abs(localNs - (this.localAt(outputNs) ?? localNs));
    const limitNs = Math.max(OFF_NS, OFF_NOISES * this.noiseNs, OFF_RESOLUTIONS * this.#resolutionNs);
    if (distanceNs <= limitNs) {
      this.noiseNs += (distanceNs - this.noiseNs) / 32;
      this.#fit([...this.#stamps, stamp].slice(-STAMPS_MAX));
      return;
    }
    this.#doubted.push(stamp);
    const latest = this.#doubted.slice(-STEP_STAMPS);
    if (latest.length === STEP_STAMPS && spread(latest) <= limitNs) {
      this.#step(latest);
    } else if (this.#doubted.length === SCATTERED_STAMPS) {
      this.noiseNs *= 2;
      this.#step(this.#doubted);
    }
  }

  /** Whether the latest stamps may be a step. The next ones will tell. */
  get isInDoubt() {
    return this.#doubted.length > 0;
  }

  /** The output has stopped or started: only its rate is still known. */
  clear() {
    this.steps += this.#centre ? 1 : 0;
    [this.#stamps, this.#doubted, this.#centre, this.#knownDrift] = [[], [], null, this.drift];
  }

  /** The stamps were wrong, and so is all that was learnt from them. The parameters are what to assume instead. */
  forget(drift = 0, noiseNs = FIRST_NOISE_NS) {
    this.drift = drift;
    this.noiseNs = noiseNs;
    this.clear();
  }

  /** When a place on the output's clock sounds. Null before the first stamp. @param {number} outputNs */
  localAt(outputNs) {
    const centre = this.#centre;
    return centre && outputNs + centre.offsetNs + (outputNs - centre.outputNs) * this.drift;
  }

  /** @param {Stamp[]} stamps */
  #step(stamps) {
    this.#knownDrift = this.drift;
    this.steps += 1;
    this.#fit(stamps);
  }

  /** Least squares, with what was known of the rate as a prior. @param {Stamp[]} stamps */
  #fit(stamps) {
    const centre = { outputNs: 0, offsetNs: 0 };
    for (const { outputNs, offsetNs } of stamps) {
      centre.outputNs += outputNs / stamps.length;
      centre.offsetNs += offsetNs / stamps.length;
    }
    let squares = (Math.max(this.noiseNs, this.#resolutionNs / 2) / RATE_SIGMA) ** 2;
    let products = squares * this.#knownDrift;
    for (const { outputNs, offsetNs } of stamps) {
      squares += (outputNs - centre.outputNs) ** 2;
      products += (outputNs - centre.outputNs) * (offsetNs - centre.offsetNs);
    }
    [this.#stamps, this.#doubted, this.#centre] = [stamps, [], centre];
    this.drift = squares > 0 ? products / squares : this.#knownDrift;
  }
}

/** @param {Stamp[]} stamps */
function spread(stamps) {
  const offsets = stamps.map((stamp) => stamp.offsetNs);
  return Math.max(...offsets) - Math.min(...offsets);
}
