// A large song begins from its file, and a page plays on when it has been copied.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { launch } from './browsers.js';
import { writeSong } from './collection.js';
import { Server, until } from './server.js';
import { Tab } from './tab.js';

const server = new Server();
let browser;

before(async () => {
  writeSong(`${server.music}/Mix.wav`, { title: 'Night Mix', secs: 600, soundSecs: 600 });
  await server.start();
  server.claimAndScan();
  browser = await launch('chromium');
});
after(() => Promise.all([browser?.close(), server.remove()]));

test('a page hears the first play of a large song, and goes on with its copy', async () => {
  const { room } = server.jam('create', 'Party');
  const tab = await Tab.open(browser, 'phone');
  const fetched = [];
  tab.page.on('requestfinished', (request) => fetched.push(request.url()));
  await tab.enter(server.jam('invite', room).link, 'Sam', '#come-in');

  const { track } = server.jam('play', room, '--find', 'Night Mix');
  await tab.hears();
  assert.match(readFileSync(`${server.dir}/log`, 'utf8'), /a song begins from its file/);
  await until('sound of the copy', () => fetched.some((url) => url.includes(`/audio/${track}/original/`)));
  await tab.hears();
  assert.equal(server.jam('queue', room).track, track);
  assert.deepEqual(tab.problems, []);
});
