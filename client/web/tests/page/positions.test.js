// When the page saves the position in an episode, and which line or chapter is current.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PositionSaver } from '../../net/positions.js';
import { cuesAt } from '../../sound/cues.js';
import { minutes } from '../../ui/minutes.js';

function listener() {
  const saved = [];
  const saver = new PositionSaver(({ track, positionMs }) => saved.push(`${track} ${minutes(positionMs)}`));
  let nowMs = 0;
  /** A null track is silence. */
  const hear = (track, fromSecs, secs) => {
    for (let ms = 0; ms <= 1000 * secs; ms += 500, nowMs += 500)
      saver.observe(nowMs, track && { track, positionMs: 1000 * fromSecs + ms });
  };
  return { saved, saver, hear };
}

test('a position is saved every 15 s, at a pause, and when another episode starts', () => {
  const { saved, hear } = listener();
  hear('a', 3580, 34);
  hear(null, 0, 60);
  hear('a', 10, 4);
  hear('b', 0, 15);
  assert.deepEqual(saved, ['a 59:55', 'a 1:00:10', 'a 1:00:14', 'a 0:14', 'b 0:15']);
});

test('playing briefly from the start does not replace the saved position', () => {
  const { saved, hear } = listener();
  hear('a', 0, 1);
  hear(null, 0, 1);
  assert.deepEqual(saved, []);
});

test('closing a paused page does not overwrite what another device saved', () => {
  const { saved, saver, hear } = listener();
  hear('a', 60, 5);
  hear(null, 0, 600);
  saver.flush();
  assert.deepEqual(saved, ['a 1:05']);
});

test('lines with the same time are current together, and none is current before the first', () => {
  const cues = [100, 200, 200, 300].map((ms) => ({ start_ms: ms }));
  const ranges = [0, 100, 199.9, 200, 9e9].map((ms) => Object.values(cuesAt(cues, ms)).join('..'));
  assert.deepEqual(ranges, ['0..0', '0..1', '0..1', '1..3', '3..4']);
  assert.deepEqual(cuesAt([], 5), { first: 0, end: 0 });
});
