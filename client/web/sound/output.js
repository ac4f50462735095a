// The browser's audio output: plays buffers at whole frames, and knows when its frames sound.

import { pick } from './channel.js';
import { StampLine } from './stamps.js';
import { Watchdog } from './watchdog.js';

/** Of the browser's own buffer, where it does not tell. */
const UNTOLD_BUFFER_SECS = 0.02;
/** From the decision to change a frame until its buffer is rendered. A device that was too slow once takes twice as long. */
const RENDER_SECS = { min: 0.015, max: 0.25 };
/** With each buffer that is in time, it takes so much of that again: half after a quarter of a minute. */
const RENDER_DECAY = 0.99;
/** What Sendspin's page assumes of browsers that don't tell their output's latency. */
const UNTOLD_LATENCY_SECS = 0.04;
/** WebKitGTK tells none either. Measured: 45 to 60 ms through PipeWire, and 60 to 70 through PulseAudio. */
const GSTREAMER_LATENCY_SECS = 0.06;
/** What `currentTime` scatters by, since it moves a buffer at a time. */
const COARSE_NOISE_NS = 4e6;
/** The time constant of a change of the volume. */
const VOLUME_SECS = 0.01;
/** A clock that stands still for so long is frozen. Bluetooth and AirPlay take seconds to start. */
const FROZEN_MS = { running: 1_000, starting: 3_000 };
/** The closest common sample rates, 44.1 and 48 kHz, are 8 % apart. */
const RATE_TOLERANCE = 0.03;
/** The stamps' line expects a crystal, and lags behind a larger error. If it is this far off, the watchdog's rate is better. */
const LAGGING = { noiseNs: 10e6, rateError: 0.003 };
/**
 * A stamp is wrong if it is older than this, or disagrees with `currentTime` and the latency by more than the slack. WebKitGTK 2.50
 * adds the context's time to `performanceTime`, and until 2024 Safari divided `contextTime` by the sample rate (WebKit bug 264247).
 */
const STAMP_AGE_SECS = 0.5;
const STAMP_SLACK_SECS = 0.1;
/** Every browser has a few wrong stamps at a start or an underrun. After so many in a row, `currentTime` replaces them for good. */
const WRONG_STAMPS = { count: 8, secs: 0.3 };
/**
 * After 30 s of exact zeros, Chromium stops the device, and plays the next sound late (silent_sink_suspender.cc). A `level` far below
 * one bit prevents that. An open device costs battery and keeps a computer awake, so a hidden page ends it `secs` after its last sound.
 */
const OFFSET = { level: 1e-7, secs: 1_800, renewalSecs: 10 };

const isChromium = () => /Chrom(e|ium)\//.test(navigator.userAgent);
/** Safari, every browser on iOS, and WebKitGTK. Chromium names WebKit in its user agent too. */
const isWebKit = () => /AppleWebKit/.test(navigator.userAgent) && !isChromium();
export const isAppleWebKit = () => isWebKit() && !/Linux|X11/.test(navigator.userAgent);

export class Output {
  /** Whether the page itself has stopped it. */
  isSuspended = false;
  /** As `pick` takes it. It holds for what is scheduled from now on. */
  channel = 'stereo';
  #volume;
  /** @type {AudioParam | undefined} */
  #offset;
  #offsetRenewedSecs = -Infinity;
  #renderSecs = RENDER_SECS.min;
  /** WebKit stamps a frame when it is rendered, other browsers when it leaves the device. */
  #stampsOmitLatency = isWebKit();
  #untoldLatencySecs = isWebKit() && !isAppleWebKit() ? GSTREAMER_LATENCY_SECS : UNTOLD_LATENCY_SECS;
  #trustsStamps = true;
  /** `sinceSecs` is on the output's clock. @type {{count: number, sinceSecs: number} | null} */
  #wrongStamps = null;
  #watchdog = new Watchdog();
  #isFrozen;
  /** These last until the clock has run at the right rate. */
  #wasRestarted = false;
  #isReplacement;
  #isBeyondRestart = false;

