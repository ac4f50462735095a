// Decodes Opus segments by WebCodecs, which browsers have on secure origins only.

/** @import {Segment} from '../api.js' */

const CONFIG = { codec: 'opus', sampleRate: 48_000, numberOfChannels: 2 };
/** What a decoder hears before a frame in the middle of a segment: twice what RFC 7845, 4.6, asks for. */
const PREROLL_FRAMES = 7_680;
/** So much is decoded first, by itself: 250 ms. */
const FIRST_FRAMES = 12_000;
/** A segment of one packet: 20 ms of silence in stereo. */
const TRIAL = { bytes: Uint8Array.of(1, 6, 0xc0, 0x07, 0xfc, 0xff, 0xfe), frames: 960 };
const TRIAL_TIMEOUT_MS = 2_000;

/** Whether this browser decodes a known packet rightly. Some say that they can, and stay silent. @returns {Promise<boolean>} */
export function decodesOpus() {
  if (typeof AudioDecoder !== 'function') return Promise.resolve(false);
  return new Promise((resolve) => {
    const segment = { hash: '', first_frame: 0, frames: TRIAL.frames, preroll_frames: 0 };
    new Decoding(TRIAL.bytes, segment, 0, resolve);
    setTimeout(() => resolve(false), TRIAL_TIMEOUT_MS);
  });
}

/** One segment from some frame on, while it is decoded. The song's frames from `from` to before `until` are there. */
export class Decoding {
  /**
   * @param {Uint8Array} bytes
   * @param {Segment} segment
   * @param {number} from The first of the song's frames that is wanted.
   * @param {(succeeds: boolean) => void} tell Called when the first 250 ms are there, at the end, and on a failure.
   */
  constructor(bytes, segment, from, tell) {
    const all = packetsOf(bytes, segment.first_frame - segment.preroll_frames);
    const packets = from > segment.first_frame ? all.filter((packet) => packet.end > from - PREROLL_FRAMES) : all;
    this.from = from;
    /** The song's frame at which `channels` begin. */
    this.first = packets[0].first;
    this.until = this.first;
    const end = packets[packets.length - 1].end;
    this.channels = [0, 1].map(() => new Float32Array(end - this.first));
    this.#decode(packets, end, tell).then(
      () => tell(this.until === end),
      () => tell(false),
    );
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
    packets.filter((packet) => packet.first < soon).forEach(feed);
    await new Promise((resolve) => decoder.addEventListener('dequeue', resolve, { once: true }));
    packets.filter((packet) => packet.first >= soon).forEach(feed);
    await decoder.flush();
    decoder.close();
  }
}

/** `first` and `end` are frames of the song. @typedef {{data: Uint8Array, first: number, end: number}} Packet */

/** The format is described in proto/media/src/segments.rs. @param {Uint8Array} bytes @param {number} first */
function packetsOf(bytes, first) {
  let at = 1;
  const number = () => {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      value += (bytes[at] & 127) * scale;
      if (!(bytes[at++] & 128)) return value;
    }
  };
  /** @type {Packet[]} */
  const packets = [];
  for (let frames = 0; at < bytes.length; first += frames) {
    const head = number();
    if (head % 2 === 0) frames = number();
    packets.push({ data: bytes.subarray(at, (at += head >> 1)), first, end: first + frames });
  }
  return packets;
}
