// The page has one word for a shared room.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

const OTHER_WORDS = /\brooms?\b|\b(a|the|this|your|’s) jam\b|\bjams\b/i;

test('a shared room is called a party, and never a room or a jam', () => {
  const texts = Object.values(JSON.parse(readFileSync(new URL('../../languages/en.json', import.meta.url), 'utf8')));
  // "Jam" with a capital is the product.
  const withoutNames = (text) => text.replace(/\{\{\w+\}\}|\bJam\b/g, '');
  const offending = texts.filter((text) => OTHER_WORDS.test(withoutNames(text)));
  assert.deepEqual(offending, []);
});
