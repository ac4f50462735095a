// A song's samples at any position between them: a windowed sinc, from a table. Pure.

/** Taps on each side where the output's rate is at least the song's. A lower output needs as many more as it is lower. */
const HALF_TAPS = 24;
const PHASES = 256;
/** Of the lower of both Nyquist frequencies. The filter falls off around it, and is flat to 18 kHz. */
const CUTOFF = 0.96;

/** Opus has 48 kHz, and no sound above 20 kHz (RFC 6716, 2). So its filter may take from there to 28 kHz to fall off, and is short. */
const OPUS = { topHz: 20_000, halfTaps: 16, cutoff: 1 };

/** What `resample` needs of a song before the first position and behind the last one, at rates from 8 kHz on. */
export const MARGIN_NS = 3.5e6;

/**
 * A stretch of a song. `first` is the song's frame at which it begins. Outside the song it is silent.
 * @typedef {{sampleRate: number, first: number, channels: Float32Array[], isOpus?: boolean}} Samples
 */

/** By the song's kind and rate, and the output's rate. @type {Map<string, {half: number, table: Float64Array}>} */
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
export function resample({ sampleRate, first, channels: [left, right], isOpus = false }, { rate, positionNs, stepNs, gain }, into) {
  const { half, table } = filterFor(sampleRate, rate, isOpus);
  const [taps, frames, outLeft, outRight] = [2 * half, into[0].length, into[0], into[1]];
  const [start, step] = [(positionNs * sampleRate) / 1e9 - first, (stepNs * sampleRate) / 1e9];
  for (let frame = 0; frame < frames; frame += 1) {
    const position = start + frame * step;
    const whole = Math.floor(position);
    const phase = (position - whole) * PHASES;
    const between = phase - Math.floor(phase);
    let cell = Math.floor(phase) * 2 * taps;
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
