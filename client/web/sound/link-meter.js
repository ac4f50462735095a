// Measures the link while the bytes of segments arrive.

/** Long enough to average over bursts of packets, and short enough to save a late fetch. */
const WINDOW_MS = 400;
/** A window with less than three packets says nothing about a rate. */
const WINDOW_BYTES_MIN = 4_000;
/** A smaller answer measures the round trip, and not the link. */
const ANSWER_BYTES_MIN = 14_000;
/** TLS hands over up to 16 KiB at once, however slowly they have arrived. */
const TWO_RECORDS_BYTES = 32_768;
/** Each rate covers the newest samples up to this time or size, whichever comes first. */
const RECENT = { ms: WINDOW_MS, bytes: 50_000 };
const SUSTAINED = { ms: 8_000, bytes: 500_000 };
const SAMPLES_MAX = 100;
/** The steady rate stays put until it is this many times the sustained one. */
const HYSTERESIS = 1.25;
/** After this long without a sample, the link may be a different one. */
const STALE_MS = 30_000;

/** @typedef {{ms: number, bytes: number}} Sample */

export class LinkMeter {
  /** The lower of the recent and the sustained rate. It sets the quality of segments that have to arrive soon. */
  kbps = Infinity;
  /** The sustained rate, without its small dips. It decides the quality in the long run. */
  steadyKbps = Infinity;
  /** The rate of a recent answer from its first bytes on. Unlike the other rates, it leaves out a busy node's delay. */
  bodyKbps = 0;
  roundTripMs = 0;
  /**
   * The newest comes first.
   * @type {Sample[]}
   */
  #samples = [];
  #sampledMs = 0;
  #windowStartMs = 0;
  #windowBytes = 0;

  get isMeasured() {
    return this.#samples.length > 0;
  }

  get isStale() {
    return this.isMeasured && performance.now() - this.#sampledMs > STALE_MS;
  }

  /**
   * The first guess counts until the link is measured.
   * @param {number} kbps
   */
  guess(kbps) {
    if (this.kbps !== Infinity) return;
    this.kbps = kbps;
    this.steadyKbps = kbps;
  }

  /** Call it with each request, so that neither idle time nor the wait for a dead node counts. */
  startWindow() {
    this.#windowStartMs = performance.now();
    this.#windowBytes = 0;
  }

  /**
   * Returns whether the rates were updated.
   * @param {number} bytes How many bytes have just arrived.
   */
  add(bytes) {
    this.#windowBytes += bytes;
    const sample = this.#window();
    const isComplete = sample.ms >= WINDOW_MS + this.roundTripMs && sample.bytes >= WINDOW_BYTES_MIN;
    if (isComplete) this.#record(sample);
    return isComplete;
  }

  /** @param {Sample} body What has arrived of one answer, and the time since its first bytes. */
  timeBody({ ms, bytes }) {
    if (ms >= WINDOW_MS || bytes >= TWO_RECORDS_BYTES) this.bodyKbps = kbpsOf({ ms: Math.max(1, ms), bytes });
  }

  /**
   * Call it when an answer is complete. A small one can only show that the link is faster.
   * @param {number} answerBytes
   */
  finish(answerBytes) {
    const sample = this.#window();
    const isSignificant = answerBytes >= ANSWER_BYTES_MIN || kbpsOf(sample) > this.kbps;
    if (sample.bytes > 0 && isSignificant) this.#record(sample);
  }

  #window() {
    return { ms: Math.max(1, performance.now() - this.#windowStartMs), bytes: this.#windowBytes };
  }

  /** @param {Sample} sample */
  #record(sample) {
    const earlier = this.isStale ? [] : this.#samples;
    this.#samples = [sample, ...earlier].slice(0, SAMPLES_MAX);
    this.#sampledMs = performance.now();
    this.startWindow();

    const sustainedKbps = this.#rateOver(SUSTAINED);
    const keptKbps = earlier.length > 0 ? Math.min(this.steadyKbps, HYSTERESIS * sustainedKbps) : 0;
    this.steadyKbps = Math.max(sustainedKbps, keptKbps);
    this.kbps = Math.min(sustainedKbps, this.#rateOver(RECENT));
  }

  /** @param {Sample} limit */
  #rateOver(limit) {
    const sum = { ms: 0, bytes: 0 };
    for (const { ms, bytes } of this.#samples) {
      const share = Math.min(1, (limit.ms - sum.ms) / ms);
      sum.ms += share * ms;
      sum.bytes += share * bytes;
      if (share < 1 || sum.bytes >= limit.bytes) break;
    }
    return kbpsOf(sum);
  }
}

/** @param {Sample} sample */
const kbpsOf = ({ ms, bytes }) => (8 * bytes) / ms;
