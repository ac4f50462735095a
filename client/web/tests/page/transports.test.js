// The page's choice between a WebSocket and polling, and polling on a bad network, in simulated time.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';

import { dialEarly } from '../../net/early-sockets.js';
import { Nodes } from '../../net/nodes.js';
import { Probes } from '../../net/probes.js';
import { Room } from '../../net/room.js';
import { Clock } from '../../sound/clock.js';
import { sharedAt } from '../../sound/filter.js';

/** Shared time is this far ahead of the page's clock. */
const OFFSET_NS = 5e12;

let nowMs = 0;
const timers = new Set();
performance.now = () => nowMs;
globalThis.clearTimeout = (timer) => timers.delete(timer);
globalThis.setTimeout = (run, ms) => {
  const timer = { run, atMs: nowMs + (ms || 0) };
  timers.add(timer);
  return timer;
};
globalThis.location = { origin: 'http://home' };
globalThis.document = { hidden: false };
globalThis.addEventListener = () => {};
beforeEach(() => timers.clear());

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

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

/** The node's side of both transports. */
class Node {
  /** The number of each command that has arrived, repeats included. */
  commands = [];
  polled = [];
  requests = 0;

  /** Starts a conversation, and returns the function that takes the page's messages. */
  talk(path, send, isClosed) {
    const beat = () => {
      if (isClosed()) return;
      send({ type: 'alive', stale_ms: null });
      setTimeout(beat, 1_000);
    };
    send({ type: 'welcome', origins: [] });
    if (path === '/web/room') beat();
    return ({ type, seq, number }) => {
      const ns = nowMs * 1e6 + OFFSET_NS;
      if (type === 'probe') send({ type: 'time', seq, received_ns: ns, sent_ns: ns, epoch: 1, bound_ns: 0 });
      if (type === 'command') this.commands.push(number);
      if (type === 'command' || type === 'open') send({ type: 'answer', revision: number });
    };
  }

  async answer(path, { socket, first = 0, received = 0, messages = [], wait = path !== '/web/poll', close }) {
    const box = this.polled[socket - 1] ?? this.#open(path);
    box.isClosed ||= close;
    for (const message of messages.slice(box.received - first)) {
      box.received += 1;
      box.take(message);
    }
    if (wait && box.sent.length <= received) await new Promise((resolve) => box.waiting.push(resolve));
    return { socket: box.id, received: box.received, first: received, messages: wait ? box.sent.slice(received) : [] };
  }

  #open(path) {
    const box = { id: this.polled.length + 1, sent: [], received: 0, waiting: [] };
    this.polled.push(box);
    const send = (message) => {
      box.sent.push(message);
      for (const wake of box.waiting.splice(0)) wake();
    };
    box.take = this.talk(path, send, () => box.isClosed);
    return box;
  }
}

/**
 * Installs a node. `dial(socket)` decides what a WebSocket does, and `carry(deliver, host)` what happens to a POST.
 * Returns it with the page's `Nodes`.
 */
function network(dial, carry = (deliver) => sleep(2).then(deliver)) {
  const node = new Node();
  globalThis.WebSocket = class {
    /** How many of the node's messages get through. */
    passes = Infinity;
    constructor(url) {
      this.path = new URL(url).pathname;
      setTimeout(() => dial(this), 1);
    }
    send(text) {
      const deliver = (message) => {
        this.passes -= 1;
        if (this.passes >= 0) setTimeout(() => this.onmessage?.({ data: JSON.stringify(message) }), 1);
      };
      if (this.take) this.take(JSON.parse(text));
      else this.take = node.talk(this.path, deliver, () => !this.onmessage);
    }
    close() {}
  };
  globalThis.fetch = async (url, { body }) => {
    const { host, pathname } = new URL(url);
    if (!body) return new Response('', { status: 426 });
    node.requests += 1;
    const reply = await carry(() => node.answer(pathname, JSON.parse(body)), host);
    return { status: 200, headers: new Headers(), text: async () => JSON.stringify(reply) };
  };
  return { node, nodes: new Nodes() };
}

const hangs = () => {};
const passes = (count) => (socket) => Object.assign(socket, { passes: count }).onopen();
const lose = () => Promise.reject(new TypeError('lost'));

