// Which position a downloaded episode gets when two devices have moved it.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { conflictOf, rivalIn, yieldsTo } from '../../offline/position.js';

const MINUTE = 60_000;
const song = { length_ms: 60 * MINUTE };
const at = (minutes) => ({ song, position_ms: minutes * MINUTE, finished: false });
const finished = { song, position_ms: 0, finished: true };

test('the further position wins, unless the other is a later rewind', () => {
  const winner = (here, elsewhere, later) => {
    const position = { knownMs: 20 * MINUTE, hereMs: here * MINUTE, movedUnix: 100 };
    return yieldsTo(position, elsewhere * MINUTE, later === 'here' ? 50 : 150) ? elsewhere : here;
  };
  const winners = (here, elsewhere) => ['here', 'elsewhere'].map((later) => winner(here, elsewhere, later));

  assert.deepEqual(winners(21, 50), [50, 50]);
  assert.deepEqual(winners(50, 21), [50, 50]);
  assert.deepEqual(winners(3, 60), [3, 60]);
  assert.deepEqual(winners(50, 3), [50, 3]);
  assert.deepEqual(winners(19.75, 50), [50, 50], 'one step back is no rewind');
});

test("a device's own position is no rival, even if its answer was lost or the cluster took it for the end", () => {
  assert.equal(rivalIn({ knownMs: 20 * MINUTE }, at(20)), undefined);
  assert.equal(rivalIn({ knownMs: 0, sentMs: 50 * MINUTE }, at(50)), undefined);
  assert.equal(rivalIn({ knownMs: 60 * MINUTE - 10_000 }, finished), undefined);
  assert.equal(rivalIn({ knownMs: 20 * MINUTE }, finished), 60 * MINUTE);
  assert.equal(rivalIn({ knownMs: 20 * MINUTE }, at(0)), 0);
});

test('both positions are kept unless they are near each other', () => {
  assert.deepEqual(conflictOf(0, MINUTE), { conflict: { hereMs: 0, elsewhereMs: MINUTE } });
  assert.deepEqual(conflictOf(0, 20_000), {});
});
