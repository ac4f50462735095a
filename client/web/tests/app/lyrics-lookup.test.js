// An operator turns on the lookup of lyrics, which arrive from a stand-in for LRCLIB while the song is shown.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { writeSong } from './collection.js';
import { Lrclib } from './lrclib.js';
import { ann, party, sam, server, start, stop } from './pair.js';
import { until } from './server.js';
import { HOSTILE } from './words.js';

const SONG = { title: 'Ebb & Flow', artist: 'Owls', album: 'Blue Hour', secs: 200 };
const QUERY = { track_name: SONG.title, artist_name: SONG.artist, album_name: SONG.album, duration: '200' };
const LINE = 'The tide goes out';
const RECORD = {
  trackName: SONG.title,
  artistName: SONG.artist,
  albumName: SONG.album,
  duration: 201,
  syncedLyrics: `[00:01.00] ${LINE}\n[00:09.00] ${HOSTILE}`,
};

const skip = !process.env.LRCLIB_PYTHON && 'LRCLIB_PYTHON must name a Python that has the package lrclibapi';
test('an independent client understands the stand-in, and sends the query that Jam sends', { skip }, async () => {
  const service = new Lrclib([RECORD]);
  await service.start();
  const script = fileURLToPath(new URL('lrclib_client.py', import.meta.url));
  const ask = async (secs) => {
    const words = ['-B', script, `http://${service.address}/api`, SONG.title, SONG.artist, SONG.album, `${secs}`];
    return JSON.parse((await promisify(execFile)(process.env.LRCLIB_PYTHON, words)).stdout);
  };

  const found = await ask(SONG.secs);
  assert.deepEqual(service.requests, [QUERY]);
  assert.deepEqual([found.track_name, found.duration, found.instrumental], [SONG.title, 201, false]);
  assert.equal(found.synced_lyrics, RECORD.syncedLyrics);
  assert.equal(found.plain_lyrics, `${LINE}\n${HOSTILE}`);
  assert.equal(await ask(SONG.secs + 9), null);
});

describe('with a node', () => {
  const service = new Lrclib([RECORD]);

  before(async () => {
    await service.start();
    writeSong(`${server.music}/Owls/1.wav`, SONG);
    await start({ 'allow-fetch': service.address });
    // The switch keeps this address, so the real service is never asked.
    const { url } = server.jam('library', 'lyrics', 'off', '--lrclib-url', `http://${service.address}`);
    assert.equal(url, `http://${service.address}`);
  });
  after(stop);

  test('lyrics arrive while the song is shown, and an operator removes them', async () => {
    const room = await party('Ebb Flow');
    await ann.tap('#open-lyrics');
    await ann.says('.stage', 'Jam reads them from tags');

    await ann.go('/server/library');
    await ann.says('#view', `${service.address} learns this server’s IP address`);
    await ann.lacks('#lyrics-lookup:checked');
    await ann.audit('lyrics-lookup');
    assert.deepEqual(service.requests, []);

    let answer;
    service.gate = new Promise((resolve) => {
      answer = resolve;
    });
    await ann.tap('#lyrics-lookup');
    await until('the request', () => service.requests.length > 0);
    await ann.tap('#open-lyrics');
    await ann.says('.stage', 'no lyrics yet');
    answer();
    await ann.says('.lyrics', LINE);
    await ann.says('.lyrics', HOSTILE);
    await ann.says('.stage', 'Lyrics from LRCLIB');
    await ann.audit('looked-up-lyrics');

    await sam.go('/lyrics');
    await sam.says('.lyrics', LINE);
    await sam.lacks('#lyrics-menu');
    await sam.go(`/j/${room}/screen`);
    await sam.says('#wall .lyrics', LINE);
    assert.deepEqual(service.requests, [QUERY]);

    await ann.choose('More', 'Remove wrong lyrics', '.stage');
    await ann.says('.stage', 'Jam reads them from tags');
    await ann.tap('#undo');
    await ann.says('.lyrics', LINE);
    assert.deepEqual(service.requests, [QUERY, QUERY]);
  });
});
