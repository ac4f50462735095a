// The silence that a new clock epoch causes.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { interruptedNs } from '../../sound/timeline.js';

test('an interruption counts for as long as it overlaps a turn, and a pause does not', () => {
  const spans = [
    { from_ns: 0, until_ns: 100, playing: true },
    { from_ns: 100, until_ns: 300, playing: false, interrupted: true },
    { from_ns: 300, until_ns: 400, playing: true },
    { from_ns: 400, until_ns: null, playing: false },
  ];
  assert.equal(interruptedNs(spans, 0, 90), 0);
  assert.equal(interruptedNs(spans, 90, 140), 40);
  assert.equal(interruptedNs(spans, 50, 350), 200);
  assert.equal(interruptedNs(spans, 350, 900), 0);
});
