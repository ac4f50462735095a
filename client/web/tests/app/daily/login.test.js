// Logins without a typed password, in Chromium: a QR code, a TV, a terminal and single sign-on, under a base path.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { launch } from '../browsers.js';
import { copyCollection } from '../collection.js';
import { CLIENT_SECRET, Provider } from '../provider.js';
import { PASSWORD, Server } from '../server.js';
import { shoot } from '../shots.js';
import { Tab } from '../tab.js';

const [server, provider] = [new Server(), new Provider()];
let browser;
let ann;
let phone;
let tv;

before(async () => {
  copyCollection(server.dir);
  await provider.reserve();
  const [config, secret] = [`${server.dir}/jamd.toml`, `${server.dir}/secret`];
  writeFileSync(secret, `${CLIENT_SECRET}\n`);
  const settings = {
    issuer: provider.issuer,
    'client-id': 'jam',
    'client-secret-file': secret,
    name: 'Home ID',
    registration: true,
  };
  writeFileSync(
    config,
    Object.entries(settings)
      .map(([key, value]) => `oidc-${key} = ${JSON.stringify(value)}\n`)
      .join(''),
  );
  await server.start('/music', { config });
  await provider.start([`${server.url}/login/callback`]);
  server.claimAndScan();
  browser = await launch('chromium');
  [ann, phone, tv] = await Promise.all(['desktop', 'phone', 'desktop'].map((size) => Tab.open(browser, size)));
  await ann.logIn(`${server.url}/account`, 'Ann');
});
after(() => Promise.all([browser?.close(), server.remove(), provider.stop()]));

const codeOn = (tab) => tab.waitFor('a code', () => document.querySelector('#own-code').textContent);

async function check(tab, view) {
  await tab.audit(view);
  await shoot(tab, view);
}

async function logOut(tab) {
  await tab.tap('#open-account');
  await tab.tap('#log-out');
  await tab.says('h1', 'Welcome to Jam');
}

test('a QR code logs one phone in, after a confirmation that names it', async () => {
  await ann.tap('#offer-login');
  const link = await ann.waitFor('a QR code', () => document.querySelector('.qr').dataset.link);
  await check(ann, 'qr');
  await phone.load(link);
  await phone.tap('#come-in');
  await ann.says('#applicant', 'Chrome on');
  await ann.says('dialog .device-code', await codeOn(phone));
  await check(ann, 'confirm');
  await check(phone, 'scanned');
  await ann.tap('#confirm');
  await ann.says('#devices li:nth-child(3)');
  await logOut(phone);
  await tv.load(link);
  await tv.tap('#come-in');
  await tv.says('.problem', 'already used');
  await tv.says('h1', 'That did not work');
  await tv.says('.gate a', 'Log in with a code');
});

test('a browser that shows a code learns that it was declined', async () => {
  await check(phone, 'login');
  await phone.tap('a', 'Log in with a code');
  await ann.tap('a', 'Enter a code');
  await ann.fill('#code', 'hello\n');
  await ann.says('.problem', '8 letters');
  await check(ann, 'link');
  await ann.fill('#code', 'BBBB-BBBB\n');
  await ann.says('.problem', 'No device shows this code');
  await ann.fill('#code', `${await codeOn(phone)}\n`);
  await ann.tap('#cancel');
  await phone.says('.problem', 'declined');
});

test('a TV at the short address becomes a wall, as a listener', async () => {
  const { room } = server.jam('create', 'Kitchen');
  await ann.load(`${server.url}/j/${room}`);
  await ann.expectGuests();
  await ann.tap('#tab-people');
  await ann.tap('#open-wall');
  await ann.says('#tv-address', `${server.url}/tv`);
  await check(ann, 'wall-setup');
  await tv.load(`${server.url}/tv`);
  const code = await codeOn(tv);
  await check(tv, 'tv');
  await ann.fill('#code', `${code.toLowerCase().replace('-', '')}\n`);
  await ann.says('dialog', 'It will show “Kitchen”');
  await ann.tap('#confirm');
  await tv.says('#wall', 'Scan to join');
  await tv.page.reload();
  await tv.says('#wall', 'Scan to join');
  await tv.load(`${server.url}/tv?new`);
  await codeOn(tv);
  await tv.load(`${server.url}/tv`);
  await tv.says('#wall', 'Scan to join');
  const role = await tv.run(async () => (await import('/music/web/app/state/visit.js')).visit.room.you.role);
  assert.equal(role, 'listener');
  await tv.load('about:blank');
});

