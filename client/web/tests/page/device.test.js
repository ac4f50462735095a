// The page as a device, beside a node whose answers come late or get lost.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settled } from 'node:timers/promises';

import { PlayReporter } from '../../net/plays.js';
import { Gate } from '../../sound/gate.js';
import { Speaker } from '../../sound/speaker.js';

globalThis.addEventListener = () => {};
globalThis.document = { addEventListener() {} };

/** Keeps each call until the test answers it. */
function slowNodes() {
  const calls = [];
  const post = (path, request) => new Promise((resolve, reject) => calls.push({ path, request, resolve, reject }));
  return { post, calls, last: (method) => calls.findLast((call) => call.path.endsWith(method)) };
}

test('a page fades in before its hand-off is answered, and out at the logged instant', async () => {
  const [nodes, gate, ramps, volumes] = [slowNodes(), new Gate(), [], []];
  const gain = {
    setValueAtTime: () => gain,
    linearRampToValueAtTime: (level, secs) => ramps.push([level, Math.round(secs * 1e3)]),
  };
  const output = { gate: { gain }, rate: 1_000, earliest: () => 1_020 };
  const report = () => ({ need_ns: 40e6, played_since_ns: 0.5e9 });
  const player = { gate, state: 'joining', nowNs: () => 1e9, report, listen() {} };
  player.turn = () => [player.onTurn(), gate.apply(output, { originNs: 0, stepNs: 1e6 })];
  const speaker = new Speaker(nodes, player, { onChange() {}, onVolume: (percent) => volumes.push(percent) });
  const answer = (method, revision, own) => {
    const row = { id: speaker.id, room: 'R', sounds: false, at_ms: 0, take: 0, volume: 100, muted: false, ...own };
    nodes.last(method).resolve({ revision, speakers: [row, { id: 'far', room: 'R', sounds: true, delay_ms: 200 }] });
    return settled();
  };
  speaker.enter('R', { silent: true });
  speaker.here();
  await settled();
  await answer('Attach', 1);
  await answer('Watch', 1);
  assert.deepEqual([nodes.last('Take'), gain.value], [undefined, 0]);
  player.state = 'playing';
  await answer('Watch', 2);
  await answer('Watch', 3);
  assert.deepEqual([nodes.last('Take').request.at_ms, ramps], [1_300, [[1, 1_350]]]);
  assert.equal(nodes.last('Take').request.was_asked, false);
  await answer('Watch', 5, { take: 1, at_ms: 2_000, volume: 30 });
  await answer('Take', 4, { take: 1, sounds: true, at_ms: 1_300 });
  assert.deepEqual([ramps.slice(1), volumes, speaker.sounds], [[[0, 2_050]], [30], false]);
});

/** A silent page at second 20 of shared time, whose user has just asked for the sound. */
async function takingPage(heardNs) {
  const nodes = slowNodes();
  let nowNs = 20e9;
  const report = () => ({ need_ns: 40e6, played_since_ns: heardNs });
  const player = { gate: new Gate(), state: 'remote', nowNs: () => nowNs, report, turn: () => player.onTurn() };
  player.listen = () => (player.state = 'playing');
  const speaker = new Speaker(nodes, player, { onChange() {} });
  speaker.enter('R', { silent: true });
  await settled();
  const own = { id: speaker.id, room: 'R', sounds: false, at_ms: 500, take: 0, volume: 100, muted: false };
  nodes.last('Attach').resolve({ revision: 1, speakers: [own] });
  await settled();

  speaker.here();
  player.turn();
  const turnAt = (ns) => {
    nowNs = ns;
    player.turn();
  };
  return { nodes, gate: player.gate, turnAt };
}

test('a page whose time is unconfirmed sounds first, and then names an instant that has passed', async () => {
  const { nodes, gate, turnAt } = await takingPage(6e9);
  assert.deepEqual([gate.fromNs, nodes.last('Take')], [20.14e9, undefined]);

  turnAt(20.14e9);
  assert.equal(nodes.last('Take').request.at_ms, 501);
});

