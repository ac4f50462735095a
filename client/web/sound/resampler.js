// A song's samples at any position between them: a windowed sinc, from a table. Pure.

/** Taps on each side where the output's rate is at least the song's. A lower output needs as many more as it is lower. */
const HALF_TAPS = 24;
const PHASES = 256;
/** Of the lower of both Nyquist frequencies. The filter falls off around it, and is flat to 18 kHz. */
const CUTOFF = 0.96;

/** Opus has 48 kHz, and no sound above 20 kHz (RFC 6716, 2). So its filter may take from there to 28 kHz to fall off, and is short. */
const OPUS = { topHz: 20_000, halfTaps: 16, cutoff: 1 };

/** Up to so far apart, two rates count as nearly the same: three frames further on, the phase is less than one row further. */
const SLIP_MAX = 1e-3;

/** What `resample` needs of a song before the first position and behind the last one, at rates from 8 kHz on. */
export const MARGIN_NS = 3.5e6;

/**
 * A stretch of a song. `first` is the song's frame at which it begins. Outside the song it is silent.
 * @typedef {{sampleRate: number, first: number, channels: Float32Array[], isOpus?: boolean}} Samples
 */

/** @typedef {{half: number, table: Float64Array}} Filter */
/** Where the first output frame lies in the samples, and how far the next one is. @typedef {{start: number, step: number, gain: number}} Walk */

/** By the song's kind and rate, and the output's rate. @type {Map<string, Filter>} */
const filters = new Map();

/**
 * @param {Samples} samples Stereo.
 * @param {object} wanted
 * @param {number} wanted.rate The output's nominal rate.
 * @param {number} wanted.positionNs Of the first output frame, in the song.
 * @param {number} wanted.stepNs From one output frame to the next, in the song.
 * @param {number} wanted.gain
 * @param {Float32Array[]} into Two channels, which are filled.
 */
export function resample({ sampleRate, first, channels, isOpus = false }, { rate, positionNs, stepNs, gain }, into) {
  const filter = filterFor(sampleRate, rate, isOpus);
  const walk = { start: (positionNs * sampleRate) / 1e9 - first, step: (stepNs * sampleRate) / 1e9, gain };
  const frames = into[0].length;
  const inFours = Math.abs(walk.step - 1) <= SLIP_MAX ? frames - (frames % 4) : 0;
  filterInFours(filter, channels, walk, into, inFours);
  filterSingly(filter, channels, walk, into, inFours);
}

/**
 * Fills the output from the frame `from` on.
 * @param {Filter} filter @param {Float32Array[]} channels @param {Walk} walk @param {Float32Array[]} into @param {number} from
 */
function filterSingly({ half, table }, [left, right], { start, step, gain }, [outLeft, outRight], from) {
  for (let frame = from; frame < outLeft.length; frame += 1) {
    const position = start + frame * step;
    const whole = Math.floor(position);
    const phase = (position - whole) * PHASES;
    const between = phase - Math.floor(phase);
    let cell = Math.floor(phase) * 4 * half;
    let sumLeft = 0;
    let sumRight = 0;
    // Four taps a round take a third less time.
    for (let at = whole - half + 1; at <= whole + half; at += 4, cell += 8) {
      const w0 = table[cell] + between * table[cell + 1];
      const w1 = table[cell + 2] + between * table[cell + 3];
      const w2 = table[cell + 4] + between * table[cell + 5];
      const w3 = table[cell + 6] + between * table[cell + 7];
      sumLeft += w0 * left[at] + w1 * left[at + 1] + (w2 * left[at + 2] + w3 * left[at + 3]);
      sumRight += w0 * right[at] + w1 * right[at + 1] + (w2 * right[at + 2] + w3 * right[at + 3]);
    }
    outLeft[frame] = gain * sumLeft;
    outRight[frame] = gain * sumRight;
  }
}

/**
 * Fills the output up to the frame `to`, where song and output have nearly the same rate. Then four frames in a row have the same row of
 * the table, and their samples are one apart. So each number is read once for all four.
 * @param {Filter} filter @param {Float32Array[]} channels @param {Walk} walk @param {Float32Array[]} into @param {number} to
 */
