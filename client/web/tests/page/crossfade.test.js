// The samples that the page plays during crossfades and skips, against the formula.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Mixer } from '../../sound/mixer.js';
import { currentForMs } from '../../state/starts.js';
import { mixOf, openPage, song } from './crossfade-stage.js';
import { pass, signal, world, worst } from './live-stage.js';

const RATE = 48_000;
/** A shift by one frame is off by 0.02. */
const EXACT = 0.001;
/** The length of the ramp with which the page follows a change. */
const RAMP_MS = 5;
const OPUS = [24, 96, 160, 256];

const ns = (secs) => Math.round(1e9 * secs);

/**
 * The spans of a room that starts now. After `inSecs`, song a fades into b for 3 s, and both cross into another
 * segment meanwhile. `at` gives the instant of a second of the fade.
 */
function room({ inSecs = 2, renditions = OPUS, peak = 0.5, incoming = 'b' } = {}) {
  const handoverMs = world.nowMs + 1e3 * inSecs;
  const at = (secs) => ns(handoverMs / 1e3 + secs);
  const a = song('a', renditions, -300);
  const b = { ...song(incoming, renditions, 150), entry: 2 };

  const tail = { song: a, position_ns: ns(53.5), length_ns: ns(3), outgoing_peak: peak, incoming_peak: 0.9 * peak };
  const first = { from_ns: at(-20), until_ns: at(0), playing: true, position_ns: ns(33.5), song: a };
  const second = { from_ns: at(0), until_ns: at(46), playing: true, position_ns: ns(14), song: b, tail };
  const gapless = [
    { ...first, until_ns: at(6.5) },
    { from_ns: at(6.5), until_ns: at(66.5), playing: true, position_ns: 0, song: b },
  ];

  const assertSamples = (due, fromSecs, toSecs) => {
    const error = worst(at(fromSecs) / 1e6, at(toSecs) / 1e6, due);
    assert.ok(error < EXACT, `from ${fromSecs} s to ${toSecs} s: off by ${error}`);
  };

  return {
    first,
    second,
    gapless,
    spans: [first, second],
    at,
    passUntil: (secs) => pass((at(secs) / 1e6 - world.nowMs) / 1e3),
    assertSamples,
    assertPlays: (spans, fromSecs, toSecs) => assertSamples(mixOf(spans), fromSecs, toSecs),
    /** Asserts a linear ramp from one mix to the other, which begins at `secs`. */
    assertChanges(before, after, secs) {
      const oldMix = mixOf(before);
      const newMix = mixOf(after);
      const due = (frame) => {
        const share = Math.min(1, Math.max(0, ((frame * 1e9) / RATE - at(secs)) / (1e6 * RAMP_MS)));
        return (1 - share) * oldMix(frame) + share * newMix(frame);
      };
      assertSamples(due, -1, 4);
    },
  };
}

/** A page that has been playing a room's plan. */
async function playing(untilSecs, pageOptions, roomOptions) {
  const page = openPage(pageOptions);
  const fade = room(roomOptions);
  page.player.follow(fade.spans, null);
  await fade.passUntil(untilSecs);
  return { ...page, fade };
}

for (const [quality, renditions, bitrate] of [
  ['saver', OPUS, '24'],
  ['automatic', OPUS, '160'],
  ['highest', OPUS, '256'],
  ['automatic', [], 'original'],
]) {
  test(`a fade follows the formula at the quality ${bitrate}`, async () => {
    const { player, served, fade } = await playing(4, { quality }, { renditions });
    fade.assertPlays(fade.spans, -1, 4);
    assert.equal(served.at(-1).bitrate, bitrate);

    const { state, silences } = player.report();
    assert.deepEqual({ state, silences }, { state: 'playing', silences: 0 });
  });
}

test('loud songs are lowered while their sum could clip', async () => {
  const { fade } = await playing(4, {}, { peak: 1 });
  fade.assertPlays(fade.spans, -1, 4);
});

test('a song fades into itself', async () => {
  const { fade } = await playing(4, {}, { incoming: 'a' });
  fade.assertPlays(fade.spans, -1, 4);
});

test('a locked phone fades without timers', async () => {
  const { fade } = await playing(-7, { isHidden: true }, { inSecs: 15 });
  world.isLocked = true;
  await fade.passUntil(4);
  fade.assertPlays(fade.spans, -7, 4);
});

test('a speaker delay moves both songs', async () => {
  const { player, fade } = await playing(-1.5);
  player.setTrim(100);
  await fade.passUntil(4);
  const mix = mixOf(fade.spans);
  fade.assertSamples((frame) => mix(frame + 0.1 * RATE), -1, 4);
});

test('a page that joins in mid-fade plays both songs', async () => {
  const { player } = openPage();
  const fade = room({ inSecs: -0.5 });
  player.follow([fade.second], null);
  await fade.passUntil(4);
  fade.assertPlays(fade.spans, 1, 4);
});

test('a fade continues when another node sends the spans and the songs', async () => {
  const { player, refused, served } = openPage();
  const fade = room({ inSecs: -0.5, renditions: [] });
  player.follow([fade.second], null);
  await fade.passUntil(0.6);
  refused.add('http://a');
  await fade.passUntil(1.5);
  player.follow([structuredClone(fade.second)], null);
  await fade.passUntil(4);

  fade.assertPlays(fade.spans, 1.25, 4);
  assert.equal(served.at(-1).origin, 'http://b');
});