test('a hand-off that an outage holds up is repeated with an instant that has passed', async (context) => {
  const { nodes, turnAt } = await takingPage(19e9);
  assert.equal(nodes.last('Take').request.at_ms, 20_140);

  context.mock.method(globalThis, 'setTimeout', (run) => run());
  nodes.last('Take').reject({ outcome: 'unknown' });
  await settled();
  turnAt(23e9);
  const { take, at_ms: atMs } = nodes.last('Take').request;
  assert.deepEqual({ take, atMs }, { take: 1, atMs: 501 });
});

test('after shared time has stepped back, a new output sounds if the page has the sound', () => {
  const levelAfterStep = (hasSound) => {
    const gate = new Gate();
    gate.followEpoch(1);
    gate.reset(false);
    if (hasSound) gate.open(60e9, 59e9);

    const gain = { setValueAtTime: () => gain, linearRampToValueAtTime() {} };
    gate.followEpoch(2);
    gate.apply({ gate: { gain }, rate: 1_000, earliest: () => 1_020 }, { originNs: 0, stepNs: 1e6 });
    return gain.value;
  };

  assert.deepEqual([levelAfterStep(true), levelAfterStep(false)], [1, 0]);
});

test('a reloaded page removes its old self, and a duplicated tab leaves the original alone', async (context) => {
  const kept = new Map();
  globalThis.sessionStorage = { getItem: (key) => kept.get(key), setItem: (key, value) => kept.set(key, value) };
  const load = () => {
    const page = new EventTarget();
    context.mock.method(globalThis, 'addEventListener', (type, listener) => page.addEventListener(type, listener));
    // The request with which a page leaves is lost.
    const nodes = { ...slowNodes(), postOnExit() {} };
    const player = { gate: new Gate(), state: 'remote', turn: () => player.onTurn() };
    const speaker = new Speaker(nodes, player, { onChange() {} });
    speaker.enter('R', { silent: true });
    return { nodes, id: speaker.id, fire: (type) => page.dispatchEvent(new Event(type)) };
  };
  const removedBy = async (page, other) => {
    await settled();
    const speakers = [page, other].map(({ id }) => ({ id, room: 'R', at_ms: 0, take: 0, volume: 100, muted: false }));
    for (const method of ['Attach', 'Watch']) {
      page.nodes.last(method).resolve({ revision: 1, speakers });
      await settled();
    }
    return page.nodes.last('Detach')?.request.speaker;
  };

  const first = load();
  first.fire('pagehide');
  const reloaded = load();
  assert.equal(await removedBy(reloaded, first), first.id);

  reloaded.fire('pagehide');
  reloaded.fire('pageshow');
  assert.equal(await removedBy(load(), reloaded), undefined);
});

test('a page repeats its report of plays until a node answers', async (context) => {
  const [nodes, player, timers] = [slowNodes(), {}, []];
  context.mock.method(globalThis, 'setTimeout', (run) => timers.push(run));
  const plays = new PlayReporter(nodes, player, () => 'Sam');
  plays.enter('R');
  for (let ms = 0; ms < 20_000; ms += 50) player.onHeard({ entry: 7, track: 'ab', from_ms: ms, until_ms: ms + 50 });
  assert.equal(nodes.calls.length, 0);
  plays.enter('other');
  nodes.last('Record').reject({ outcome: 'unknown' });
  await settled();
  timers.at(-1)();
  const batch = { room: 'R', user: 'Sam', spans: [{ entry: 7, track: 'ab', from_ms: 0, until_ms: 20_000 }] };
  assert.deepEqual([nodes.calls[0].request, nodes.calls[1].request], [batch, batch]);
});

test('a page shows a notice of the node once', async (context) => {
  const nodes = slowNodes();
  const player = {};
  const shown = [];
  context.mock.method(globalThis, 'setTimeout', () => 0);
  const plays = new PlayReporter(nodes, player, () => '');
  plays.onNotice = (text) => shown.push(text);
  plays.enter('R');
  for (const reply of [{}, { notice: 'Connect again' }, { notice: 'Connect again' }, { notice: '' }]) {
    player.onHeard({ entry: 7, track: 'ab', from_ms: 0, until_ms: 50 });
    plays.enter('R');
    nodes.last('Record').resolve(reply);
    await settled();
  }
  assert.deepEqual(shown, ['Connect again']);
});
