// The defaults of the schedule's form, and the warnings of its list.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { proposedSpeakers } from '../../views/schedules/proposal.js';
import { isOwnZone, warningsOf, willFire } from '../../views/schedules/wording.js';

const speaker = (id, more) => ({ id, room: '', is_running: true, is_own: false, ...more });
const proposed = (...house) => proposedSpeakers(house, 'ROOM').map(({ id }) => id);

test('a new time proposes the speakers of its room, or else one that is likely to play', () => {
  const own = speaker('own', { is_own: true });
  const off = speaker('off', { is_own: true, is_running: false });
  assert.deepEqual(proposed(own, speaker('a', { room: 'ROOM' }), speaker('b', { room: 'ROOM' })), ['a', 'b']);
  assert.deepEqual(proposed(off, speaker('shared'), own), ['own']);
  assert.deepEqual(proposed(off, speaker('shared')), ['shared']);
  assert.deepEqual(proposed(off), ['off']);
  assert.deepEqual(proposed(), []);
});

test('a time that cannot fire promises no date', () => {
  const time = { id: 2, next_unix: 1e10 };
  const warned = (partly) => ({ without_music: [], warnings: [{ time: 2, partly, text: 'It is in trouble' }] });
  assert.deepEqual(warningsOf(time, warned(false)), ['It is in trouble']);
  assert.equal(willFire(time, warned(false)), false);
  assert.equal(willFire(time, warned(true)), true);
  assert.deepEqual(warningsOf(time, { without_music: [], warnings: [] }), []);
});

test('Etc/UTC and UTC are one zone', () => {
  assert.ok(isOwnZone('Etc/UTC', 'UTC'));
  assert.ok(isOwnZone('UTC', 'Etc/UTC'));
  assert.ok(!isOwnZone('Europe/London', 'UTC'));
});
