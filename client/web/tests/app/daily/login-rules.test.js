// Requests that approvals and single sign-on must refuse, sent to the web API of three nodes.

import assert from 'node:assert/strict';
import { createHmac, randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { CLIENT_SECRET, Provider } from '../provider.js';
import { PASSWORD, until } from '../server.js';
import { Trio } from '../trio.js';

const [trio, provider] = [new Trio(), new Provider()];
const hex = (bytes) => randomBytes(bytes).toString('hex');
const anonymous = {};
/** The index of the only node that makes accounts for unknown identities. */
const REGISTERS = 2;
let ann;

/** Posts as a page of the first node. A reply with a login also has the `headers` that present it. */
async function post(at, path, credentials, message) {
  const headers = { ...credentials, origin: `http://${trio.addresses[0]}`, 'content-type': 'application/json' };
  const reply = await fetch(`http://${trio.addresses[at]}/web/${path}`, {
    method: 'POST',
    headers,
    body: JSON.stringify(message),
  });
  if (!reply.ok) throw new Error(`${reply.headers.get('jam-error')}: ${await reply.text()}`);
  const body = await reply.json();
  const cookie = reply.headers.get('set-cookie')?.split(';')[0];
  return body.login ? { ...body, headers: { authorization: `Bearer ${body.login.access_token}`, cookie } } : body;
}

/** The request that finishes a login of this subject. */
async function authorize(subject) {
  const secret = hex(32);
  const { url } = await post(0, 'session/oidc', anonymous, { action: 'begin', secret });
  return { ...(await provider.authorize(url, subject)), action: 'finish', secret, attempt: hex(32) };
}
const finish = (request) => post(1, 'session/oidc', anonymous, request);
const approval = (request, who = ann) => post(0, 'session/approval', who, request);
const methods = (request, who = ann) => post(0, 'session/methods', who, request);

before(async () => {
  await provider.reserve();
  const file = `${trio.dir}/secret`;
  writeFileSync(file, CLIENT_SECRET);
  const issuer = `--oidc-issuer=${provider.issuer}`;
  await trio.start((_, at) => (at === REGISTERS ? [issuer, '--oidc-registration'] : [issuer]), {
    JAM_OIDC_CLIENT_ID: 'jam',
    JAM_OIDC_CLIENT_SECRET_FILE: file,
  });
  ann = (await post(0, 'session', anonymous, { action: 'log_in', name: 'Ann', password: PASSWORD, attempt: hex(32) }))
    .headers;
});
after(() => Promise.all([trio.remove(), provider.stop()]));

/** A device that waits at the other nodes, and the request that would approve it. */
async function waiting(more = {}) {
  const request = { attempt: hex(32), ...more };
  const poll = (at = 1) => post(at, 'session/wait', anonymous, request);
  const { code } = await poll();
  await approval({ action: 'open', key: code });
  assert.equal((await poll(2)).approver, 'Ann');
  const { device } = await approval({ action: 'show', key: code });
  return { poll, approve: { action: 'approve', key: code, code, name: device.name } };
}

test('an approval needs the current cookie and the name of the device', async () => {
  const { poll, approve } = await waiting();
  const outdated = ann;
  ann = (await post(0, 'session', ann, { action: 'resume', salt: hex(32) })).headers;
  await assert.rejects(approval(approve, { authorization: ann.authorization }), /forbidden.*cookie/);
  await assert.rejects(approval(approve, outdated), /forbidden.*cookie/);
  await assert.rejects(approval({ ...approve, name: 'another' }), /does not match/);
  assert.equal((await poll()).login, null);
  for (const at of [1, 2]) {
    await approval(approve);
    assert.equal((await until('the login', async () => (await poll(at)).login)).person.name, 'Ann');
  }
});

test('a wall gets neither the account nor a higher role', async () => {
  const { poll, approve } = await waiting({ is_wall: true });
  const [{ room }, secret] = [await trio.jam('create', 'Party'), hex(16)];
  await post(0, 'invites', ann, { room, role: 'dj', secret, uses: 1, lifetime_secs: 600 });
  await assert.rejects(approval(approve), /does not match/);
  await assert.rejects(approval({ ...approve, wall: { invite: secret, key: hex(32) } }), /role listener/);
  const { login, wall } = await poll();
  assert.deepEqual([login, wall], [null, null]);
  const guest = await post(0, 'session', anonymous, { action: 'enter', name: 'Gus', invite: secret, attempt: hex(32) });
  await assert.rejects(approval({ action: 'open', key: hex(16) }, guest.headers), /a guest can't/);
});

test('a new leader gives a waiting device a new code, and keeps one that was approved', async () => {
  const [pending, approved] = [await waiting(), await waiting()];
  await approval(approved.approve);
  const { nodes } = await post(0, 'api/Cluster/Status', ann, {});
  await trio.jam('cluster', 'transfer', `${nodes.find(({ role }) => role !== 'leader').id}`);
  await until('a new code', async () => (await pending.poll()).code !== pending.approve.code);
  await assert.rejects(approval(pending.approve), /invite_void/);
  assert.equal((await approved.poll()).login.person.name, 'Ann');
});

test('an account may try only a few codes', async () => {
  const tries = Array.from({ length: 15 }, () => approval({ action: 'open', key: 'BBBB-BBBB' }));
  await assert.rejects(Promise.all(tries), /too_fast.*device codes/);
});

test('a provider that is down, redirects or sends too much fails only that attempt', async () => {
  await assert.rejects(authorize('ann'), /provider is unavailable/);
  await provider.start([`http://${trio.addresses[0]}/login/callback`]);
  const keys = await (await fetch(`${provider.issuer}/jwks`)).text();
  const send = (text) => (response) => response.setHeader('content-type', 'application/json').end(text);
  for (const fault of [
    (response) => response.writeHead(302, { location: '/moved' }).end(),
    send(keys.padEnd(300_000)),
  ]) {
    provider.faults = { '/jwks': fault, '/moved': send(keys) };
    await assert.rejects(authorize('ann'), /provider is unavailable/);
  }
  provider.faults = {};
  provider.names.ann = 'Ann';
  await assert.rejects(finish(await authorize('ann')), /no account here is linked/);
});

test('a link and a new password need the cookie and the password', async () => {
  const begin = { action: 'begin_link', secret: hex(32), password: PASSWORD };
  await assert.rejects(methods(begin, { authorization: ann.authorization }), /forbidden.*cookie/);
  await assert.rejects(methods({ ...begin, password: 'wrong horse' }), /wrong_password/);
  await assert.rejects(methods({ action: 'set_password', password: 'wrong horse' }), /wrong_password/);
  await assert.rejects(methods({ ...(await authorize('ann')), action: 'link' }), /could not be verified/);
  const callback = await provider.authorize((await methods(begin)).url, 'ann');
  await methods({ ...callback, action: 'link', secret: begin.secret });
  assert.equal((await methods({ action: 'show' })).linked_issuer, provider.issuer);
});

test('a code logs in once, and only the browser that asked for it', async () => {
  const [own, other] = [await authorize('ann'), await authorize('ann')];
  await assert.rejects(finish({ ...other, secret: own.secret }), /could not be verified/);
  await assert.rejects(finish({ ...own, code: other.code }), /could not be verified/);
  const first = await finish(own);
  assert.equal(first.login.person.name, 'Ann');
  assert.equal((await finish(own)).headers.cookie, first.headers.cookie, 'a repeat gives the same login');
  await assert.rejects(finish({ ...own, attempt: hex(32) }), /could not be verified/);
});

test('a new signing key counts as soon as it is published', async () => {
  const old = await (await fetch(`${provider.issuer}/jwks`)).text();
  provider.rotateKey();
  provider.faults = { '/jwks': (response) => response.setHeader('content-type', 'application/json').end(old) };
  await assert.rejects(finish(await authorize('ann')), /could not be verified/);
  provider.faults = {};
  assert.equal((await finish(await authorize('ann'))).login.person.name, 'Ann');
});

/** @param {object} value */
const sendJson = (value) => (response) =>
  response.setHeader('content-type', 'application/json').end(JSON.stringify(value));

/**
 * @param {object} header
 * @param {object} claims
 * @param {(text: string) => string} sign
 */
function jwt(header, claims, sign) {
  const text = [header, claims].map((it) => Buffer.from(JSON.stringify(it)).toString('base64url')).join('.');
  return `${text}.${sign(text)}`;
}

/** @param {string} key */
const signWith = (key) => (/** @type {string} */ text) => createHmac('sha256', key).update(text).digest('base64url');

/**
 * Logs in with an ID token of the test's making, from a provider that has no signing key.
 * @param {object} claims They replace those of a valid token for Ann.
 * @param {{alg?: string, key?: string, userInfo?: string, at?: number}} [options]
 */
async function logInWith(claims, { alg = 'HS256', key = CLIENT_SECRET, userInfo = '', at = 1 } = {}) {
  const discovery = '/.well-known/openid-configuration';
  const metadata = await (await fetch(provider.issuer + discovery)).json();
  const secret = hex(32);
  const { url } = await post(0, 'session/oidc', anonymous, { action: 'begin', secret });
  const { state, nonce } = Object.fromEntries(new URL(url).searchParams);

  const iat = Math.floor(Date.now() / 1000);
  const valid = { iss: provider.issuer, sub: 'ann', aud: 'jam', iat, exp: iat + 300, nonce };
  const token = jwt({ alg }, { ...valid, ...claims }, signWith(key));
  provider.faults = {
    [discovery]: sendJson({ ...metadata, id_token_signing_alg_values_supported: ['HS256'] }),
    '/jwks': sendJson({}),
    '/token': sendJson({ access_token: 'a', token_type: 'bearer', id_token: token }),
    '/me': (response) =>
      response
        .setHeader('content-type', userInfo.startsWith('{') ? 'application/json' : 'application/jwt')
        .end(userInfo),
  };
  return post(at, 'session/oidc', anonymous, { action: 'finish', secret, state, code: hex(8), attempt: hex(32) });
}

test('a provider without a signing key signs with the secret, as Authentik does', async () => {
  await assert.rejects(logInWith({}, { key: 'another secret' }), /could not be verified/);
  assert.equal((await logInWith({})).login.person.name, 'Ann');
});

test('an ID token counts only if it is signed, current, and for this login', async () => {
  await assert.rejects(logInWith({}, { alg: 'none' }), /could not be verified/);
  for (const claims of [
    { iss: 'https://other.example' },
    { aud: 'other' },
    { azp: 'other' },
    { exp: 1 },
    { nonce: 'a' },
  ]) {
    await assert.rejects(logInWith(claims), /could not be verified/, JSON.stringify(claims));
  }
});

const ODD_CLAIMS = { email: ['a@example.org', 'b@example.org'], address: 'Quay 1', gender: 0, amr: 'pwd' };

test('claims that Jam does not use may have any type', async () => {
  assert.equal((await logInWith(ODD_CLAIMS)).login.person.name, 'Ann');
});

test('a new account gets its name from the UserInfo endpoint, in JSON or signed', async () => {
  /**
   * @param {string} sub
   * @param {string} userInfo
   */
  const register = async (sub, userInfo) => (await logInWith({ sub }, { userInfo, at: REGISTERS })).login.person.name;
  const bea = { ...ODD_CLAIMS, sub: 'b', preferred_username: 'Bea' };
  assert.equal(await register('b', JSON.stringify(bea)), 'Bea');
  assert.equal(await register('c', jwt({ alg: 'HS256' }, { sub: 'c', name: 'Cal' }, signWith(CLIENT_SECRET))), 'Cal');
  assert.equal(await register('d', JSON.stringify(bea)), 'Listener 2', 'that is about somebody else');
});