  /**
   * Make it inside a tap, or it stays silent.
   * @param {(context: AudioContext) => AudioNode} route Where the sound goes.
   * @param {() => void} wake Called when a buffer has ended, or the output starts or stops. Timers may rest in the background.
   * @param {number} resolutionNs The step of the page's clock.
   * @param {boolean} isReplacement For an output that has failed. It does not count as running until its clock moves.
   */
  constructor(route, wake, resolutionNs = 0, isReplacement = false) {
    this.#isReplacement = isReplacement;
    this.#isFrozen = isReplacement;
    this.stamps = new StampLine(resolutionNs);
    // Buffers of 10 to 20 ms. Chromium on Linux answers every other hint with 43 ms, and a skip takes a tenth of a second longer.
    this.context = new AudioContext({ latencyHint: 'balanced' });
    this.rate = this.context.sampleRate;
    this.wake = wake;
    this.#volume = this.context.createGain();
    this.gate = this.context.createGain();
    this.#volume.connect(this.gate);
    const destination = route(this.context);
    this.gate.connect(destination);
    if (isChromium()) {
      // Without an input, a gain node stops in the middle of its fade, and stays there.
      const silence = new ConstantSourceNode(this.context, { offset: 0 });
      silence.connect(this.#volume);
      silence.start();

      const source = new ConstantSourceNode(this.context, { offset: 0 });
      source.connect(destination);
      source.start();
      this.#offset = source.offset;
    }
    this.context.onstatechange = () => this.#followState();
    this.resume();
  }

  get runs() {
    return this.context.state === 'running' && !this.isSuspended && !this.#isFrozen;
  }

  /** Whether only a new context can help. A replacement that fails too waits for a tap. */
  get needsReplacement() {
    return !this.#isReplacement && (this.#isBeyondRestart || this.context.state === 'closed');
  }

  /** After `suspend`, after a call, or when the browser has suspended the output. */
  resume() {
    const isStopped = this.isSuspended || this.context.state !== 'running';
    this.isSuspended = false;
    this.#keepDeviceOpen();
    // The browser may refuse outside a tap. Then `runs` stays false, and the page asks for one.
    if (isStopped) this.context.resume().catch(() => {});
  }

  suspend() {
    this.isSuspended = true;
    // It fails only if the context is closed, which `needsReplacement` tells.
    this.context.suspend().catch(() => {});
  }

  close() {
    this.context.onstatechange = null;
    // The browser may have closed it already.
    return this.context.close().catch(() => {});
  }

  /** @param {number} gain From 0 to 1. */
  setVolume(gain) {
    const isSilent = this.context.currentTime === 0;
    if (isSilent) this.#volume.gain.value = gain;
    else this.#volume.gain.setTargetAtTime(gain, this.context.currentTime, VOLUME_SECS);
  }

  /** Checks the output's clock, and takes its newest time stamp. */
  look() {
    if (this.context.state !== 'running' || this.isSuspended) return;
    if (this.#offset && !document.hidden) this.#keepDeviceOpen();
    if (this.#watchdog.read(this.context.currentTime, performance.now())) {
      this.#isFrozen = false;
      this.#takeStamp();
      this.#checkRate();
    } else if (this.#watchdog.isFrozenFor(this.#watchdog.hasMoved ? FROZEN_MS.running : FROZEN_MS.starting)) {
      this.#isFrozen = true;
      this.#recover();
    }
  }

  /** The first frame that can still be changed. */
  earliest() {
    // What a stopped output still holds would sound when it starts again.
    return this.runs ? this.#unrendered(this.#renderSecs) : Math.ceil(this.context.currentTime * this.rate);
  }

  /**
   * @param {number} frame
   * @param {Float32Array[]} stereo
   * @returns {import('./scheduler.js').Playing | null} Null if it is too late: the browser would play it out of phase.
   */
  play(frame, stereo) {
    const { context, rate } = this;
    const channels = pick(stereo, this.channel);
    const buffer = context.createBuffer(channels.length, channels[0].length, rate);
    channels.forEach((samples, channel) => buffer.getChannelData(channel).set(samples));
    const [source, ramp] = [new AudioBufferSourceNode(context, { buffer }), context.createGain()];
    const isLate = frame < this.#unrendered(0);
    this.#renderSecs = Math.max(RENDER_SECS.min, Math.min(RENDER_SECS.max, this.#renderSecs * (isLate ? 2 : RENDER_DECAY)));
    if (isLate) return null;
    this.#keepDeviceOpen();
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

  #keepDeviceOpen() {
    const nowSecs = this.context.currentTime;
    if (nowSecs - this.#offsetRenewedSecs < OFFSET.renewalSecs) return;
    this.#offsetRenewedSecs = nowSecs;
    this.#offset?.cancelScheduledValues(nowSecs).setValueAtTime(OFFSET.level, nowSecs).setValueAtTime(0, nowSecs + OFFSET.secs);
  }

  #followState() {
    /** @type {string} */
    const state = this.context.state;
    // The output's clock has stood still, so what was known of it is wrong now.
    this.stamps.clear();
    this.#watchdog = new Watchdog();
    if (state === 'interrupted') this.#wasRestarted = false;
    if (this.isSuspended) {
      if (state === 'running') this.suspend();
    } else if (state === 'suspended') {
      // Not while it is `interrupted`: iOS may then report `running` with a frozen clock (WebKit bug 263627).
      this.resume();
    }
    this.wake();
  }

  #takeStamp() {
    const { context } = this;
    const { currentTime } = context;
    const nowMs = performance.now();
    // Read each time: it changes when headphones are connected.
    const latencySecs = context.outputLatency || this.#untoldLatencySecs;
    if (!this.#trustsStamps) return this.stamps.add(currentTime * 1e9, nowMs * 1e6 + latencySecs * 1e9);

    const { contextTime = 0, performanceTime = 0 } = context.getOutputTimestamp?.() ?? {};
    // By this stamp, the frame that is rendered now sounds in so long.
    const delaySecs = (performanceTime - nowMs) / 1e3 + currentTime - contextTime;
    const slackSecs = STAMP_SLACK_SECS + (context.baseLatency || UNTOLD_BUFFER_SECS);
    const isFresh = contextTime > 0 && performanceTime > 0 && currentTime - contextTime < latencySecs + STAMP_AGE_SECS;
    if (isFresh && delaySecs > -slackSecs && delaySecs < latencySecs + slackSecs) {
      this.#wrongStamps = null;
      this.stamps.add(contextTime * 1e9, performanceTime * 1e6 + (this.#stampsOmitLatency ? latencySecs * 1e9 : 0));
      return;
    }
    const wrong = (this.#wrongStamps ??= { count: 0, sinceSecs: currentTime });
    wrong.count += 1;
    if (wrong.count < WRONG_STAMPS.count || currentTime - wrong.sinceSecs < latencySecs + WRONG_STAMPS.secs) return;
    this.#trustsStamps = false;
    this.#forgetStamps();
  }

  /** After a change of route, a context may go on with the sample rate of the previous device. */
  #checkRate() {
    const { rate } = this.#watchdog;
    if (rate === null) return;
    const isRight = Math.abs(rate - 1) < RATE_TOLERANCE;
    if (isRight) {
      this.#wasRestarted = false;
      this.#isReplacement = false;
      this.#isBeyondRestart = false;
    }
    // A new context may need a tap, which nobody gives to a hidden page.
    const mayRecover = !this.#isReplacement && !(this.#wasRestarted && document.hidden);
    const rateError = Math.abs(rate * (1 + this.stamps.drift) - 1);
    if (!isRight && mayRecover) {
      this.#recover();
    } else if (rateError > (this.stamps.noiseNs > LAGGING.noiseNs ? LAGGING.rateError : RATE_TOLERANCE)) {
      // The sound is resampled to the rate that the clock has.
      this.stamps.forget(1 / rate - 1, COARSE_NOISE_NS);
    }
  }

  #forgetStamps() {
    this.stamps.forget(0, this.#trustsStamps ? undefined : COARSE_NOISE_NS);
  }

  /** Stops and starts the context. If that has just been tried, it gives the context up. */
  #recover() {
    this.#watchdog = new Watchdog();
    this.#forgetStamps();
    if (this.#wasRestarted) {
      this.#isBeyondRestart = true;
      return;
    }
    this.#wasRestarted = true;
    // After a failure the clock stays wrong, which is noticed again.
    this.context.suspend().then(() => this.isSuspended || this.resume(), () => {});
  }

  /** The first frame that the browser will not have rendered in `secs`. It renders a whole buffer at once. @param {number} secs */
  #unrendered(secs) {
    const { currentTime, baseLatency } = this.context;
    return Math.ceil((currentTime + (baseLatency || UNTOLD_BUFFER_SECS) + secs) * this.rate);
  }
}
