// When the page loads the user's playlists again.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { followRevision } from '../../views/playlists/revision.js';

/** Follows a node whose revision the test sets. `poll` stands for the timer. */
function follow() {
  const state = { revision: 1, isShown: true, fails: false, refreshes: 0, poll: null };
  const view = new AbortController();
  globalThis.document = { hidden: false, addEventListener() {} };
  globalThis.addEventListener = () => {};
  globalThis.setInterval = (poll) => {
    state.poll = poll;
  };
  globalThis.clearInterval = () => {
    state.poll = null;
  };

  followRevision({
    signal: view.signal,
    isShown: () => state.isShown,
    read: async () => ({ revision: state.revision }),
    refresh: async () => {
      if (state.fails) throw new Error('no node answers');
      state.refreshes += 1;
    },
  });
  return { state, view };
}

test('each revision is loaded once, when it is shown', async () => {
  const { state } = follow();
  await state.poll();
  await state.poll();
  assert.equal(state.refreshes, 1);

  Object.assign(state, { revision: 2, isShown: false });
  await state.poll();
  assert.equal(state.refreshes, 1);

  state.isShown = true;
  await state.poll();
  assert.equal(state.refreshes, 2);
});

test('the next poll repeats a load that has failed', async () => {
  const { state } = follow();
  state.fails = true;
  await state.poll();
  state.fails = false;
  await state.poll();
  assert.equal(state.refreshes, 1);
});

test('leaving the view ends the polling, also in the middle of a poll', async () => {
  const { state, view } = follow();
  const polled = state.poll();
  view.abort();
  await polled;
  assert.equal(state.refreshes, 0);
  assert.equal(state.poll, null);
});
