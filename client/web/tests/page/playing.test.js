// How the page determines what a room is playing, with a node and without one.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { playingOf } from '../../state/playing.js';

const SONG = { entry: 1, added_by: { id: null, name: 'ann' } };
const ANNOUNCEMENT = { entry: 2, added_by: { id: Buffer.from('jam-announcement').toString('hex'), name: 'x' } };
const station = (hold) => ({ stream: 50, hold });
const room = (fields) => ({ spans: [{ playing: true }], ...fields });

test('the node says what a sound forbids, even of a kind that the page does not know', () => {
  const playing = playingOf(room({ now_playing: { kind: 'jingle', entry: 1, forbids: ['seek'] } }), SONG);
  assert.deepEqual([playing.id, playing.entry, playing.live, playing.isPlaying], [1, SONG, null, true]);
  assert.deepEqual([playing.forbids('seek'), playing.forbids('like')], [true, false]);
});

test('live sound replaces the song, whether or not the node says so', () => {
  for (const told of [{ kind: 'live', entry: 50, forbids: ['seek'] }, undefined]) {
    for (const live of [station(null), station('paused')]) {
      const playing = playingOf(room({ spans: [{ playing: false }], live, now_playing: told }), ANNOUNCEMENT);
      assert.deepEqual([playing.id, playing.entry, playing.live, playing.interruptedStation], [50, null, live, null]);
      assert.equal(playing.isPlaying, live.hold === null);
      assert.deepEqual([playing.forbids('seek'), playing.forbids('guest_control')], [true, false]);
    }
  }
});

test('an interrupted station is not the current sound', () => {
  const live = station('interrupted');
  for (const told of [{ kind: 'song', entry: 1, forbids: [] }, undefined]) {
    const playing = playingOf(room({ live, now_playing: told }), SONG);
    assert.deepEqual([playing.id, playing.entry, playing.live, playing.interruptedStation], [1, SONG, null, live]);
  }
});

test('without a node, the sound follows the queue as it moves on', () => {
  const state = room({ now_playing: { kind: 'song', entry: 1, forbids: [] } });
  const next = playingOf(state, ANNOUNCEMENT);
  assert.deepEqual([next.id, next.forbids('guest_control')], [2, true]);

  const ended = playingOf(state, null);
  assert.deepEqual([ended.id, ended.entry, ended.forbids('go_back')], [0, null, false]);
});

test('nothing plays outside a room', () => {
  const playing = playingOf(null, null);
  assert.deepEqual([playing.id, playing.live, playing.isPlaying], [0, null, false]);
});
