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

/** By the song's kind and rate, and the output's rate. @type {Map<string, {half: number, table: Float32Array}>} */
const filters = new Map();

/**
 * @param {Samples} samples Stereo.
 * @param {object} wanted
 * @param {number} wanted.rate The output's nominal rate.
 * @param {number} wanted.positionNs Of the first output frame, in the song.
 * @param {number} wanted.stepNs From one output frame to the next, in the song.
 * @param {number} wanted.frames
 * @param {number} wanted.gain
 */
export function resample({ sampleRate, first, channels: [left, right], isOpus = false }, { rate, positionNs, stepNs, frames, gain }) {
  const { half, table } = filterFor(sampleRate, rate, isOpus);
  const [taps, outLeft, outRight] = [2 * half, new Float32Array(frames), new Float32Array(frames)];
  const [start, step] = [(positionNs * sampleRate) / 1e9 - first, (stepNs * sampleRate) / 1e9];
  for (let frame = 0; frame < frames; frame += 1) {
    const position = start + frame * step;
    const whole = Math.floor(position);
    const phase = (position - whole) * PHASES;
    const between = phase - Math.floor(phase);
    const row = Math.floor(phase) * taps;
    const from = whole - half + 1;
    let sumLeft = 0;
    let sumRight = 0;
    for (let tap = 0; tap < taps; tap += 1) {
      const below = table[row + tap];
      const weight = below + between * (table[row + taps + tap] - below);
      sumLeft += weight * left[from + tap];
      sumRight += weight * right[from + tap];
    }
    outLeft[frame] = gain * sumLeft;
    outRight[frame] = gain * sumRight;
  }
  return [outLeft, outRight];
}

/** @param {number} songRate @param {number} outputRate @param {boolean} isOpus */
function filterFor(songRate, outputRate, isOpus) {
  const [key, bandwidth] = [`${isOpus} ${songRate} ${outputRate}`, Math.min(1, outputRate / songRate)];
  const general = { halfTaps: Math.ceil(HALF_TAPS / bandwidth), cutoff: bandwidth * CUTOFF };
  const filter = filters.get(key) ?? design(isOpus && outputRate >= 2 * OPUS.topHz ? OPUS : general);
  filters.set(key, filter);
  return filter;
}

/**
 * A row of taps for each phase, and one more to interpolate towards. Blackman's window.
 * @param {{halfTaps: number, cutoff: number}} shape The cutoff is a share of the song's Nyquist frequency.
 */
function design({ halfTaps: half, cutoff }) {
  const table = new Float32Array((PHASES + 1) * 2 * half);
  for (let phase = 0; phase <= PHASES; phase += 1) {
    const row = Array.from({ length: 2 * half }, (_, tap) => {
      const distance = tap - half + 1 - phase / PHASES;
      const [angle, turn] = [Math.PI * distance * cutoff, (Math.PI * distance) / half];
      return (angle === 0 ? 1 : Math.sin(angle) / angle) * (0.42 + 0.5 * Math.cos(turn) + 0.08 * Math.cos(2 * turn));
    });
    const sum = row.reduce((sum, weight) => sum + weight);
    table.set(row.map((weight) => weight / sum), phase * 2 * half);
  }
  return { half, table };
}
