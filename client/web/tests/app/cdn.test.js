// nginx as the cache, and `jam join` behind it. cdn-playing.test.js tests the page and the sound.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { get } from 'node:http';
import { after, before, test } from 'node:test';
import { blake3 } from '../../sound/blake3.js';
import { assertAnonymous, FAULTS, newSong, nginx, relay, served, signedLater, start, stop, trio } from './cdn.js';
import { until } from './server.js';

let song;
let other;

before(async () => {
  // Without the flag, loopback would be exempt from the default limit.
  await start(() => ['--renditions=none', '--strangers-per-address=256']);
  [song, other] = [await newSong(6), await newSong(30)];
});
after(stop);

async function ask(path, token) {
  const [answer] = await once(get(nginx + path + (token === undefined ? '' : `?token=${token}`)), 'response');
  return { status: answer.statusCode, bytes: Buffer.concat(await answer.toArray()) };
}

/** Runs a `jam join` until it has stored all of a song, and checks the files. */
async function download(name, { room, hashes }) {
  const [listener, folder] = [trio.listen(name, room), `${trio.dir}/${name}`];
  const files = () => (listener.isRunning() && existsSync(folder) ? readdirSync(folder, { recursive: true }) : []);
  for (const hash of hashes) {
    const file = await until('a segment', () => files().find((it) => it.endsWith(hash)));
    assert.equal(blake3(readFileSync(`${folder}/${file}`)), hash);
  }
  await listener.kill();
}

test('1,000 listeners with different signatures cause one origin fetch a segment', async () => {
  const [earlier, first] = [await served(), []];
  const tokens = Array.from({ length: 1000 }, (_, n) => signedLater(song, n % 3, n));
  assert.equal(new Set(tokens).size, 1000);
  const listen = async (token) => {
    for (const [index, path] of song.paths.entries()) {
      const { status, bytes } = await ask(path, token);
      first[index] ??= bytes;
      assert.ok(status === 200 && bytes.equals(first[index]), `status ${status}`);
    }
  };
  await Promise.all(tokens.map(listen));
  assert.deepEqual(first.map(blake3), song.hashes);
  assert.equal((await served()) - earlier, song.paths.length);
});

test('a cached segment needs a valid signature of its own song', async () => {
  const [[path], [token]] = [song.paths, song.tokens];
  assert.equal((await ask(other.paths[0], other.tokens[0])).status, 200);
  const invalid = {
    missing: undefined,
    empty: '',
    expired: signedLater(song, 0, -3 * 3600),
    altered: token.replace(/.(?=.{9}$)/, (it) => (it === 'A' ? 'B' : 'A')),
    extended: signedLater(song, 0, 1).replace(/[^.]+$/, token.split('.')[2]),
    foreign: other.tokens[0],
  };
  for (const cached of [path, `${path}/pcm`]) {
    assert.equal((await ask(cached, token)).status, 200);
    for (const [name, wrong] of Object.entries(invalid)) {
      const { status, bytes } = await ask(cached, wrong);
      assert.ok([401, 403].includes(status) && bytes.length < 300, `${name}: ${status}`);
    }
  }
  assert.equal((await ask(path.replace(song.track, other.track), other.tokens[0])).status, 404);
  for (const hidden of ['/check', '/metrics', `/audio/${song.track}`])
    assert.equal((await ask(hidden, token)).status, 404);
});

test('the cache may not remember a check beyond the expiry', async () => {
  const { exp } = JSON.parse(atob(song.tokens[0].split('.')[1]));
  const token = signedLater(song, 0, Math.floor(Date.now() / 1000) + 20 - exp);
  const { headers } = await fetch(`http://${trio.addresses[1]}/audio/${song.track}/check?token=${token}`);
  assert.ok(Number(headers.get('cache-control').split('max-age=')[1]) <= 20);
});

test('a login does not replace a signature, and a signature cannot fetch a new one', async () => {
  assert.equal((await trio.get(0, `/audio/${song.track}/check`)).status, 403);
  const answer = await fetch(
    `http://${trio.addresses[0]}/audio/${song.track}/original/manifest.json?token=${song.tokens[0]}`,
  );
  assert.deepEqual([answer.status, answer.headers.get('jam-cdn')], [200, null]);
});

test('jam join fetches from the cache, also after a refusal', async () => {
  for (const path of other.paths) await ask(path, other.tokens[0]);
  const earlier = await served();
  relay.fault = (response) => {
    relay.fault = null;
    FAULTS.refusing(response);
  };
  await download('healthy', other);
  // On a busy machine, the first ones may miss their short timeout.
  assert.ok((await served()) - earlier < other.paths.length);
  assertAnonymous();
});

for (const [name, fault] of Object.entries(FAULTS)) {
  test(`jam join gets the song although the cache is ${name}`, async () => {
    Object.assign(relay, { fault, requests: [] });
    await download(name, song);
    assert.ok(relay.requests.length > 0);
    assertAnonymous();
  });
}

test('each node accepts the signatures of all nodes, including a dead one', async () => {
  await trio.nodes[0].kill();
  for (const token of other.tokens) {
    for (const address of trio.addresses.slice(1)) {
      assert.equal((await fetch(`http://${address}/audio/${other.track}/check?token=${token}`)).status, 204);
    }
  }
  for (const [n, path] of other.paths.entries()) {
    assert.equal((await ask(`${path}/pcm`, signedLater(other, 0, n + 1))).status, 200);
  }
});

test('the cache remembers a check, and admits no new signature without a node', async () => {
  const [known, unknown] = [-1, -2].map((secs) => signedLater(song, 1, secs));
  assert.equal((await ask(song.paths[0], known)).status, 200);
  await Promise.all(trio.nodes.map((node) => node.kill()));
  assert.equal((await ask(song.paths[0], known)).status, 200);
  assert.equal((await ask(song.paths[0], unknown)).status, 500);
});
