// The names that the node gives in English, on a Japanese page.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

const texts = JSON.parse(readFileSync(new URL('../../languages/ja.json', import.meta.url), 'utf8'));
globalThis.jamLanguage = { locale: 'ja', idOf: (key) => key, texts };
const { shownTitle } = await import('../../texts.js');
const { zoneName } = await import('../../views/schedules/wording.js');

test('a song or a playlist without a name is translated, but an artist’s "Untitled" is not', () => {
  const title = 'Untitled';
  assert.equal(shownTitle({ title, artist: '' }), texts.Untitled);
  assert.equal(shownTitle({ type: 'playlist', title, artist: 'ann' }), texts.Untitled);
  assert.equal(shownTitle({ type: 'song', title, artist: 'Interpol' }), title);
  assert.equal(shownTitle({ type: 'artist', title }), title);
});

test('a time zone has its name and its city, or else its id', () => {
  assert.match(zoneName('America/New_York'), /^[^ -~]+ \(New York\)$/);
  assert.deepEqual(['UTC', 'Etc/GMT+5', 'Mars/Olympus'].map(zoneName), ['UTC', 'Etc/GMT+5', 'Mars/Olympus']);
});
