// Compares an audio clock with the page's clock, because a browser may say that it plays while it does not. Pure.

/** A page that was itself stopped has seen nothing meanwhile, so a freeze takes at least this many readings. */
const FROZEN_READINGS = 3;
/** An audio clock moves a buffer at a time, which is about a hundredth of this. */
const WINDOW_MS = 2_000;
/** Underruns slow a clock down too, but not evenly. So a rate counts once this many windows in a row agree on it. */
const WINDOWS = 3;
const AGREEMENT = 0.02;

export class Watchdog {
  /** Whether the clock has advanced since the first reading. */
  hasMoved = false;
  /** @type {{clockSecs: number, pageMs: number} | null} */
  #last = null;
  /** The first reading of the current window. @type {{clockSecs: number, pageMs: number} | null} */
  #start = null;
  /** @type {number[]} */
  #rates = [];
  #movedMs = 0;
  #stillReadings = 0;

  /**
   * Returns whether the clock has advanced since the last reading.
   * @param {number} clockSecs
   * @param {number} pageMs
   */
  read(clockSecs, pageMs) {
    const last = this.#last;
    this.#last = { clockSecs, pageMs };
    if (last?.clockSecs === clockSecs) {
      this.#stillReadings += 1;
      return false;
    }

    this.#movedMs = pageMs;
    this.#stillReadings = 0;
    if (!last) return false;
    this.hasMoved = true;

    this.#start ??= this.#last;
    const elapsedMs = pageMs - this.#start.pageMs;
    if (elapsedMs >= WINDOW_MS) {
      this.#rates = [...this.#rates, ((clockSecs - this.#start.clockSecs) * 1e3) / elapsedMs].slice(-WINDOWS);
      this.#start = this.#last;
    }
    return true;
  }

  /**
   * Whether the clock has stood still for this long.
   * @param {number} ms
   */
  isFrozenFor(ms) {
    return this.#stillReadings >= FROZEN_READINGS && (this.#last?.pageMs ?? 0) - this.#movedMs >= ms;
  }

  /** Seconds of the audio clock per second of the page's clock. Null until that is steady. */
  get rate() {
    const rates = this.#rates;
    if (rates.length < WINDOWS) return null;
    const mean = rates.reduce((sum, rate) => sum + rate) / WINDOWS;
    return Math.max(...rates) - Math.min(...rates) <= AGREEMENT * mean ? mean : null;
  }
}
