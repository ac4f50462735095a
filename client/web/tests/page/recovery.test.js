// How the player handles an audio clock that freezes, runs at a wrong rate or is closed, on simulated time.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLICK_SPANS, clicks } from '../../sound/clicks.js';

const RATE = 48_000;
const STEP_MS = 10;
const BUFFER_FRAMES = 512;
const ignore = () => {};

let nowMs = 1_000;
performance.now = () => nowMs;
Date.now = () => nowMs;
// The tests call the player's `turn` themselves.
globalThis.setTimeout = () => 0;
const userActivation = { isActive: false };
Object.defineProperty(globalThis, 'navigator', { value: { userAgent: 'AppleWebKit/605', userActivation } });
globalThis.document = { addEventListener: ignore, hidden: false, visibilityState: 'visible' };
globalThis.Audio = class {
  addEventListener = ignore;
};

const param = { setTargetAtTime: ignore, linearRampToValueAtTime: ignore };
param.setValueAtTime = param.cancelScheduledValues = () => param;
class Node {
  gain = param;
  connect = (next) => next;
  start = ignore;
  stop = ignore;
}
globalThis.AudioBufferSourceNode = Node;
const { Player } = await import('../../sound/player.js');

/** As in WebKit's AudioContext.cpp, its state changes later than the call, and on iOS it first starts only inside a tap. */
class Context {
  state = 'suspended';
  sampleRate = RATE;
  outputLatency = 0.02;
  /** The speed of its clock. */
  speed;
  /** Whether `suspend` corrects its speed. */
  isCurable = false;
  resumes = 0;
  #frames = 0;
  #renderedMs = 0;
  #next = [];
  #isAllowed;
  createGain = () => new Node();
  createBuffer = (_, length) => ({ getChannelData: () => new Float32Array(length) });

  constructor(speed, needsTap) {
    this.speed = speed;
    this.#isAllowed = !needsTap;
  }

