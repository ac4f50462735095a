// The page's rules for a CDN. ../app/cdn-playing.test.js has a real one.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { blake3 } from '../../sound/blake3.js';
import { Cdn } from '../../sound/cdn.js';
import { Rendition } from '../../sound/rendition.js';

/** Hashes by input length, computed with the reference implementation. */
const HASHES = {
  0: 'af1349b9f5f9a1a6a0404dea36dcc9499bcb25c9adc112b7cc9a93cae41f3262',
  64: '4eed7141ea4a5cd4b788606bd23f46e212af9cacebacdc7d1f4c6dc7f2511b98',
  65: 'de1e5fa0be70df6d2be8fffd0e99ceaa8eb6e8c93a63f2d8d1c30ecb6b263dee',
  1024: '42214739f095a406f3fc83deb889744ac00df831c10daa55189b5d121c855af7',
  1025: 'd00278ae47eb27b34faecf67b4fe263f82d5412916c1ffd97c8cb7fb814b8444',
  2048: 'e776b6028c7cd22a4d0ba182a8bf62205d2ef576467e838ed6f2529b85fba24a',
  3073: '7124b49501012f81cc7f11ca069ec9226cecb8a2c850cfe644e327d22d3e1cd3',
  102400: 'bc3e3d41a1146b069abffad3c0d44860cf664390afce4d9661f7902e7943e085',
};
const pattern = (length) => Uint8Array.from({ length }, (_, at) => at % 251);
const signed = (token) => new Headers({ 'jam-cdn': `http://cache/jam/audio/ab?token=${token}` });
const good = () => new Response(pattern(1025));

function setUp(answer) {
  const world = { answer, nowMs: 1, bufferedMs: 60_000, asked: [], get: async () => ({ headers: signed('new') }) };
  performance.now = () => world.nowMs;
  globalThis.fetch = async (url) => world.asked.push(url) && world.answer(url);
  const rendition = new Rendition('/audio/ab/96', { segments: [{ hash: HASHES[1025], frames: 960 }] }, false);
  rendition.headers = signed('old');
  const cdn = new Cdn(world, () => world.bufferedMs);
  return Object.assign(world, { segment: (...more) => cdn.segment(rendition, 0, ...more) });
}

test('hashes are right around the ends of blocks and chunks', () => {
  for (const [length, hash] of Object.entries(HASHES)) assert.equal(blake3(pattern(Number(length))), hash);
});

test('a refused signature is renewed, and a node that fails at that is not held against the cache', async () => {
  const world = setUp((url) => (url.endsWith('old') ? new Response('', { status: 403 }) : good()));
  const { get } = world;
  world.get = () => Promise.reject({ outcome: 'unknown' });
  assert.equal(await world.segment(), null);
  world.get = get;
  assert.deepEqual(new Uint8Array((await world.segment()).bytes), pattern(1025));
  assert.equal(world.asked.at(-1), `http://cache/jam/audio/ab/96/0/${HASHES[1025]}?token=new`);
});

test('a cache that failed is retried later, and only with a segment that can wait', async () => {
  const endless = new ReadableStream({ pull: (stream) => stream.enqueue(pattern(9_000)) });
  for (const body of [pattern(1025).reverse(), pattern(1024), endless]) {
    const world = setUp(() => new Response(body));
    for (const change of [{}, { answer: good }, { nowMs: 31_000, bufferedMs: 0 }]) {
      assert.equal(await Object.assign(world, change).segment(), null);
    }
    assert.equal(world.asked.length, 1);
    for (const bufferedMs of [60_000, 0]) assert.ok(await Object.assign(world, { bufferedMs }).segment());
  }
});

test('a seek ends the wait for a silent cache', { timeout: 60_000 }, async () => {
  const world = setUp(() => new Promise(() => {}));
  const waiting = world.segment();
  Object.assign(world, { nowMs: 900, bufferedMs: 0 });
  assert.equal(await waiting, null);
});

test('a download reports its progress, and its abort is not held against the cache', async () => {
  const half = new ReadableStream({ start: (stream) => stream.enqueue(pattern(500)) });
  const world = setUp(() => new Response(half, { headers: { 'content-length': '1025' } }));
  const abort = new AbortController();
  const reports = [];
  const onProgress = (received, total) => {
    reports.push({ received, total });
    abort.abort();
  };
  await assert.rejects(world.segment(abort.signal, onProgress), { name: 'AbortError' });
  assert.deepEqual(reports, [{ received: 500, total: 1025 }]);

  world.answer = good;
  assert.ok(await world.segment());
});
