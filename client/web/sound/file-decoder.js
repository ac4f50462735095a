// Decodes Opus with `decodeAudioData`, which needs no secure origin. Browsers may trim or shift the sound, so each
// browser is tested first.

import { oggFile } from './ogg.js';
import { webmFile } from './webm.js';

/** @import {Packet} from './packets.js' */
/** @typedef {(packets: Packet[]) => ArrayBuffer} Container */

const RATE = 48_000;
const PACKET_FRAMES = 960;
/** Sines of 997 Hz on the left and 1,499 Hz on the right, encoded by libopus 1.3.1 at 24 kbit/s. */
const TRIAL_PACKETS = [
  '/LUzLL6lmK6ALlTfCizb9kC7neCkAE/3lQOsEVYVh1IoAgN+Y/4X+5GZD7MX1Ka4MF2LfPV7F+aB8+9h',
  '/LPG/3arQ/x7CvQ0pBmYl1FHPmG9QeEBegUmI7FL7IP576V7bfFBY2sqz+sCHb23U4GYIpxV24GYmvWh',
  '/LGqGjZpZld7XpjIxlgO9arIAiBLH6bsirARXwFREcIDgwsLm0PsHARpIt7yHlhfxLe8tdLvI4Qf+Juh',
];
/** The samples that libopus decodes at some frames. */
const TRIAL_SAMPLES = [
  { frame: 500, samples: [-0.1996, -0.4218] },
  { frame: 1211, samples: [-0.4107, 0.0547] },
  { frame: 2000, samples: [0.0578, -0.1536] },
  { frame: 2879, samples: [0.4634, 0.2831] },
];
/** Allows a fixed-point decoder. A shift by one frame is off by thirty times as much. */
const TOLERANCE = 0.002;
/** A decoder may never answer. */
const TRIAL_TIMEOUT_MS = 2_000;

/** It runs at Opus's own rate, so that the browser does not resample. @type {OfflineAudioContext | undefined} */
let context;
/** @type {Container} */
let chosen = oggFile;

/**
 * Rejects unless every frame came out.
 * @param {Packet[]} packets
 * @returns {Promise<Float32Array[]>}
 */
export async function decodeAsFile(packets, container = chosen) {
  context ??= new OfflineAudioContext(2, 1, RATE);
  const sound = await context.decodeAudioData(container(packets));
  if (sound.length !== packets[packets.length - 1].end - packets[0].first) {
    throw new Error('the browser changed the length');
  }
  return [sound.getChannelData(0), sound.getChannelData(1)];
}

/** Finds the container for `decodeAsFile`, and returns whether there is one. Before version 27, Safari needs WebM. */
export async function chooseContainer() {
  for (const container of [oggFile, webmFile]) {
    if (!(await decodesExactly(container))) continue;
    chosen = container;
    return true;
  }
  return false;
}

/**
 * Whether this browser puts each sample of a known sound at its frame.
 * @param {Container} container
 */
export async function decodesExactly(container) {
  const packets = TRIAL_PACKETS.map((text, n) => ({
    data: Uint8Array.from(atob(text), (byte) => byte.charCodeAt(0)),
    first: n * PACKET_FRAMES,
    end: (n + 1) * PACKET_FRAMES,
  }));
  /** @type {Promise<null>} */
  const timeout = new Promise((resolve) => setTimeout(resolve, TRIAL_TIMEOUT_MS, null));
  const channels = await Promise.race([decodeAsFile(packets, container), timeout]).catch(() => null);
  if (!channels) return false;

  return TRIAL_SAMPLES.every(({ frame, samples }) =>
    samples.every((sample, n) => Math.abs(channels[n][frame] - sample) < TOLERANCE),
  );
}
