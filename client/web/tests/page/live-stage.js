// A browser and three nodes on simulated time, for live.test.js and crossfade.test.js. The live sound is a function of
// shared time.

import { setImmediate } from 'node:timers/promises';

const RATE = 48_000;
const STEP_MS = 10;
const CHUNK_MS = 500;
const ROUND_TRIP_MS = 20;
const ignore = () => {};

/** No whole number of periods fits into a packet or a chunk. */
export const signal = (frame) => 0.5 * Math.sin((2 * Math.PI * 311.3 * frame) / RATE);

/** The page's clock is shared time. */
export const world = { nowMs: 100_000, isLocked: false, decoderFails: false };
let timers = [];
const at = (ms, run, isPage) => timers[timers.push({ ms, run, isPage }) - 1];
export const wait = (ms) => new Promise((resolve) => at(world.nowMs + ms, resolve, false));
globalThis.setTimeout = (run, ms = 0, ...more) => at(world.nowMs + ms, () => run(...more), true);
globalThis.clearTimeout = (timer) => {
  timers = timers.filter((other) => other !== timer);
};
performance.now = () => world.nowMs;
Date.now = () => world.nowMs;

/** A locked phone runs none of the page's timers. */
export async function pass(secs) {
  for (let ms = 0; ms < 1e3 * secs; ms += STEP_MS) {
    world.nowMs += STEP_MS;
    for (const timer of timers.filter(({ ms, isPage }) => ms <= world.nowMs && !(isPage && world.isLocked))) {
      if (!timers.includes(timer)) continue;
      clearTimeout(timer);
      timer.run();
    }
    await setImmediate();
  }
}

Object.defineProperty(globalThis, 'navigator', { value: { userAgent: 'Chrome/1' } });
globalThis.location = { origin: 'http://a' };
globalThis.document = { addEventListener: ignore };
globalThis.Audio = class {
  addEventListener = ignore;
  pause = ignore;
};

