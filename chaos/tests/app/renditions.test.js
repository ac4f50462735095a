// A phone that joins finds the current song in Opus, and its presence has the next ones transcoded.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { launch } from './browsers.js';
import { writeSong } from './collection.js';
import { Server, until } from './server.js';
import { Tab } from './tab.js';

const server = new Server();
let browser;
after(() => Promise.all([browser?.close(), server.remove()]));

const isTranscoded = (track) => readFileSync(`${server.dir}/log`, 'utf8').includes(`transcoded a song song=${track}`);

test('the first phone starts in Opus, and only then are the next songs transcoded', async () => {
  await server.start('', { renditions: '24,96' });
  server.claimAndScan();
  const { room } = server.jam('create', 'Party');
  const add = (title) => server.jam('add', room, writeSong(`${server.dir}/${title}.wav`, { title, secs: 60 })).track;
  const [current, ...later] = ['One', 'Two', 'Three'].map(add);
  await until('the current song in Opus', () => isTranscoded(current));
  browser = await launch('chromium');
  const [tab, fetched] = [await Tab.open(browser, 'phone'), []];
  tab.page.on('request', (request) => request.url().includes(`/audio/${current}/`) && fetched.push(request.url()));
  assert.deepEqual(later.map(isTranscoded), [false, false]);

  await tab.enter(server.jam('invite', room).link, 'Sam', '#come-in');
  await until('the next songs in Opus', () => later.every(isTranscoded));
  server.jam('play', room);
  await tab.hears();
  await until('the better rendition', () => fetched.some((url) => /\/96\/\d+\//.test(url)));
  assert.deepEqual(
    fetched.filter((url) => url.includes('/original/')),
    [],
  );
  assert.deepEqual(tab.problems, []);
});
