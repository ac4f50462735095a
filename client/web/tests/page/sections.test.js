// The queue's headings, at every page boundary.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TITLES } from '../../state/list-titles.js';
import { HEADINGS_MAX, publicTitle, withHeadings } from '../../state/sections.js';

const range = (from, count) => Array.from({ length: Math.max(0, count) }, (_, index) => from + index);

function page([requests, listed, picks], offset, limit, isWhole = true) {
  const from = Math.max(0, offset - HEADINGS_MAX);
  const rows = range(from, Math.min(limit + HEADINGS_MAX, requests + listed + picks - from)).map((at) => ({ at }));
  const order = { isWhole, requests, from_list: listed, picks, list: { title: 'Blue' }, radio: '', rows };
  const shown = withHeadings(order, offset, limit);
  return [shown.rows.map(({ title, at }) => title ?? at), shown.total];
}

test('any page is a slice of the whole list', () => {
  const sizes = [0, 1, 2, 7];
  const part = (title, from, count) => (count > 0 ? [title, ...range(from, count)] : []);
  for (const [a, b, c] of sizes.flatMap((a) => sizes.flatMap((b) => sizes.map((c) => [a, b, c])))) {
    const all = [...part('Requests', 0, a), ...part('Next from Blue', a, b), ...part('Autoplay', a + b, c)];
    for (const offset of range(0, all.length + 5))
      assert.deepEqual(page([a, b, c], offset, 4), [all.slice(offset, offset + 4), all.length]);
  }
});

test('the end of 100,000 songs needs only its own rows', () =>
  assert.deepEqual(page([2, 100_000, 1], 100_003, 60), [[100_001, 'Autoplay', 100_002], 100_006]));

test('entries alone have no headings', () => assert.deepEqual(page([5, 0, 0], 4, 60, false), [[4], 5]));

test('a public title leaves out the words of a search', () => {
  assert.equal(publicTitle(`${TITLES.search}lanturn`), 'a search');
  assert.equal(publicTitle('All songs'), 'All songs');
});
