// The queue of a device that plays by itself, and the library that its downloads make.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ITEMS_MAX, LocalQueue } from '../../local/queue.js';
import { answer } from '../../offline/catalog.js';

const songs = (letters) => [...letters].map((id) => ({ id }));
const queueOf = (letters, index) =>
  new LocalQueue(
    {},
    songs(letters).map((song) => ({ song })),
    index,
  );
const order = (queue) => queue.items.map((it) => (it === queue.current ? `[${it.song.id}]` : it.song.id)).join('');

test('requests play before the rest of the list, also through a shuffle and its end', () => {
  const queue = queueOf('abcde', 2);
  queue.request(songs('XY'), false);
  queue.request(songs('Z'), false);
  queue.request(songs('W'), true);
  assert.equal(order(queue), 'ab[c]WXYZde');
  let key = 1;
  queue.shuffle(true, () => (key /= 2));
  assert.equal(order(queue), '[c]WXYZedba');
  queue.shuffle(false);
  assert.equal(order(queue), 'ab[c]WXYZde');
});

test('edits keep the current song, and repeat decides what follows the last', () => {
  const queue = queueOf('abcd', 1);
  queue.move(queue.items[2]);
  queue.remove(queue.items.slice(0, 2));
  assert.equal(order(queue), '[b]dc');
  queue.jump(queue.items[2]);
  const follows = (repeat) => Object.assign(queue, { repeat }).following?.song.id;
  assert.deepEqual(['off', 'all', 'one'].map(follows), [undefined, 'b', 'c']);
  assert.throws(() => queue.request(songs('x'.repeat(ITEMS_MAX)), false), /10,000/);
});

const artists = [{ id: 'artist-1', name: 'Ilse Dvořák' }];
const song = (number, title) => ({
  id: `song-${number}`,
  number,
  title,
  artists,
  artist: artists[0].name,
  album: 'Tides',
  album_id: 'album-1',
  length_ms: 5,
});
const lists = [
  {
    id: 'playlist-1',
    title: 'Trip',
    songs: [song(2, 'Salt'), song(1, 'Wind'), song(2, 'Salt')],
    playlist: { role: 'owner' },
  },
  { id: 'likes', title: 'Liked songs', songs: [song(3, 'Amber')] },
];
const titles = (method, query) => {
  const { rows, entries } = answer(lists, method, query);
  return (rows ?? entries.map((it) => it.row ?? it.song)).map((row) => row.title).join();
};

test('songs of several downloads make up their album and artist', () => {
  assert.equal(titles('Catalog/List', { type: 'song', within: 'album-1' }), 'Wind,Salt,Amber');
  assert.equal(answer(lists, 'Catalog/Get', { ids: ['album-1'] }).rows[0].length_ms, 15);
  assert.equal(titles('Catalog/Search', { words: 'DVORAK', limit: 3 }), 'Ilse Dvořák,Tides,Amber');
  assert.equal(
    titles('Browse/Page', { type: 'song', arrangement: { order: 'name', reverse: true }, offset: 1 }),
    'Salt,Amber',
  );
});

test('a playlist keeps its order and cannot be edited, and what is not here gets no answer', () => {
  assert.equal(titles('Playlists/Show', { playlist: 'playlist-1' }), 'Salt,Wind,Salt');
  assert.equal(answer(lists, 'Playlists/Show', { playlist: 'playlist-1' }).playlist.role, '');
  assert.equal(answer(lists, 'Playlists/Show', { playlist: 'playlist-2' }), undefined);
  assert.equal(answer(lists, 'Catalog/Get', { ids: ['album-2'] }), undefined);
  assert.equal(answer(lists, 'Playlists/Like', { ids: ['song-1'] }), undefined);
});