/** Delays requests much more than responses, and loses, repeats or holds some of each. */
function badNetwork(seed) {
  let state = seed;
  const random = () => {
    state = (state * 48_271) % 2_147_483_647;
    return state / 2_147_483_647;
  };
  return async (deliver) => {
    await sleep(30 + 40 * random());
    if (random() < 0.05) return lose();
    if (random() < 0.01) return new Promise(hangs);
    if (random() < 0.2) sleep(300 * random()).then(deliver);
    const reply = await deliver();
    await sleep(random());
    return random() < 0.05 ? lose() : reply;
  };
}

test('a WebSocket that works causes no request', async () => {
  const { node, nodes } = network(passes(Infinity));
  const room = new Room(nodes, {}, () => {});
  await advance(20_000);
  assert.deepEqual([room.link, node.requests], ['live', 0]);
});

/** Installs a node whose WebSockets open at once, and returns them with the page's `Nodes`. */
function openingNetwork() {
  const sockets = [];
  const { nodes } = network((socket) => {
    sockets.push(socket);
    socket.close = () => Object.assign(socket, { readyState: 3 });
    socket.readyState = 1;
    socket.onopen?.();
  });
  return { nodes, sockets };
}

test('a room takes the WebSocket that was dialled early, and an unused one is closed', async () => {
  const { nodes, sockets } = openingNetwork();
  dialEarly(nodes.origin);
  await advance(1_000);
  dialEarly(nodes.origin);
  const room = new Room(nodes, {}, () => {});
  await advance(9_000);
  assert.equal(room.link, 'live');
  assert.deepEqual(
    sockets.map(({ path, readyState }) => `${path} ${readyState}`),
    ['/web/room 1', '/web/time 3'],
  );
});

test('an early WebSocket that has closed is replaced', async () => {
  const { nodes, sockets } = openingNetwork();
  dialEarly(nodes.origin);
  await advance(10);
  for (const socket of sockets) socket.onclose();
  const room = new Room(nodes, {}, () => {});
  await advance(10);
  assert.deepEqual([room.link, sockets.length], ['live', 3]);
});

test('on a distant link the first probes overlap, and later ones do not', async (context) => {
  const probes = [];
  const { nodes } = network((socket) => {
    const send = socket.send.bind(socket);
    socket.send = (text) => {
      const { type, immediate } = JSON.parse(text);
      if (type === 'probe') probes.push(immediate);
      setTimeout(() => send(text), 99);
    };
    socket.onopen();
  });
  const clock = new Clock(5_000);
  const fetchEarly = context.mock.fn();
  new Probes(nodes, {}, clock, { turn() {}, fetchEarly, report: () => ({}) }, 'phone');
  await advance(230);
  assert.deepEqual([fetchEarly.mock.callCount(), clock.bursts], [1, 0]);
  await advance(50);
  clock.steer(nowMs * 1e6, false);
  assert.deepEqual([clock.bursts, Math.round(clock.roundTripNs / 1e6)], [1, 100]);

  await advance(850);
  assert.deepEqual(probes, [...Array(9).fill(false), ...Array(7).fill(true)]);
});

for (const [name, roundTripMs] of [
  ['each burst is slow', 2_000],
  ['no probe is answered in time', 4_000],
]) {
  test(`the leader keeps hearing of a page when ${name}`, async () => {
    const reportsMs = [nowMs];
    const dial = (socket) => {
      const send = socket.send.bind(socket);
      socket.send = (text) => {
        const { type } = JSON.parse(text);
        if (type === 'report') reportsMs.push(nowMs);
        setTimeout(() => send(text), type === 'probe' ? roundTripMs : 0);
      };
      socket.onopen();
    };
    const carry = async (deliver) => {
      const reply = await deliver();
      if (reply.messages.some(({ type }) => type === 'time')) await sleep(roundTripMs);
      return reply;
    };
    const { node, nodes } = network(dial, carry);
    const answer = node.answer.bind(node);
    node.answer = (path, request) => {
      if (request.messages?.some(({ type }) => type === 'report')) reportsMs.push(nowMs);
      return answer(path, request);
    };
    new Probes(nodes, {}, new Clock(5_000), { turn() {}, fetchEarly() {}, report: () => ({}) }, 'phone');
    await advance(120_000);

    // A node passes a report on for 3 s, and the leader keeps it for 5 s.
    const gapsMs = reportsMs.map((ms, index) => (reportsMs[index + 1] ?? nowMs) - ms);
    assert.ok(Math.max(...gapsMs) < 8_000, gapsMs.join());
  });
}