/** A packet holds its first frame. As with Opus, the first packets that a decoder gets come out wrong. */
globalThis.EncodedAudioChunk = class {
  constructor({ data }) {
    this.first = data.length === 8 ? Buffer.from(data).readDoubleLE() : 0;
  }
};
globalThis.AudioDecoder = class {
  #output;
  #decoded = 0;
  configure = ignore;
  close = ignore;
  addEventListener = (_, listener) => queueMicrotask(listener);
  flush = async () => {
    if (world.decoderFails) throw new Error('the decoder has failed');
  };
  constructor({ output }) {
    this.#output = output;
  }
  decode({ first }) {
    if (world.decoderFails) return;
    const level = this.#decoded++ < 4 ? 0.5 : 1;
    const copyTo = (into) => {
      for (let frame = 0; frame < 960; frame += 1) into[frame] = level * signal(first + frame);
    };
    queueMicrotask(() => this.#output({ numberOfFrames: 960, copyTo, close: ignore }));
  }
};

/** The buffers that were started on the output. */
let sources = [];
class Gain {
  fadeFrom = Infinity;
  fadeTo = Infinity;
  connect = (next) => next;
  disconnect = ignore;
  gain = {
    setTargetAtTime: ignore,
    cancelScheduledValues: () => this.gain,
    setValueAtTime: (_, secs) => Object.assign(this, { fadeFrom: secs }),
    linearRampToValueAtTime: (_, secs) => Object.assign(this, { fadeTo: secs }),
  };
}
globalThis.AudioBufferSourceNode = class {
  constructor(context, { buffer }) {
    this.context = context;
    this.samples = buffer.getChannelData(0);
  }
  connect(ramp) {
    this.ramp = ramp;
    return ramp;
  }
  start(secs) {
    this.secs = secs;
    sources.push(this);
    at(this.context.beganMs + 1e3 * (secs + this.samples.length / RATE), () => this.onended(), false);
  }
  stop(secs) {
    if (secs === undefined) sources = sources.filter((source) => source !== this);
  }
};
globalThis.ConstantSourceNode = class {
  offset = { cancelScheduledValues: () => this.offset, setValueAtTime: () => this.offset };
  connect() {}
  start() {}
};
globalThis.AudioContext = class {
  state = 'running';
  sampleRate = RATE;
  beganMs = world.nowMs;
  createGain = () => new Gain();
  close = async () => {};
  getOutputTimestamp = () => ({ contextTime: this.currentTime, performanceTime: world.nowMs });
  createBuffer(_, length) {
    const channels = [new Float32Array(length), new Float32Array(length)];
    return { getChannelData: (channel) => channels[channel] };
  }
  get currentTime() {
    return (world.nowMs - this.beganMs) / 1e3;
  }
};

/** The largest difference between the sound that was played and `due`, between two instants in ms. */
export function worst(fromMs, toMs, due = signal) {
  const first = (fromMs * RATE) / 1e3;
  const sound = new Float32Array(((toMs - fromMs) * RATE) / 1e3);
  for (const { context, secs, samples, ramp } of sources) {
    const offset = Math.round((context.beganMs / 1e3 + secs) * RATE) - first;
    for (let frame = Math.max(0, -offset); frame < Math.min(samples.length, sound.length - offset); frame += 1) {
      const faded = (secs + frame / RATE - ramp.fadeFrom) / (ramp.fadeTo - ramp.fadeFrom);
      sound[offset + frame] += samples[frame] * (faded > 0 ? Math.max(0, 1 - faded) : 1);
    }
  }
  return sound.reduce((most, sample, frame) => Math.max(most, Math.abs(sample - due(first + frame))), 0);
}

/** One chunk, as a node writes it. */
export function chunkBytes(number, format, title = `title ${number}`) {
  const first = number * 24_000;
  const parts =
    format === 'pcm'
      ? [Int16Array.from({ length: 48_000 }, (_, index) => 32_767 * signal(first + (index >> 1)))]
      : Array.from({ length: 25 }, (_, index) => Float64Array.of(first + 960 * index));
  const sized = [new TextEncoder().encode(title), ...parts].flatMap((part) => [Uint32Array.of(part.byteLength), part]);
  return Buffer.concat([BigInt64Array.of(BigInt(number)), ...sized].map((part) => Buffer.from(part.buffer)));
}

/** Replaces the nodes. The sender has a delay of 2.5 s, and starts now. `faults` is keyed by origin. */
export function startCluster() {
  timers = [];
  sources = [];
  const cluster = { faults: {}, lost: new Set(), asked: [] };
  const oldest = Math.ceil((world.nowMs + 2_500) / CHUNK_MS);
  const available = (from) => {
    const newest = Math.floor((world.nowMs + 2_000) / CHUNK_MS);
    const all = Array.from({ length: newest - oldest + 1 }, (_, index) => oldest + index);
    return all.filter((number) => number >= from && !cluster.lost.has(number)).slice(0, 8);
  };
  const answer = async (url) => {
    const { origin, pathname } = new URL(url);
    const [from, format] = pathname.split('/').slice(-2);
    cluster.asked.push(url);
    await wait(ROUND_TRIP_MS);
    for (const untilMs = world.nowMs + 1_000; world.nowMs < untilMs; await wait(STEP_MS)) {
      const fault = cluster.faults[origin];
      if (fault === 'refuses') throw new TypeError('the connection was refused');
      if (fault === 'hangs') await new Promise(ignore);
      if (fault === 'sends nonsense') return Buffer.from('<html>');
      const numbers = fault === 'is cut off' ? [] : available(Number(from));
      if (numbers.length > 0) return Buffer.concat(numbers.map((number) => chunkBytes(number, format)));
    }
    return Buffer.alloc(0);
  };
  globalThis.fetch = async (url, { signal }) => {
    const aborted = new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    const parts = [await Promise.race([answer(url), aborted])];
    const body = { getReader: () => ({ read: async () => ({ value: parts.pop() }) }) };
    return { status: 200, headers: new Map(), body };
  };
  return cluster;
}
