// Which covers stand for a playlist.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asTiles, distinctCovers, sampleCovers } from '../../state/mosaic.js';

/** One song for each letter, which names its album. A dash is a song without a cover. */
const songsOf = (letters) =>
  [...letters].map((album, index) => ({ album_id: album, cover: album === '-' ? '' : `song-${index}` }));
const albumsOf = (songs) => songs.map((song) => song.album_id).join('');

async function sample(letters) {
  const songs = songsOf(letters);
  let requests = 0;
  const covers = await sampleCovers(async (offset, limit) => {
    requests += 1;
    return { rows: songs.slice(offset, offset + limit), total: songs.length };
  });
  return { albums: albumsOf(covers), requests };
}

test('an album counts once, and songs without a cover do not count', () => {
  assert.equal(albumsOf(distinctCovers(songsOf('-aab-acde'))), 'abcd');
});

test('a mixed, a short or an empty playlist takes one request', async () => {
  assert.deepEqual(await sample('abcde'.repeat(100)), { albums: 'abcd', requests: 1 });
  assert.deepEqual(await sample('aab'), { albums: 'ab', requests: 1 });
  assert.deepEqual(await sample(''), { albums: '', requests: 1 });
});

test('a playlist of whole albums is sampled along its length', async () => {
  const letters = [...'abcd'].map((album) => album.repeat(15)).join('');
  assert.equal((await sample(letters)).albums, 'abcd');
  assert.deepEqual(await sample('a'.repeat(10_000)), { albums: 'a', requests: 5 });
});

test('equal tiles never touch', () => {
  const tiles = ['', 'a', 'ab', 'abc', 'abcd'].map((covers) => asTiles([...covers]).join(''));
  assert.deepEqual(tiles, ['', 'a', 'abba', 'abca', 'abcd']);
});
