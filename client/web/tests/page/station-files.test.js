// How the page cuts a long file of stations into requests.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PART_BYTES_MAX, stationParts } from '../../state/station-files.js';

const stations = Array.from({ length: 500 }, (_, number) => ({
  number,
  name: `Café ${number}.`,
  url: `http://radio.example/${'x'.repeat(100)}/${number}.mp3`,
}));
const each = (write) => stations.map(write).join('');

const m3u = each(({ name, url }) => `#EXTINF:-1 tvg-logo="${url}",${name}\r\n${url}\r\n`);
const plsFiles = each(({ number, url }) => `File${number}=${url}\n`);
const plsTitles = each(({ number, name }) => `Title${number}=${name}\n`);
const tracks = each(({ name, url }) => `<track><location>${url}</location><title>${name}</title></track>`);

const FILES = [
  { format: 'M3U', start: '#EXT', bytes: Buffer.from(`#EXTM3U\n${m3u}`) },
  { format: 'M3U in UTF-16', start: '#EXT', bytes: Buffer.from(`\ufeff${m3u}`, 'utf16le') },
  { format: 'PLS', start: '[playlist]', bytes: Buffer.from(`[playlist]\n${plsFiles}${plsTitles}`) },
  { format: 'XSPF', start: '<playlist>', bytes: Buffer.from(`<playlist><trackList>${tracks}</trackList></playlist>`) },
];

for (const { format, start, bytes } of FILES) {
  test(`each station of a long ${format} file is in one part, with its name`, () => {
    const { parts, skipped } = stationParts(bytes);
    assert.equal(skipped, 0);
    assert.ok(parts.every((part) => part.length <= PART_BYTES_MAX && part.startsWith(start)));

    const texts = parts.map((part) => Buffer.from(part, 'latin1').toString());
    for (const { name, url } of stations) {
      assert.equal(texts.filter((text) => text.includes(url) && text.includes(name)).length, 1, name);
    }
  });
}

test('a short file is sent as it is', () => {
  assert.deepEqual(stationParts(Buffer.from('Caf\xe9', 'latin1')), { parts: ['Caf\xe9'], skipped: 0 });
});

test('local files are counted, and fill no part that the node would refuse', () => {
  const file = Buffer.from(`${'Music/song.mp3\n'.repeat(5000)}http://radio.example/\n`);
  assert.deepEqual(stationParts(file), { parts: ['http://radio.example/\n'], skipped: 5000 });
});