  get currentTime() {
    return (Math.floor(this.#frames / BUFFER_FRAMES) * BUFFER_FRAMES) / RATE;
  }

  getOutputTimestamp() {
    return { contextTime: this.currentTime, performanceTime: Math.floor(this.#renderedMs) };
  }

  resume() {
    this.resumes += 1;
    this.#isAllowed ||= userActivation.isActive;
    return this.become(this.#isAllowed ? 'running' : this.state);
  }

  suspend() {
    if (this.isCurable) this.speed = 1;
    return this.become('suspended');
  }

  close() {
    return this.become('closed');
  }

  become(state) {
    return new Promise((resolve) => this.#next.push({ state, resolve }));
  }

  step() {
    if (this.state === 'running' && this.speed > 0) {
      this.#frames += (this.speed * STEP_MS * RATE) / 1e3;
      this.#renderedMs = nowMs - (1e3 * (this.#frames % BUFFER_FRAMES)) / RATE / this.speed;
    }
    const { state = this.state, resolve = ignore } = this.#next.shift() ?? {};
    resolve();
    if (state === this.state || this.state === 'closed') return;
    this.state = state;
    this.onstatechange?.();
  }
}

/** A page that has played for a while. `speeds` are those of the contexts that it makes after the first. */
async function playing({ needsTap = false, speeds = [] } = {}) {
  const contexts = [];
  globalThis.AudioContext = class extends Context {
    constructor() {
      super(speeds[contexts.length - 1] ?? 1, needsTap);
      contexts.push(this);
    }
  };
  document.hidden = false;
  const map = { localNs: 0, sharedNs: 0, drift: 0 };
  const clock = { map, drift: 0, steps: 0, resolutionNs: 1e6, roundTripNs: 0, steer: ignore, boundNs: () => 0 };
  const player = new Player(clock, {});
  player.clicks = { spans: CLICK_SPANS, source: clicks };
  const page = {
    player,
    contexts,
    tap() {
      userActivation.isActive = true;
      player.listen();
      userActivation.isActive = false;
    },
    /** Returns the states that the player has had meanwhile. */
    async pass(secs) {
      const states = new Set();
      for (let ms = 0; ms < 1e3 * secs; ms += STEP_MS) {
        nowMs += STEP_MS;
        for (const context of contexts) context.step();
        await null;
        if (ms % 50 === 0) player.turn();
        states.add(player.state);
      }
      return [...states];
    },
    /** It plays for some seconds without a dropout, and expects its sound when that comes. */
    async expectMusic(contextCount) {
      const { underruns } = player.report();
      assert.deepEqual(await page.pass(3), ['playing']);
      const report = player.report();
      assert.deepEqual([report.underruns, contexts.length], [underruns, contextCount]);
      assert.ok(report.need_ns > 50e6 && report.need_ns < 90e6, `a need of ${report.need_ns} ns`);
    },
  };
  page.tap();
  await page.pass(1);
  await page.expectMusic(1);
  return { ...page, first: contexts[0] };
}

test('a clock that is frozen after a call is restarted, and nothing is resumed during the call', async () => {
  const { first, pass, expectMusic } = await playing({ needsTap: true });
  for (let call = 0; call < 2; call += 1) {
    const { resumes } = first;
    first.become('interrupted');
    assert.deepEqual(await pass(5), ['blocked']);
    assert.equal(first.resumes, resumes);
    Object.assign(first, { speed: 0, isCurable: true }).become('running');
    assert.ok(!(await pass(2.5)).includes('playing'));
    await pass(1);
    await expectMusic(1);
  }
});

test('a clock that a restart does not fix is replaced', async () => {
  const { first, pass, expectMusic } = await playing();
  first.speed = 0;
  assert.deepEqual(await pass(5), ['playing', 'blocked']);
  await expectMusic(2);
  assert.equal(first.state, 'closed');
});

for (const [name, options] of Object.entries({ 'needs a tap': { needsTap: true }, 'is frozen too': { speeds: [0] } })) {
  test(`if the replacement ${name}, the page asks for a tap, and makes a context in it`, async () => {
    const { player, contexts, first, pass, tap, expectMusic } = await playing(options);
    first.speed = 0;
    await pass(1.2);
    assert.deepEqual(await pass(30), ['blocked']);
    player.listen();
    assert.equal(contexts.length, 2);
    tap();
    await pass(0.5);
    await expectMusic(3);
  });
}

test('a context that the browser has closed is replaced', async () => {
  const { first, pass, expectMusic } = await playing();
  first.close();
  await pass(0.5);
  await expectMusic(2);
});

test('a page that was itself stopped does not take its clock for frozen', async () => {
  const { player, first, pass, expectMusic } = await playing();
  const { resumes } = first;
  player.turn();
  nowMs += 60_000;
  player.turn();
  await pass(1);
  await expectMusic(1);
  assert.equal(first.resumes, resumes);
});

for (const speed of [44.1 / 48, 48 / 44.1, 0.5]) {
  test(`a clock at ${speed.toFixed(2)} of its rate is restarted, then replaced`, async () => {
    for (const isCurable of [true, false]) {
      const { first, pass, expectMusic } = await playing();
      Object.assign(first, { speed, isCurable });
      await pass(isCurable ? 9 : 15);
      await expectMusic(isCurable ? 1 : 2);
    }
  });
}

test('a wrong rate is followed in a hidden page, and where every context has it', async () => {
  const speed = 44.1 / 48;
  const { first, pass, expectMusic } = await playing({ speeds: [speed] });
  document.hidden = true;
  first.speed = speed;
  await pass(20);
  await expectMusic(1);
  document.hidden = false;
  await pass(12);
  await expectMusic(2);
});

test('a rate that is a little wrong is followed', async () => {
  for (const speed of [0.98, 0.995, 1.001, 1.01]) {
    const { first, pass, expectMusic } = await playing();
    first.speed = speed;
    await pass(15);
    await expectMusic(1);
  }
});

test('underruns are not taken for a wrong rate', async () => {
  const { first, pass, expectMusic } = await playing();
  const { resumes } = first;
  for (const secs of [0.1, 0.5, 0.2, 0.05, 0.4, 0.3, 0.1, 0.6]) {
    first.speed = 0;
    await pass(secs);
    first.speed = 1;
    await pass(1.3);
  }
  await expectMusic(1);
  assert.equal(first.resumes, resumes);
});
