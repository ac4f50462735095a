// Which songs count as one, for a request and for the marks on rows.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isSameFile, isSameRecording } from '../../state/same-song.js';

const song = { title: 'Flare', artist: 'Ann', album: 'Dawn', length_ms: 157_000 };

test('a title is the same recording only if it is as long', () => {
  assert.ok(isSameRecording(song, { ...song, album: 'Hits', length_ms: 158_200 }));
  assert.ok(!isSameRecording(song, { ...song, length_ms: 239_000 }));
  assert.ok(!isSameRecording(song, { ...song, artist: 'Bo' }));
  assert.ok(isSameRecording({ ...song, track: 'aa' }, { title: 'Retagged', track: 'aa' }));
});

test('hashes tell files apart, and tags do until a song has one', () => {
  assert.ok(!isSameFile({ ...song, track: 'aa' }, { ...song, track: 'bb' }));
  assert.ok(isSameFile({ ...song, track: '' }, { ...song, track: 'bb' }));
  assert.ok(!isSameFile(song, { ...song, album: 'Hits', track: 'bb' }));
});
