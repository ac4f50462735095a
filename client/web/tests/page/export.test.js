// How the page joins the parts of the data export.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readExport } from '../../net/export.js';

test('a part that goes back replaces all parts from its index on', async () => {
  const parts = {
    '': { index: 0, text: '[0', next: 'a' },
    a: { index: 1, text: ',"old"', next: 'b' },
    b: { index: 2, text: ',"old"', next: 'c' },
    c: { index: 1, text: ',"néw"]', next: '' },
  };
  const file = await readExport(async (cursor) => parts[cursor]);
  assert.equal(await file.text(), '[0,"néw"]\n');
});