for (const [name, dial, withinMs] of [
  ['hangs', hangs, 1_100],
  ['is refused', (socket) => socket.onclose(), 100],
  ['opens and carries nothing', passes(0), 1_100],
  ['carries only the welcome', passes(1), 8_000],
]) {
  test(`the page polls when each WebSocket ${name}`, async () => {
    const { node, nodes } = network(dial);
    const room = new Room(nodes, {}, () => {});
    await advance(withinMs);
    assert.equal(room.link, 'live');
    room.send({ kind: 'clear' });
    await advance(60_000);
    assert.deepEqual([room.link, node.commands, node.polled.length, nodes.proxyProblem], ['live', [1], 1, '']);
    room.close();
    await advance(100);
    assert.ok(node.polled[0].isClosed);
  });
}

test('a late WebSocket replaces polling', async () => {
  const { node, nodes } = network((socket) => setTimeout(() => socket.onopen(), 2_000));
  const room = new Room(nodes, {}, () => {});
  await advance(3_000);
  const { requests } = node;
  room.send({ kind: 'clear' });
  await advance(20_000);
  assert.deepEqual([room.link, node.commands, node.requests, node.polled[0].isClosed], ['live', [1], requests, true]);
});

test('a page that polls moves to another node', async () => {
  let lostHost = '';
  const { node, nodes } = network(hangs, (deliver, host) => sleep(2).then(host === lostHost ? lose : deliver));
  const room = new Room(nodes, {}, () => {});
  await advance(2_500);
  nodes.learn(['http://other']);
  lostHost = 'home';
  room.send({ kind: 'clear' });
  await advance(500);
  assert.deepEqual([room.link, nodes.origin, node.commands], ['live', 'http://other', [1]]);
});

test('the page gives advice while neither way connects', async () => {
  let isBlocked = true;
  const { nodes } = network(hangs, (deliver) => (isBlocked ? new Promise(hangs) : sleep(2).then(deliver)));
  const room = new Room(nodes, {}, () => {});
  await advance(12_000);
  assert.match(nodes.proxyProblem, /another browser/);
  isBlocked = false;
  await advance(8_000);
  assert.deepEqual([room.link, nodes.proxyProblem], ['live', '']);
});

for (const seed of [11, 222, 3_333]) {
  test(`on a bad network, each command gets its own answer (seed ${seed})`, async () => {
    const { node, nodes } = network(hangs, badNetwork(seed));
    const room = new Room(nodes, {}, () => {});
    const numbers = Array.from({ length: 60 }, (_, index) => index + 1);
    const revisions = [];
    for (const _ of numbers) {
      room.send({ kind: 'clear' }).then(({ revision }) => revisions.push(revision));
      await advance(700);
    }
    await advance(10_000);
    assert.deepEqual(revisions, numbers);
    // Only a new socket repeats a command, which the node then knows by its number.
    assert.ok(node.commands.length < numbers.length + node.polled.length);
  });

  test(`on a bad network, the clock stays within its bound (seed ${seed})`, async () => {
    const { nodes } = network(hangs, badNetwork(seed));
    const clock = new Clock(5_000);
    new Probes(nodes, {}, clock, { turn() {}, fetchEarly() {}, report: () => ({}) }, 'phone');
    await advance(10_000);
    for (let second = 0; second < 90; second += 1) {
      await advance(1_000);
      clock.steer(nowMs * 1e6, true);
      const errorNs = Math.abs(sharedAt(clock.map, nowMs * 1e6) - nowMs * 1e6 - OFFSET_NS);
      const boundNs = clock.boundNs(nowMs * 1e6);
      assert.ok(10e6 < errorNs && errorNs <= boundNs && boundNs < 100e6, `${errorNs} ns off, within ${boundNs}`);
    }
  });
}
