// Which songs count as one, for a request and for the marks on rows.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isSameFile, isSameRecording, likeliestRow } from '../../state/same-song.js';

const song = { title: 'Flare', artist: 'Ann', album: 'Dawn', length_ms: 157_000 };

test('a title is the same recording only if it is as long', () => {
  assert.ok(isSameRecording(song, { ...song, album: 'Hits', length_ms: 158_200 }));
  assert.ok(!isSameRecording(song, { ...song, length_ms: 239_000 }));
  assert.ok(!isSameRecording(song, { ...song, artist: 'Bo' }));
  assert.ok(isSameRecording({ ...song, track: 'aa' }, { title: 'Retagged', track: 'aa' }));
});

test('songs without an artist are the same only within their album', () => {
  const untagged = { title: 'Track 01', artist: '', album: 'Tapes A', length_ms: 100_000 };
  assert.ok(isSameRecording(untagged, { ...untagged }));
  assert.ok(!isSameRecording(untagged, { ...untagged, album: 'Tapes B' }));
});

test('two places on one album are two recordings, even with one title and length', () => {
  const first = { ...song, disc: 1, number: 1 };
  assert.ok(!isSameRecording(first, { ...first, number: 2 }));
  assert.ok(!isSameRecording(first, { ...first, disc: 2 }));
  assert.ok(isSameRecording(first, { ...first, album: 'Hits', number: 7 }));
  assert.ok(isSameRecording(first, song));
});

test('hashes tell files apart, and tags do until a song has one', () => {
  assert.ok(!isSameFile({ ...song, track: 'aa' }, { ...song, track: 'bb' }));
  assert.ok(isSameFile({ ...song, track: '' }, { ...song, track: 'bb' }));
  assert.ok(!isSameFile(song, { ...song, album: 'Hits', track: 'bb' }));
});

test('an entry marks one row, although several have its title and nearly its length', () => {
  const rows = [157_000, 158_000, 159_000].map((length_ms) => ({ ...song, length_ms }));
  const entry = { ...song, track: 'aa', length_ms: 158_020 };
  assert.equal(likeliestRow([undefined, ...rows], entry), rows[1]);

  const known = { ...song, track: 'aa' };
  assert.equal(likeliestRow([...rows, known], entry), known);
  assert.equal(likeliestRow(rows, { ...entry, title: 'Ember' }), undefined);
});
