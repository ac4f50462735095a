// Reactions on three nodes.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { PASSWORD, until } from '../server.js';
import { Trio } from '../trio.js';

const trio = new Trio();
let token;
let room;

function post(at, path, message) {
  const origin = `http://${trio.addresses[at]}`;
  const headers = { origin, 'content-type': 'application/json', ...(token && { authorization: `Bearer ${token}` }) };
  return fetch(`${origin}/web/${path}`, { method: 'POST', headers, body: JSON.stringify(message) });
}

const react = (at, kind) => post(at, 'api/Party/React', { room, kind, user: 'Somebody else' });

/** A reaction may be lost, so this repeats it until it is read. */
const passes = (from, to, kind, after = 0) =>
  until(`${kind} from node ${from} at node ${to}`, async () => {
    await react(from, kind);
    const read = await post(to, 'api/Party/Reactions', { room, after });
    return read.ok && (await read.json()).reactions.find((it) => it.kind === kind);
  });

before(async () => {
  await trio.start(() => []);
  room = (await trio.jam('create', 'Friday')).room;
  const session = await post(0, 'session', {
    action: 'log_in',
    attempt: 'ab'.repeat(32),
    name: 'Ann',
    password: PASSWORD,
  });
  token = (await session.json()).login.access_token;
});
after(() => trio.remove());

test('reactions pass between any two nodes under the sender’s name, and leave the room as it is', async () => {
  const { revision } = await trio.jam('status');
  for (const [at, kind] of ['heart', 'fire', 'clap'].entries())
    assert.equal((await passes(at, (at + 1) % 3, kind)).by, 'Ann');
  assert.deepEqual([(await trio.jam('status')).revision, revision > 0], [revision, true]);
});

test('unknown reactions and too many are refused', async () => {
  assert.match(await (await react(0, 'boo')).text(), /must be one of/);
  await until('the rate limit', async () => (await (await react(0, 'heart')).text()).includes('too many reactions'));
});

test('after a change of leader, a wall continues from its last reaction', async () => {
  const { id } = await passes(1, 2, 'dance');
  const { leader } = await trio.jam('cluster', 'status');
  await trio.nodes[leader - 1].kill();
  assert.equal((await passes(leader % 3, (leader + 1) % 3, 'laugh', id)).by, 'Ann');
});