test('a person with the same name at the provider gets another account, and logs a terminal in', async (context) => {
  provider.names.newcomer = 'Ann';
  const login = server.jamAsync('--json', 'login', '--code', '--device', '<b>attic</b>');
  context.after(() => login.child.kill());
  const { url, code } = JSON.parse(await once(login.child.stdout, 'data'));
  await phone.load(url);
  await phone.tap('#with-provider');
  await phone.fill('#subject', 'newcomer\n');
  await phone.fill('#code', `${code}\n`);
  await phone.says('#applicant', '<b>attic</b>');
  await phone.tap('#confirm');
  await login;
  const { name, kind, identity } = JSON.parse((await server.jamAsync('me', 'export')).stdout);
  assert.deepEqual([name, kind, identity], ['Ann 2', 'account', { issuer: provider.issuer, subject: 'newcomer' }]);
});

test('an account without a password makes an app password, and unlinks once it has set one', async () => {
  const { password } = server.jam('app-password', 'create', 'car');
  const ping = await fetch(`${server.url}/rest/ping?u=Ann+2&p=${password}&v=1.16.1&c=test&f=json`);
  assert.equal((await ping.json())['subsonic-response'].status, 'ok');
  await check(phone, 'account');
  await phone.tap('#unlink-provider');
  await phone.says('#toast', 'Set a password first');
  await phone.tap('#change-password');
  await phone.fill('#password', `${PASSWORD}\n`);
  await phone.says('#change-password', 'Change');
  await phone.tap('#unlink-provider');
  await phone.tap('#confirm');
  await phone.says('#link-provider');
  assert.equal(server.jam('login', 'Ann 2').name, 'Ann 2');
});

test('an existing account links itself, and logs in through the provider', async () => {
  await ann.tap('#open-account');
  await ann.tap('#link-provider');
  await ann.fill('#password', `${PASSWORD}\n`);
  await ann.fill('#subject', 'founder\n');
  await ann.says('.setting', 'Linked to Home ID');
  await logOut(ann);
  await ann.tap('#with-provider');
  await ann.says('#tab-server');
  await phone.load(`${server.url}/login/callback?code=1&state=2`);
  await phone.says('#door-about', 'another browser');
});

test('an account without a password deletes itself, which frees its identity', async () => {
  provider.names.visitor = 'Vic';
  await tv.load(`${server.url}/account`);
  await tv.tap('a', 'Log in');
  await tv.tap('#with-provider');
  await tv.fill('#subject', 'visitor\n');
  await tv.tap('#open-account');
  await tv.tap('#delete-account');
  await tv.fill('#name', 'Vic\n');
  provider.names.visitor = 'Victoria';
  await tv.tap('#with-provider');
  await tv.tap('#open-account');
  await tv.says('h1', 'Victoria');
});

test('the host of `jam host` chooses a password without knowing the generated one', async (context) => {
  const hosted = new Server();
  context.after(() => hosted.kill('SIGINT').then(() => hosted.remove()));
  copyCollection(hosted.dir);
  const link = await hosted.host();
  await ann.load(link);
  await ann.tap('#open-account');
  await ann.tap('#change-password');
  await ann.fill('#password', `${PASSWORD}\n`);
  await ann.says('#toast', 'Password set');
  await phone.logIn(new URL(link).origin, 'ann');
});

test('no page had an error', () =>
  assert.deepEqual(
    [ann, phone, tv].flatMap((tab) => tab.problems),
    [],
  ));
