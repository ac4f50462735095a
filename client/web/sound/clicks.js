// The clicks of `jam calibrate`: one at every whole second of shared time, each fourth one higher. Pure.

import { MARGIN_NS } from './resampler.js';

const RATE = 48_000;
const CLICK_FRAMES = 240;

/** A song that began with shared time, and never ends. @type {import('../api.js').Span[]} */
export const CLICK_SPANS = [
  {
    from_ns: 0,
    until_ns: null,
    playing: true,
    position_ns: 0,
    song: { entry: 0, track: 'clicks', frames: Infinity, sample_rate: RATE, gain_mb: 0, renditions: [] },
  },
];

/** @type {import('./scheduler.js').Source} */
export const clicks = {
  read(_song, fromNs, toNs) {
    const first = Math.floor(((fromNs - MARGIN_NS) * RATE) / 1e9);
    const length = Math.ceil(((toNs + MARGIN_NS) * RATE) / 1e9) - first;
    const samples = Float32Array.from({ length }, (_, frame) => sampleAt(first + frame));
    return { sampleRate: RATE, first, channels: [samples, samples], version: 'clicks' };
  },
};

/** @param {number} frame */
function sampleAt(frame) {
  const within = frame % RATE;
  if (within >= CLICK_FRAMES) return 0;
  const hz = Math.floor(frame / RATE) % 4 === 0 ? 2250 : 1500;
  return 0.7 * (1 - within / CLICK_FRAMES) * Math.sin((2 * Math.PI * hz * within) / RATE);
}