for (const [missing, heard] of [
  ['a', 'the current song fades in'],
  ['b', 'the tail fades out'],
]) {
  test(`${heard} while the other song is missing`, async () => {
    const { player, refused } = openPage();
    const fade = room({ inSecs: 0 });
    refused.add(missing);
    player.follow([fade.second], null);
    await fade.passUntil(4);

    const alone = structuredClone(fade.second);
    (missing === 'a' ? alone.tail : alone).song.gain_mb = -Infinity;
    fade.assertPlays([alone], 1.25, 4);
  });
}

for (const isHidden of [false, true]) {
  const page = isHidden ? 'a hidden page' : 'a visible page';

  test(`${page} follows a plan that comes just before its handover`, async () => {
    const { player } = openPage({ isHidden });
    const fade = room();
    player.follow(fade.gapless, null);
    await fade.passUntil(-0.2);
    player.follow(fade.spans, null);
    await fade.passUntil(4);
    fade.assertPlays(fade.spans, -1, 4);
  });

  test(`${page} plays on when the plan vanishes just before its handover`, async () => {
    const { player, fade } = await playing(-0.2, { isHidden });
    player.follow(fade.gapless, null);
    await fade.passUntil(4);
    fade.assertPlays(fade.gapless, -1, 4);
  });
}

for (const [command, change] of [
  ['a pause', { playing: false, position_ns: ns(15.25) }],
  ['a seek', { playing: true, position_ns: ns(16) }],
]) {
  test(`${command} during a fade ramps both songs down`, async () => {
    const { player, fade } = await playing(1);
    // Between two frames, so that rounding cannot decide at which one the ramp begins.
    const next = { from_ns: fade.at(1.25) - 10_000, until_ns: null, song: fade.second.song, ...change };
    const spans = [{ ...fade.second, until_ns: next.from_ns }, next];
    player.follow(spans, null);
    await fade.passUntil(4);
    fade.assertChanges(fade.spans, spans, 1.25);
  });
}

test('an edit of the queue leaves a fade as it is', async () => {
  const { player, fade } = await playing(1);
  const added = { from_ns: fade.at(46), until_ns: null, playing: true, position_ns: 0, song: song('c', OPUS) };
  player.follow([structuredClone(fade.second), added], null);
  await fade.passUntil(4);
  fade.assertPlays(fade.spans, -1, 4);
});

for (const [when, secs] of [
  ['before', -1],
  ['during', 1],
  ['at the end of', 2.5],
  ['after', 3.25],
]) {
  test(`a skip of the last song ${when} a fade lowers all that sounds`, async () => {
    const { player, fade } = await playing(secs);
    const untilNs = fade.at(secs + 0.625);
    const begun = fade.spans.filter((span) => span.from_ns < untilNs);
    const spans = [
      ...begun.slice(0, -1),
      { ...begun.at(-1), until_ns: untilNs, fade_out_ns: ns(0.4) },
      { from_ns: untilNs, until_ns: null, playing: false, position_ns: 0, song: null },
    ];
    player.follow(spans, null);
    await fade.passUntil(4);
    fade.assertPlays(spans, -1, 4);
  });
}

test('long before a fade, the page has the tail, the start of the fade, and the start for a skip', async () => {
  const { served } = await playing(-12, { quality: 'saver' }, { inSecs: 15 });
  const indexes = (wanted) => served.filter(({ track }) => track === wanted).map(({ index }) => index);
  assert.ok(indexes('a').includes(11));
  assert.deepEqual(indexes('b').slice(1, 4), [0, 2, 3]);
});

test('a song stays current until its handover', () => {
  const { spans, gapless, first, second } = room();
  const entryOf = ({ song }) => ({ entry: song.entry, length_ms: 60_000 });
  assert.equal(currentForMs(entryOf(first), spans), 53_500);
  assert.equal(currentForMs(entryOf(second), spans), 60_000);
  assert.equal(currentForMs(entryOf(first), gapless), 60_000);
});

test('the tail takes a song over in phase while the playhead is being steered', () => {
  const sound = new Float32Array(2 * RATE);
  let earliest = 0;
  const buffers = [];
  const play = (from, [samples]) => {
    const buffer = { from, samples: samples.slice(), rampFrom: Infinity };
    buffers.push(buffer);
    return { fadeOut: (rampFrom) => Object.assign(buffer, { rampFrom }) };
  };
  const read = ({ track }, fromNs, toNs) => {
    const first = Math.floor((fromNs * RATE) / 1e9) - 100;
    const samples = new Float32Array(Math.ceil(((toNs - fromNs) * RATE) / 1e9) + 200);
    if (track === 'a') samples.set(samples.map((_, frame) => signal(first + frame)));
    return { sampleRate: RATE, first, channels: [samples, samples], version: track };
  };

  const fade = room({ inSecs: 1 });
  const mixer = new Mixer({ rate: RATE, earliest: () => earliest, play });
  for (; earliest < RATE; earliest += RATE / 20) {
    // After the first turn, the clock is corrected by half a period of the sine.
    const line = { originNs: fade.at(-1) + (earliest && 1.6e6), stepNs: 1e9 / RATE, steps: 0 };
    while (mixer.turn(fade.spans, { read }, line, 0.3));
  }
  for (const { from, samples, rampFrom } of buffers) {
    for (const [index, sample] of samples.entries()) {
      sound[from + index] += sample * Math.min(1, Math.max(0, 1 - (from + index - rampFrom) / (48 * RAMP_MS)));
    }
  }

  // In a pure sine, each sample follows from the two before it.
  const factor = signal(2) / signal(1);
  const around = sound.subarray(0.98 * RATE, 1.02 * RATE);
  const kinks = around
    .subarray(2)
    .map((sample, index) => Math.abs(sample - factor * around[index + 1] + around[index]));
  assert.ok(Math.max(...around) > 0.3);
  assert.ok(Math.max(...kinks) < 1e-4, `a kink of ${Math.max(...kinks)}`);
});
