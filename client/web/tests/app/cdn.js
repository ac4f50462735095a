// Three nodes behind nginx, which runs the operating guide's configuration. Listeners reach it through a relay that can misbehave.

import assert from 'node:assert/strict';
import { createPrivateKey, sign } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { freePort, until } from './server.js';
import { Trio } from './trio.js';

/** The prefix of an Ed25519 seed in PKCS #8. */
const KEY_PREFIX = '302e020100300506032b657004220420';

export const trio = new Trio();
/** `fault` answers instead of nginx. `requests` are those of listeners. */
export const relay = { fault: null, requests: [] };
export let nginx;

export const FAULTS = {
  dead: (response) => response.destroy(),
  silent: () => {},
  slow: (response, bytes) => {
    // A listener that has left already causes no further `close`, and the timer would keep the suite from ending.
    if (response.closed) return;

    let at = 0;
    const timer = setInterval(() => response.write(bytes.subarray(at, ++at)), 50);
    response.on('close', () => clearInterval(timer));
  },
  refusing: (response) => response.writeHead(403).end(),
  wrong: (response, bytes) => response.end(bytes.map((byte, at) => (at === bytes.length - 9 ? byte ^ 1 : byte))),
  endless: (response) => response.on('drain', () => response.write(Buffer.alloc(1 << 17))).emit('drain'),
  redirecting: (response) => response.writeHead(302, { location: '/audio/elsewhere' }).end(),
};

const server = createServer(async ({ url, headers }, response) => {
  const { fault } = relay;
  relay.requests.push({ url, headers });
  try {
    const answer = await fetch(nginx + url);
    const bytes = Buffer.from(await answer.arrayBuffer());
    response.setHeader('access-control-allow-origin', answer.headers.get('access-control-allow-origin'));
    if (fault) fault(response, bytes);
    else response.writeHead(answer.status).end(bytes);
  } catch {
    response.destroy();
  }
});

export async function start(flags, env) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  await trio.start((addresses) => [`--cdn-url=http://127.0.0.1:${server.address().port}`, ...flags(addresses)], env);
  const [{ dir }, port] = [trio, await freePort()];
  const site = readFileSync(new URL('../../../../docs/run/cdn.nginx.conf', import.meta.url), 'utf8')
    .replaceAll('7790', await freePort())
    .replace(/host(\d)\.example\.net:7701/g, (_, id) => trio.addresses[id - 1])
    .replace('443 ssl http2', `127.0.0.1:${port} backlog=2048`)
    .replaceAll('cdn.example.net', '127.0.0.1')
    .replace(/^ *ssl_certificate.*/gm, '')
    .replace(/\/var\/(lib|log)\/nginx/g, dir);
  const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((it) => `${it}_temp_path ${it};`).join('');
  const main = `daemon off; master_process off; pid pid; events { worker_connections 8192; }`;
  writeFileSync(`${dir}/nginx.conf`, `${main} http { access_log off; ${folders}\n${site} }`);
  const child = trio.spawn('nginx', 'nginx', ['-p', dir, '-c', 'nginx.conf', '-e', 'stderr']);
  nginx = `http://127.0.0.1:${port}`;
  await until('nginx', () => child.isRunning() && fetch(nginx).catch(() => null));
}

export function stop() {
  server.close();
  server.closeAllConnections();
  return trio.remove();
}

/** A paused room with a new song, the paths of its segments, and a signature from each node. */
export async function newSong(secs, quality = 'original') {
  const { room } = await trio.jam('create', 'Party');
  const track = await trio.add(room, secs);
  const ask = async (at) => {
    const answer = await trio.get(at, `/audio/${track}/${quality}/manifest.json`);
    return answer.headers.has('jam-cdn') && answer;
  };
  const answers = await Promise.all([0, 1, 2].map((at) => until('a signed URL', () => ask(at))));
  const hashes = (await answers[0].json()).segments.map((it) => it.hash);
  const paths = hashes.map((hash, index) => `/audio/${track}/${quality}/${index}/${hash}`);
  return { room, track, hashes, paths, tokens: answers.map((it) => it.headers.get('jam-cdn').split('?token=')[1]) };
}

/** The signature that a node would have made at another time. */
export function signedLater({ tokens }, at, secs) {
  const seed = readFileSync(`${trio.dir}/node${at}/signing-key`, 'utf8').trim();
  const key = createPrivateKey({ key: Buffer.from(KEY_PREFIX + seed, 'hex'), format: 'der', type: 'pkcs8' });
  const [header, payload] = tokens[at].split('.');
  const claims = atob(payload).replace(/(?<="exp":)\d+/, (exp) => Number(exp) + secs);
  const signed = `${header}.${Buffer.from(claims).toString('base64url')}`;
  return `${signed}.${sign(null, Buffer.from(signed), key).toString('base64url')}`;
}

/** Segments that the nodes have sent, according to their own counters. */
export async function served() {
  const pages = await Promise.all([0, 1, 2].map(async (at) => (await trio.get(at, '/metrics')).text()));
  return [...pages.join('').matchAll(/^jam_segments_served_total\S* (\d+)/gm)].reduce(
    (sum, it) => sum + Number(it[1]),
    0,
  );
}

/** The cache has seen only signed requests for segments, and no login. */
export function assertAnonymous() {
  for (const { url, headers } of relay.requests) {
    assert.match(url, /^\/audio\/\w{64}\/\w+\/\d+\/\w{64}(\/pcm)?\?token=[\w.-]+$/);
    assert.deepEqual(Object.keys(JSON.parse(atob(url.split('.')[1]))), ['aud', 'node', 'exp', 'track']);
    assert.doesNotMatch(Object.keys(headers).join(), /authorization|cookie|jam-|referer/);
  }
}
