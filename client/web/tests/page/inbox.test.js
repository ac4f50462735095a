// The texts of inbox items.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sentence } from '../../views/social/wording.js';

const says = (names, item) =>
  sentence({ from: names.map((name) => ({ name })), from_total: names.length, ...item })
    .map((part) => part.name ?? part)
    .join('');

test('a large import is one short sentence', () => {
  const item = { kind: 'arrivals', added: 5000, from_total: 40 };
  assert.equal(says(['A', 'B', 'C'], item), '5,000 new songs by A, B, C, and 37 others');
  assert.equal(says(['A'], { kind: 'arrivals', added: 1 }), '1 new song by A');
});

test('edits name only what happened', () => {
  const item = { kind: 'edits', added: 0, removed: 1, moved: 2, renamed: true };
  assert.equal(says(['A', 'B'], item), 'A and B edited a playlist · 1 song removed · 2 songs moved · renamed');
});
