// When the page expects its frames to be heard, given the time stamps of different browsers.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Output } from '../../sound/output.js';

const WEBKIT = {
  safari: 'Mozilla/5.0 (Macintosh) AppleWebKit/605.1.15 Version/18.4 Safari/605.1.15',
  chromeOnIos: 'Mozilla/5.0 (iPhone) AppleWebKit/605.1.15 CriOS/140.0 Mobile/15E148 Safari/604.1',
};
const OTHERS = {
  chrome: 'Mozilla/5.0 (Linux; Android 10) AppleWebKit/537.36 Chrome/140.0 Mobile Safari/537.36',
  firefox: 'Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0',
};

globalThis.document = { hidden: false };
/** The changes that are scheduled for the last constant source. */
let offsets = [];
globalThis.ConstantSourceNode = class {
  offset = {
    cancelScheduledValues(from) {
      offsets = offsets.filter(({ secs }) => secs < from);
      return this;
    },
    setValueAtTime(value, secs) {
      offsets.push({ value, secs });
      return this;
    },
  };
  connect(next) {
    this.next = next;
  }
  start() {
    offsets = [];
    if (this.next) this.next.hasInput = true;
  }
};

/** An output whose card drifts, and whose stamps jitter and are rounded down to the clock's step. */
function device({ userAgent, outputLatency, resolutionMs = 0.02, ppm = 80, frames = 128, distort = (stamp) => stamp }) {
  Object.defineProperty(globalThis, 'navigator', { value: { userAgent }, configurable: true });
  const renderedMs = (secs) => 7_000.3 + secs * 1e3 * (1 + ppm / 1e6);
  globalThis.AudioContext = class {
    state = 'running';
    currentTime = 0;
    outputLatency = outputLatency;
    gains = [];
    createGain() {
      this.gains.push({ connect() {} });
      return this.gains.at(-1);
    }
    getOutputTimestamp() {
      const latencyMs = Object.values(WEBKIT).includes(userAgent) ? 0 : this.outputLatency * 1e3;
      const ms = renderedMs(this.currentTime) + latencyMs + 0.03 * Math.sin(this.currentTime * 1e3);
      return distort({ contextTime: this.currentTime, performanceTime: Math.floor(ms / resolutionMs) * resolutionMs });
    }
  };
  const ignore = () => {};
  const output = new Output(ignore, ignore, resolutionMs * 1e6);
  const { context, stamps } = output;
  performance.now = () => renderedMs(context.currentTime);
  /** Plays for a while, after which the page must expect sound this long after it is rendered. */
  const expectLatency = (secs, latencyMs, toleranceMs = 0.1 + resolutionMs) => {
    for (let turn = 0; turn < secs * 20; turn += 1) {
      context.currentTime += (Math.ceil(2_400 / frames) * frames) / 48_000;
      output.look();
    }
    const foundMs = stamps.localAt(context.currentTime * 1e9) / 1e6 - renderedMs(context.currentTime);
    assert.ok(Math.abs(foundMs - latencyMs) < toleranceMs, `${foundMs} ms instead of ${latencyMs} ms`);
  };
  return { output, context, stamps, expectLatency };
}

for (const [name, userAgent] of Object.entries({ ...WEBKIT, ...OTHERS })) {
  test(`${name} counts the output latency once, also after a switch to Bluetooth`, () => {
    const { context, expectLatency } = device({ userAgent, outputLatency: 0.015 });
    expectLatency(5, 15);
    context.outputLatency = 0.18;
    expectLatency(0.2, 180);
  });
}

test('a WebKit that reports no latency gets the default', () => {
  for (const outputLatency of [undefined, 0]) device({ userAgent: WEBKIT.safari, outputLatency }).expectLatency(5, 40);
});

const WRONG_STAMPS = {
  'run ahead, as in WebKitGTK 2.50': (it) => ({ ...it, performanceTime: it.performanceTime + 1e3 * it.contextTime }),
  'are divided by the sample rate, as in Safari 16': (it) => ({ ...it, contextTime: it.contextTime / 48_000 }),
  'are a second ahead': (it) => ({ ...it, performanceTime: it.performanceTime + 1e3 }),
  'are a second behind': (it) => ({ ...it, performanceTime: it.performanceTime - 1e3 }),
  'stay zero': () => ({ contextTime: 0, performanceTime: 0 }),
  'are empty': () => ({}),
  'are not numbers': () => ({ contextTime: NaN, performanceTime: NaN }),
  'stand still': (it) => (it.contextTime < 1 ? it : { contextTime: 1, performanceTime: 8_000.3 }),
  'jump every other second': (it) => ({ ...it, contextTime: it.contextTime + 5 * (Math.floor(it.contextTime) % 2) }),
};
for (const [name, distort] of Object.entries(WRONG_STAMPS)) {
  test(`stamps that ${name} are not trusted`, () => {
    const { stamps, expectLatency } = device({ userAgent: WEBKIT.safari, outputLatency: 0.015, distort });
    for (let secs = 0; secs < 30; secs += 3) expectLatency(3, 15, 1);
    assert.ok(Math.abs(stamps.drift - 80e-6) < 20e-6, `a drift of ${stamps.drift}`);
  });
}

test('a few wrong stamps do not cost the precision of the others', () => {
  const distort = (it) => ({ ...it, performanceTime: it.contextTime % 1 < 0.15 ? 0 : it.performanceTime + 7 });
  device({ userAgent: OTHERS.chrome, outputLatency: 0.015, distort }).expectLatency(5.5, 22);
});

test('WebKitGTK gets the latency of its buffer', () => {
  const userAgent = 'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/605.1.15 Version/60.5 Safari/605.1.15';
  device({ userAgent, outputLatency: 0, distort: Object.values(WRONG_STAMPS)[0] }).expectLatency(5, 60, 1);
});

test('a clock with steps of 1 ms causes no false underrun and hides no real one', () => {
  for (const ppm of [-100, -20, 0, 5, 50, 100]) {
    for (const frames of [128, 480, 960, 1024]) {
      const { context, stamps, expectLatency } = device({
        userAgent: WEBKIT.safari,
        outputLatency: 0.015,
        resolutionMs: 1,
        ppm,
        frames,
      });
      expectLatency(300, 15);
      assert.equal(stamps.steps, 0, `${ppm} ppm, buffers of ${frames} frames`);
      context.outputLatency += 0.003;
      expectLatency(0.2, 18);
      assert.equal(stamps.steps, 1);
    }
  }
});

test("Chromium's device gets no exact zeros, unless the page is hidden and has been silent for half an hour", (t) => {
  const { output, context } = device({ userAgent: OTHERS.chrome, outputLatency: 0.015 });
  const levelAfter = (minutes) => {
    for (let secs = 0; secs < 60 * minutes; secs += 1) {
      context.currentTime += 1;
      output.look();
    }
    return offsets.findLast(({ secs }) => secs <= context.currentTime).value;
  };
  const level = levelAfter(0);
  assert.ok(level > 0 && level < 2 ** -17, `${level} must round to 0 in 16 bits`);
  assert.equal(levelAfter(90), level);

  document.hidden = true;
  t.after(() => Object.assign(document, { hidden: false }));
  assert.equal(levelAfter(29), level);
  assert.equal(levelAfter(2), 0);
  output.resume();
  assert.equal(levelAfter(0), level);
});

test('in Chromium, the volume and the gate have an input while no song plays, so their fades end', () => {
  const { context } = device({ userAgent: OTHERS.chrome, outputLatency: 0.015 });
  const [volume] = context.gains;
  assert.equal(volume.hasInput, true);
});
