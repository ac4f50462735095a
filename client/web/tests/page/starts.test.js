// When a waiting row will play.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startOf } from '../../state/starts.js';

/** The first entry starts to fade out at 54 s. */
const spans = [{ song: { entry: 1 } }, { song: { entry: 2 }, tail: { song: { entry: 1 }, position_ns: 54e9 } }];
const current = { entry: 1, length_ms: 60_000 };
const PLAYING = { current, positionMs: 34_000, live: null, state: { repeat: 'off', spans }, isPlaying: true };

test('a row starts after the current song’s handover and the rows before it, also after a pause', () => {
  assert.deepEqual(startOf(100_000, PLAYING), { hold: null, inMs: 120_000 });
  assert.deepEqual(startOf(0, { ...PLAYING, isPlaying: false }), { hold: 'pause', inMs: 20_000 });
});

test('a row has no time while it is passed over, or behind live sound or a repeated song', () => {
  assert.deepEqual(startOf(null, PLAYING), { hold: 'passed-over', inMs: Infinity });
  assert.deepEqual(startOf(0, { ...PLAYING, live: {} }), { hold: 'live', inMs: Infinity });
  assert.deepEqual(startOf(0, { ...PLAYING, state: { repeat: 'one' } }), { hold: 'repeat', inMs: Infinity });
});