function filterInFours({ half, table }, [left, right], { start, step, gain }, [outLeft, outRight], to) {
  const slip = (step - 1) * PHASES;
  for (let frame = 0; frame < to; frame += 4) {
    const position = start + frame * step;
    const whole = Math.floor(position);
    const phase = (position - whole) * PHASES;
    const between = phase - Math.floor(phase);
    let cell = Math.floor(phase) * 4 * half;
    let at = whole - half + 1;
    let l0 = left[at], l1 = left[at + 1], l2 = left[at + 2];
    let r0 = right[at], r1 = right[at + 1], r2 = right[at + 2];
    let sumL0 = 0, sumL1 = 0, sumL2 = 0, sumL3 = 0;
    let sumR0 = 0, sumR1 = 0, sumR2 = 0, sumR3 = 0;
    for (; at <= whole + half; at += 1, cell += 2) {
      const l3 = left[at + 3], r3 = right[at + 3];
      const growth = slip * table[cell + 1];
      const w0 = table[cell] + between * table[cell + 1], w1 = w0 + growth, w2 = w1 + growth, w3 = w2 + growth;
      sumL0 += w0 * l0; sumL1 += w1 * l1; sumL2 += w2 * l2; sumL3 += w3 * l3;
      sumR0 += w0 * r0; sumR1 += w1 * r1; sumR2 += w2 * r2; sumR3 += w3 * r3;
      l0 = l1; l1 = l2; l2 = l3;
      r0 = r1; r1 = r2; r2 = r3;
    }
    outLeft[frame] = gain * sumL0; outLeft[frame + 1] = gain * sumL1; outLeft[frame + 2] = gain * sumL2; outLeft[frame + 3] = gain * sumL3;
    outRight[frame] = gain * sumR0; outRight[frame + 1] = gain * sumR1; outRight[frame + 2] = gain * sumR2; outRight[frame + 3] = gain * sumR3;
  }
}

/** @param {number} songRate @param {number} outputRate @param {boolean} isOpus */
function filterFor(songRate, outputRate, isOpus) {
  const [key, bandwidth] = [`${isOpus} ${songRate} ${outputRate}`, Math.min(1, outputRate / songRate)];
  const general = { halfTaps: 2 * Math.ceil(HALF_TAPS / bandwidth / 2), cutoff: bandwidth * CUTOFF };
  const filter = filters.get(key) ?? design(isOpus && outputRate >= 2 * OPUS.topHz ? OPUS : general);
  filters.set(key, filter);
  return filter;
}

/**
 * A row for each phase. It has two numbers for each tap: its weight, and by how much that grows towards the next phase.
 * @param {{halfTaps: number, cutoff: number}} shape `halfTaps` is even. The cutoff is a share of the song's Nyquist frequency.
 */
function design({ halfTaps: half, cutoff }) {
  const rows = Array.from({ length: PHASES + 1 }, (_, phase) => weights(half, cutoff, phase / PHASES));
  const table = new Float64Array(PHASES * 4 * half);
  let cell = 0;
  for (let phase = 0; phase < PHASES; phase += 1) {
    rows[phase].forEach((weight, tap) => {
      table[cell++] = weight;
      table[cell++] = rows[phase + 1][tap] - weight;
    });
  }
  return { half, table };
}

/** A sinc under Blackman's window, `offset` frames late. @param {number} half @param {number} cutoff @param {number} offset */
function weights(half, cutoff, offset) {
  const row = Array.from({ length: 2 * half }, (_, tap) => {
    const distance = tap - half + 1 - offset;
    const [angle, turn] = [Math.PI * distance * cutoff, (Math.PI * distance) / half];
    return (angle === 0 ? 1 : Math.sin(angle) / angle) * (0.42 + 0.5 * Math.cos(turn) + 0.08 * Math.cos(2 * turn));
  });
  const sum = row.reduce((sum, weight) => sum + weight);
  return row.map((weight) => weight / sum);
}
