// How a search's matches are grouped.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { otherGroups, songGroup } from '../../views/library/search-groups.js';

const rowsOf = (...ids) => ids.map((id) => ({ id, type: id.split('-')[0] }));
const songs = (count) => rowsOf(...Array.from({ length: count }, (_, index) => `song-${index}`));
const idsOf = (rows) => rows.map(({ id }) => id);

test('no group repeats the top result, or a match that two searches have found', () => {
  const matches = rowsOf('album-1', 'genre-1', 'album-2', 'song-1', 'artist-1', 'album-1', 'album-3', 'album-2');
  const groups = otherGroups(matches).map(({ rows }) => idsOf(rows));
  assert.deepEqual(groups, [['artist-1'], ['album-2', 'album-3'], ['genre-1']]);
  assert.deepEqual(idsOf(songGroup(songs(3)).rows), ['song-1', 'song-2']);
});

test('songs make room only if other groups follow', () => {
  const alone = songGroup(songs(10));
  assert.equal(alone.rows.length, 9);
  assert.equal(alone.hasMore, false);

  const withAlbum = songGroup([...songs(10), ...rowsOf('album-1')]);
  assert.equal(withAlbum.rows.length, 5);
  assert.equal(withAlbum.hasMore, true);
});

test('no matches give no groups', () => {
  assert.deepEqual(otherGroups([]), []);
  assert.deepEqual(songGroup([]), { rows: [], hasMore: false });
});
