// When the page asks for a song's waveform, in simulated time.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { UNANSWERED } from '../../net/failure.js';
import { waveformPeaks } from '../../state/waveform.js';

const TICK_MS = 500;

let nowMs = 0;
performance.now = () => nowMs;

/** Reads a track's peaks at each tick, as a timeline does, and returns the last ones. */
async function show(peaksOf, track, durationMs) {
  for (const untilMs = nowMs + durationMs; nowMs < untilMs; nowMs += TICK_MS) {
    peaksOf(track);
    await setImmediate();
  }
  return [...peaksOf(track)];
}

test('a failed fetch is repeated until it succeeds', async () => {
  let fetches = 0;
  const get = async () => (++fetches < 3 ? Promise.reject(UNANSWERED) : { bytes: [1, 2] });
  const peaksOf = waveformPeaks({ get }, () => {});

  assert.deepEqual(await show(peaksOf, 'a', 60_000), [1, 2]);
  assert.equal(fetches, 3);
});

test('a song without a waveform is asked for ever less often, and does not delay the next song', async () => {
  const paths = [];
  const get = async (path) => {
    paths.push(path);
    return path === '/audio/b/waveform' ? { bytes: [3] } : Promise.reject(UNANSWERED);
  };
  const peaksOf = waveformPeaks({ get }, () => {});

  assert.deepEqual(await show(peaksOf, 'a', 600_000), []);
  assert.equal(paths.length, 9);
  assert.deepEqual(await show(peaksOf, 'b', TICK_MS), [3]);
});

test('a late response is not shown for the next song', async () => {
  const answers = [];
  const peaksOf = waveformPeaks({ get: () => new Promise((resolve) => answers.push(resolve)) }, () => {});
  peaksOf('a');
  peaksOf('b');
  answers[0]({ bytes: [1] });

  assert.deepEqual(await show(peaksOf, 'b', 10_000), []);
  assert.equal(answers.length, 2);
});
