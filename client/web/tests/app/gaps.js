// Finds gaps in the samples that a page renders, and in the recording of a virtual sound card.

import { closeSync, existsSync, fstatSync, openSync, readSync } from 'node:fs';

const WAV = { headerBytes: 44, frameBytes: 4, rate: 48_000 };

/** A gap is at least 5 ms of digital silence after the first sound. It counts when it ends. Pages run this too. */
class GapFinder {
  hasSounded = false;
  /** @type {number[]} */
  gapsMs = [];
  #silentFrames = 0;

  /**
   * @param {Iterable<number>} samples Of one channel.
   * @param {number} rate
   */
  add(samples, rate) {
    for (const sample of samples) {
      if (sample === 0) {
        this.#silentFrames += 1;
        continue;
      }
      const silentMs = (1_000 * this.#silentFrames) / rate;
      if (this.hasSounded && silentMs >= 5) this.gapsMs.push(silentMs);
      this.hasSounded = true;
      this.#silentFrames = 0;
    }
  }
}

/** The WAV file of a player that is still running. */
export class Recording {
  #path;
  #offset = WAV.headerBytes;
  #finder = new GapFinder();

  /** @param {string} path */
  constructor(path) {
    this.#path = path;
  }

  /** @returns {boolean} */
  hasSounded() {
    this.#readOn();
    return this.#finder.hasSounded;
  }

  /** @returns {number[]} The gaps since the last call, in ms. */
  takeGaps() {
    this.#readOn();
    return this.#finder.gapsMs.splice(0);
  }

  #readOn() {
    if (!existsSync(this.#path)) return;
    const file = openSync(this.#path);
    const frames = Math.max(0, Math.floor((fstatSync(file).size - this.#offset) / WAV.frameBytes));
    // Each number holds both channels of a frame.
    const samples = new Int32Array(frames);
    this.#offset += readSync(file, samples, 0, samples.byteLength, this.#offset);
    closeSync(file);
    this.#finder.add(samples, WAV.rate);
  }
}

/**
 * Runs in the page. An AudioWorklet needs a secure context, so this polls an analyser beside the output. What the
 * analyser has dropped between two polls counts as silence.
 * @param {GapFinder} finder
 */
function tapOutput(finder) {
  const { connect } = AudioNode.prototype;
  const samples = new Float32Array(32_768);
  window.gapFinder = finder;

  AudioNode.prototype.connect = function (target, ...ports) {
    const { context } = this;
    // The constant source only keeps the device open, and would count as sound.
    const carriesMusic = context instanceof AudioContext && !(this instanceof ConstantSourceNode);
    if (carriesMusic && target === context.destination) {
      const analyser = connect.call(this, new AnalyserNode(context, { fftSize: samples.length }));
      let readSecs = context.currentTime;
      setInterval(() => {
        let nowSecs;
        do {
          nowSecs = context.currentTime;
          analyser.getFloatTimeDomainData(samples);
        } while (nowSecs !== context.currentTime);

        const first = samples.length - Math.round((nowSecs - readSecs) * context.sampleRate);
        if (first < 0) finder.add(new Float32Array(-first), context.sampleRate);
        finder.add(samples.subarray(Math.max(first, 0)), context.sampleRate);
        readSecs = nowSecs;
      }, 100);
    }
    return connect.call(this, target, ...ports);
  };
}

/** Run before a page's own scripts, this keeps a `GapFinder` in `window.gapFinder`. */
export const TAP_SCRIPT = `(${tapOutput})(new (${GapFinder})())`;
