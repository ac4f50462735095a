// Decodes Opus segments by WebCodecs, which browsers have on secure origins only, or else as files.

import { joined, mergedPacket, packetsOf } from './packets.js';
import { Scratch } from './scratch.js';

/** @import {Segment} from '../api.js' */
/** @import {Packet} from './packets.js' */

const CONFIG = { codec: 'opus', sampleRate: 48_000, numberOfChannels: 2 };
/** What a decoder hears before a frame in the middle of a segment: twice what RFC 7845, 4.6, asks for. */
const PREROLL_FRAMES = 7_680;
/** So much is decoded first, by itself: 250 ms. */
const FIRST_FRAMES = 12_000;
/** Segments of one packet, with silence in stereo: 20 ms of it, and six times that. */
const TRIALS = {
  single: { bytes: Uint8Array.of(1, 6, 0xc0, 0x07, 0xfc, 0xff, 0xfe), frames: 960 },
  joined: { bytes: Uint8Array.of(1, 38, 0x80, 0x2d, ...mergedPacket(Array(6).fill(Uint8Array.of(0xfc, 0xff, 0xfe)))), frames: 5_760 },
};
const TRIAL_TIMEOUT_MS = 2_000;
/** For the file decoder's module. It gets long, because a slow link gains the most from Opus. */
const IMPORT = { tries: 3, timeoutMs: 10_000 };
const HAS_WEB_CODECS = typeof AudioDecoder === 'function';

/** The browser takes as long to pass a packet around as to decode it. So it gets them joined, once it has shown that it can. */
let takesJoined = false;
/** Loaded only without WebCodecs. @type {typeof import('./file-decoder.js')} */
let files;

/** Whether this browser decodes a known packet rightly. Some say that they can, and stay silent. */
export async function decodesOpus() {
  if (!HAS_WEB_CODECS && typeof OfflineAudioContext !== 'function') return false;
  if (!HAS_WEB_CODECS) return Promise.race([decodesFiles(), new Promise((resolve) => setTimeout(resolve, IMPORT.timeoutMs, false))]);
  if (!(await passes(TRIALS.single))) return false;
  passes(TRIALS.joined).then((hasPassed) => (takesJoined = hasPassed));
  return true;
}

/** @returns {Promise<boolean>} */
async function decodesFiles(tries = IMPORT.tries) {
  try {
    files = await import('./file-decoder.js');
  } catch {
    return tries > 1 && decodesFiles(tries - 1);
  }
  return files.chooseContainer();
}

/** @param {{bytes: Uint8Array, frames: number}} trial @returns {Promise<boolean>} */
function passes({ bytes, frames }) {
  return new Promise((resolve) => {
    new Decoding(bytes, { hash: '', first_frame: 0, frames, preroll_frames: 0 }, 0, resolve);
    setTimeout(() => resolve(false), TRIAL_TIMEOUT_MS);
  });
}

/** One segment from some frame on, while it is decoded. The song's frames from `from` to before `until` are there. */
export class Decoding {
  /** Its memory, once the decoder writes there no more. Whoever drops this may use it again. @type {Scratch | undefined} */
  spare;

  /**
   * @param {Uint8Array | Packet[]} bytes Or the packets in them.
   * @param {Segment} segment
   * @param {number} from The first of the song's frames that is wanted.
   * @param {(succeeds: boolean) => void} tell Called when the first 250 ms are there, at the end, and on a failure.
   * @param {Scratch} memory Where the samples go.
   */
  constructor(bytes, segment, from, tell, memory = new Scratch()) {
    const all = Array.isArray(bytes) ? bytes : packetsOf(bytes, segment.first_frame - segment.preroll_frames);
    const packets = from > segment.first_frame ? all.filter((packet) => packet.end > from - PREROLL_FRAMES) : all;
    this.from = from;
    /** The song's frame at which `channels` begin. */
    this.first = packets[0].first;
    this.until = this.first;
    const end = packets[packets.length - 1].end;
    this.channels = memory.take(end - this.first);
    (HAS_WEB_CODECS ? this.#decode(packets, end, tell) : this.#decodeAsFile(packets, tell)).then(
      () => {
        this.spare = memory;
        tell(this.until === end);
      },
      () => tell(false),
    );
  }

  /** A file comes out whole, so the first sound gets a short one. @param {Packet[]} packets @param {(succeeds: boolean) => void} tell */
  async #decodeAsFile(packets, tell) {
    const head = packets.filter((packet) => packet.first < this.from + 2 * FIRST_FRAMES);
    for (const part of head.length < packets.length ? [head, packets] : [packets]) {
      const decoded = await files.decodeAsFile(part);
      for (const [n, channel] of this.channels.entries()) channel.set(decoded[n]);
      this.until = this.first + decoded[0].length;
      if (part !== packets) tell(true);
    }
  }

  /** @param {Packet[]} packets @param {number} end @param {(succeeds: boolean) => void} tell */
  async #decode(packets, end, tell) {
    const soon = this.from + FIRST_FRAMES;
    const output = (/** @type {AudioData} */ sound) => {
      const before = this.until;
      this.until += sound.numberOfFrames;
      if (this.until <= end) {
        this.channels.forEach((channel, planeIndex) => {
          sound.copyTo(channel.subarray(before - this.first), { planeIndex, format: 'f32-planar' });
        });
      }
      sound.close();
      if (before < soon && soon <= this.until && this.until < end) tell(true);
    };
    // An error also rejects `flush`.
    const decoder = new AudioDecoder({ output, error() {} });
    decoder.configure(CONFIG);
    const feed = (/** @type {Packet} */ { data, first }) => {
      const timestamp = Math.round(((first - this.first) * 1e6) / CONFIG.sampleRate);
      decoder.decode(new EncodedAudioChunk({ type: 'key', timestamp, data }));
    };
    const feedAll = (/** @type {Packet[]} */ packets) => (takesJoined ? joined(packets) : packets).forEach(feed);
    feedAll(packets.filter((packet) => packet.first < soon));
    await new Promise((resolve) => decoder.addEventListener('dequeue', resolve, { once: true }));
    feedAll(packets.filter((packet) => packet.first >= soon));
    await decoder.flush();
    decoder.close();
  }
}
