// The browser's audio output: plays buffers at whole frames, and knows when its frames sound.

import { StampLine } from './stamps.js';

/** Of the browser's own buffer, where it does not tell. */
const UNTOLD_BUFFER_SECS = 0.02;
/** From the decision to change a frame until its buffer is rendered. A device that was too slow once takes twice as long. */
const RENDER_SECS = { min: 0.015, max: 0.25 };
/** With each buffer that is in time, it takes so much of that again: half after a quarter of a minute. */
const RENDER_DECAY = 0.99;
/** What Sendspin's page assumes of browsers that don't tell their output's latency. */
const UNTOLD_LATENCY_SECS = 0.04;
/** The time constant of a change of the volume. */
const VOLUME_SECS = 0.01;

/** Safari, and every browser on iOS. Chromium names WebKit in its user agent too. */
export const isWebKit = () => /AppleWebKit/.test(navigator.userAgent) && !/Chrom(e|ium)\//.test(navigator.userAgent);

export class Output {
  #volume;
  #renderSecs = RENDER_SECS.min;
  /** WebKit stamps a frame when it is rendered, other browsers when it leaves the device. */
  #stampsOmitLatency = isWebKit();

  /**
   * Make it inside a tap, or it stays silent.
   * @param {(context: AudioContext) => AudioNode} route Where the sound goes.
   * @param {() => void} wake Called when a buffer has ended, or the output starts or stops. Timers may rest in the background.
   * @param {number} resolutionNs The step of the page's clock.
   */
  constructor(route, wake, resolutionNs = 0) {
    this.stamps = new StampLine(resolutionNs);
    // Buffers of 10 to 20 ms. Chromium on Linux answers every other hint with 43 ms, and a skip takes a tenth of a second longer.
    this.context = new AudioContext({ latencyHint: 'balanced' });
    this.rate = this.context.sampleRate;
    this.wake = wake;
    this.#volume = this.context.createGain();
    this.gate = this.context.createGain();
    this.#volume.connect(this.gate);
    this.gate.connect(route(this.context));
    this.context.onstatechange = () => {
      // The output's clock has stood still, so what was known of it is wrong now.
      this.stamps.clear();
      this.resume();
      wake();
    };
    this.resume();
  }

  get runs() {
    return this.context.state === 'running';
  }

  /** After a call, or when the browser has suspended the output. */
  resume() {
    // The browser may refuse outside a tap. Then `runs` stays false, and the page asks for one.
    if (!this.runs && this.context.state !== 'closed') this.context.resume().catch(() => {});
  }

  close() {
    return this.context.close();
  }

  /** @param {number} gain From 0 to 1. */
  setVolume(gain) {
    const isSilent = this.context.currentTime === 0;
    if (isSilent) this.#volume.gain.value = gain;
    else this.#volume.gain.setTargetAtTime(gain, this.context.currentTime, VOLUME_SECS);
  }

  /** Takes the output's newest time stamp. */
  look() {
    const { context } = this;
    const { contextTime, performanceTime } = context.getOutputTimestamp?.() ?? {};
    if (contextTime === 0 || performanceTime === 0 || context.currentTime === 0) return;
    // Read each time: it changes when headphones are connected.
    const latencyNs = (context.outputLatency || UNTOLD_LATENCY_SECS) * 1e9;
    // Until 2024 Safari divided its `contextTime` by the sample rate (WebKit bug 264247).
    if (contextTime && performanceTime && contextTime > context.currentTime / 1_000) {
      this.stamps.add(contextTime * 1e9, performanceTime * 1e6 + (this.#stampsOmitLatency ? latencyNs : 0));
    } else {
      this.stamps.add(context.currentTime * 1e9, performance.now() * 1e6 + latencyNs);
    }
  }

  /** The first frame that can still be changed. */
  earliest() {
    return this.#unrendered(this.#renderSecs);
  }

  /**
   * @param {number} frame
   * @param {Float32Array[]} channels
   * @returns {import('./scheduler.js').Playing | null} Null if it is too late: the browser would play it out of phase.
   */
  play(frame, channels) {
    const { context, rate } = this;
    const buffer = context.createBuffer(channels.length, channels[0].length, rate);
    channels.forEach((samples, channel) => buffer.getChannelData(channel).set(samples));
    const [source, ramp] = [new AudioBufferSourceNode(context, { buffer }), context.createGain()];
    const isLate = frame < this.#unrendered(0);
    this.#renderSecs = Math.max(RENDER_SECS.min, Math.min(RENDER_SECS.max, this.#renderSecs * (isLate ? 2 : RENDER_DECAY)));
    if (isLate) return null;
    source.connect(ramp).connect(this.#volume);
    source.onended = () => {
      ramp.disconnect();
      this.wake();
    };
    source.start(frame / rate);
    let fadesFrom = Infinity;
    return {
      stop: () => source.stop(),
      fadeOut(from, frames) {
        if (from >= fadesFrom) return;
        fadesFrom = from;
        ramp.gain.cancelScheduledValues(from / rate).setValueAtTime(1, from / rate);
        ramp.gain.linearRampToValueAtTime(0, (from + frames) / rate);
        source.stop((from + frames) / rate);
      },
    };
  }

  /** The first frame that the browser will not have rendered in `secs`. It renders a whole buffer at once. @param {number} secs */
  #unrendered(secs) {
    const { currentTime, baseLatency } = this.context;
    return Math.ceil((currentTime + (baseLatency || UNTOLD_BUFFER_SECS) + secs) * this.rate);
  }
}
