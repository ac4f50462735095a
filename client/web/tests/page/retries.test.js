// How often the page asks a node that keeps refusing, in simulated time.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';

import { Room } from '../../net/room.js';
import { Songs } from '../../sound/songs.js';

const MINUTE_MS = 60_000;
const BUSY = { code: 'busy', message: '', outcome: 'later', wait_ms: null };
const FAILURES = [BUSY, { ...BUSY, wait_ms: 0 }, { ...BUSY, wait_ms: 1 }, { ...BUSY, outcome: 'unknown' }];
const EXPIRED = { ...BUSY, code: 'token_expired', outcome: 'refused' };
const [WELCOME, ALIVE] = [
  { type: 'welcome', origins: [] },
  { type: 'alive', stale_ms: null },
];

let nowMs = 0;
const timers = new Set();
performance.now = () => nowMs;
globalThis.clearTimeout = (timer) => timers.delete(timer);
globalThis.setTimeout = (run, ms) => {
  const timer = { run, atMs: nowMs + Math.max(1, ms || 0) };
  timers.add(timer);
  return timer;
};
beforeEach(() => timers.clear());

async function advance(ms) {
  const untilMs = nowMs + ms;
  for (;;) {
    await setImmediate();
    const [next] = [...timers].sort((a, b) => a.atMs - b.atMs);
    nowMs = Math.min(untilMs, next?.atMs ?? untilMs);
    if (next?.atMs !== nowMs) return;
    timers.delete(next);
    next.run();
  }
}

/** A room at a node that sends the messages `answer(request)`, and a sign of life each second. */
function visit(answer) {
  const [sockets, requests] = [[], []];
  globalThis.WebSocket = class {
    constructor() {
      sockets.push(this);
      setTimeout(() => this.onopen?.(), 1);
      setTimeout(() => this.beat(), 1_000);
    }
    beat() {
      this.deliver(ALIVE);
      if (this.onmessage) setTimeout(() => this.beat(), 1_000);
    }
    deliver(message) {
      setTimeout(() => this.onmessage?.({ data: JSON.stringify(message) }), 1);
    }
    send(text) {
      requests.push(JSON.parse(text));
      for (const message of answer(requests.at(-1))) this.deliver(message);
    }
    close() {}
  };
  const nodes = { origin: 'http://127.0.0.1', learn() {}, async recover() {} };
  return { room: new Room(nodes, {}, () => {}), sockets, requests };
}

test('the link stays stale while the page tries other nodes', async () => {
  ALIVE.stale_ms = 5_000;
  const { room, sockets } = visit(() => [WELCOME]);
  await advance(2_000);
  const links = new Set([room.link]);
  room.addEventListener('change', () => links.add(room.link));
  await advance(MINUTE_MS);
  ALIVE.stale_ms = null;
  assert.deepEqual([[...links], sockets.length > 5], [['stale'], true]);
  await advance(5_000);
  assert.equal(room.link, 'live');
});

function assertWithin(count, least, most) {
  assert.ok(least <= count && count <= most, `${count} attempts, not ${least} to ${most}`);
}

for (const error of [...FAILURES, EXPIRED]) {
  const name = `${error.outcome}, wait ${error.wait_ms}`;

  test(`a socket that is accepted and then closed backs off (${name})`, async () => {
    const { sockets } = visit(() => [WELCOME, ALIVE, { type: 'bye', error }]);
    await advance(MINUTE_MS);
    assertWithin(sockets.length, 20, 70);
  });

  test(`a fetch of audio backs off (${name})`, async () => {
    let fetches = 0;
    const get = async () => {
      fetches += 1;
      throw error;
    };
    const song = { entry: 1, track: 'a', frames: 480_000, sample_rate: 48_000, renditions: [] };
    new Songs({ get }, () => {}).follow([{ from_ns: 0, position_ns: 0, playing: true, song }], 0);
    await advance(MINUTE_MS);
    assertWithin(fetches, 20, 70);
  });
}

for (const error of [...FAILURES, { ...BUSY, code: 'session_expired', outcome: 'refused' }]) {
  test(`a command backs off and gives up (${error.outcome}, wait ${error.wait_ms})`, async () => {
    const replies = { hello: WELCOME, open: { type: 'answer' }, command: { type: 'answer', error } };
    const { room, requests } = visit(({ type }) => [replies[type]]);
    const failures = [];
    room.send({ kind: 'skip' }).catch(({ code }) => failures.push(code));
    await advance(MINUTE_MS);
    assertWithin(requests.filter(({ type }) => type === 'command').length, 2, 101);
    assert.deepEqual(failures, [error.code]);
  });
}

test('a socket waits as long as the node asks', async () => {
  const { sockets } = visit(() => [{ type: 'bye', error: { ...BUSY, wait_ms: 25_000 } }]);
  await advance(MINUTE_MS);
  assert.equal(sockets.length, 3);
});

test('a final refusal is not retried', async () => {
  const { room, sockets } = visit(() => [{ type: 'bye', error: { ...EXPIRED, code: 'not_member' } }]);
  await advance(MINUTE_MS);
  assert.deepEqual([sockets.length, room.failure.code], [1, 'not_member']);
});

test('a connection that was stable is replaced at once', async () => {
  let reply = { type: 'bye', error: BUSY };
  const { sockets } = visit(() => [reply]);
  await advance(MINUTE_MS);
  reply = WELCOME;
  await advance(MINUTE_MS);
  const before = sockets.length;
  sockets.at(-1).onclose();
  await advance(100);
  assert.equal(sockets.length, before + 1);
});

test('changes apply to what a node sent last, also while that node is behind', async () => {
  const [a, b, c] = [1, 2, 3].map((entry) => ({ entry }));
  const whole = (revision, entries) => ({ type: 'room', revision, spans: [], entries });
  const change = { type: 'change', of: 'room', set: { revision: 6 }, lists: { entries: [[1, 2], c, [0, 1]] } };
  const { room, requests } = visit(() => [WELCOME, whole(5, []), whole(4, [a, b]), change]);
  await advance(100);
  assert.equal(requests[0].changes, true);
  assert.deepEqual(room.state, whole(6, [b, c, a]));
});
