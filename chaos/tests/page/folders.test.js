// Which dropped files are songs, and in which order they are queued.

import assert from 'node:assert/strict';
import { File } from 'node:buffer';
import { test } from 'node:test';
import { AlbumOrder, findSongs } from '../../../client/web/state/folders.js';

globalThis.File = File;
const file = (path) => Object.assign(new File([], path.split('/').at(-1)), { webkitRelativePath: path });

test('folders give their songs in natural order, and discs share an album', async () => {
  const found = await findSongs(
    ['A/CD 2/1.FLAC', 'A/CD 1/10.flac', 'A/CD 1/2.flac', 'A/cover.jpg', 'A/._1.flac', 'rip.log'].map(file),
  );
  assert.deepEqual(
    found.map(({ folder, path }) => `${folder}:${path}`),
    ['A:A/CD 1/2.flac', 'A:A/CD 1/10.flac', 'A:A/CD 2/1.FLAC'],
  );
});

test('every order of arrival gives album order, and the first track does not wait', () => {
  const album = [
    [1, 1],
    [1, 2],
    [1, 4],
    [2, 1],
    [2, 2],
  ].map(([disc, number]) => ({ album: 'A', disc, number }));
  const orders = (rest) =>
    rest.length === 0
      ? [[]]
      : rest.flatMap((song) => orders(rest.filter((other) => other !== song)).map((tail) => [song, ...tail]));
  for (const arrivals of orders(album)) {
    const order = new AlbumOrder();
    const early = arrivals.flatMap((song) => order.push(song));
    assert.deepEqual([early, order.finish()], [album.slice(0, 2), album.slice(2)]);
  }
});
