// A phone that joins finds the current song in Opus, and its presence has the next ones transcoded.
// Its quality follows its setting, its browser's data saver and its link.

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
  writeSong(`${server.music}/Talk.wav`, { title: 'Talk', secs: 20 });
  await server.start('', { renditions: '24,96' });
  server.claimAndScan();
  browser = await launch('chromium');
});
after(() => Promise.all([browser?.close(), server.remove()]));

const isTranscoded = (track) => readFileSync(`${server.dir}/log`, 'utf8').includes(`transcoded a song song=${track}`);
const songFile = (title) => writeSong(`${server.dir}/${title}.wav`, { title, secs: 60, soundSecs: 60 });

test('the first phone starts in Opus, and only then are the next songs transcoded', async () => {
  const { room } = server.jam('create', 'Party');
  const add = (title) => server.jam('add', room, songFile(title)).track;
  const [current, ...later] = ['One', 'Two', 'Three'].map(add);
  await until('the current song in Opus', () => isTranscoded(current));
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
  await tab.page.close();
});

/** Runs in the page. Headless Chromium has no switch for its data saver. */
function withDataSaver() {
  Object.defineProperty(navigator, 'connection', { value: Object.assign(new EventTarget(), { saveData: true }) });
}

/** Runs in the page. */
function setDataSaver(saveData) {
  Object.assign(navigator.connection, { saveData }).dispatchEvent(new Event('change'));
}

/** Runs in the page. The bitrate at which the media element is asked to stream a song. */
async function streamedKbps(id) {
  const { url } = await (await import('/web/app/local/source.js')).openSource({ song: { id } });
  const audio = new Audio(url);
  await new Promise((oncanplay, onerror) => Object.assign(audio, { oncanplay, onerror }));
  return new URL(url).searchParams.get('kbps');
}

test("the quality follows the browser's data saver, the link and the device's setting", async () => {
  const { room } = server.jam('create', 'Train');
  const [current, next] = ['Two', 'Three'].map((title) => server.jam('add', room, songFile(title)).track);
  const tab = await Tab.open(browser, 'phone');
  const fetched = [];
  tab.page.on('requestfinished', (request) => fetched.push(request.url()));
  const has = (part) => fetched.some((url) => url.includes(part));
  await tab.page.evaluateOnNewDocument(withDataSaver);
  await tab.enter(server.jam('invite', room).link, 'Kim', '#come-in');
  await tab.tap('#expand');
  await tab.tap('#open-devices');
  await tab.says('#quality-note', 'as your browser asks');
  await until('half a minute of the song', () => has(`${current}/24/6/`));
  assert.ok(!has('/96/'), fetched.join('\n'));

  await tab.run(setDataSaver, false);
  await until('the song at a better quality', () => has(`${current}/96/6/`));
  server.jam('play', room);
  await tab.says('#quality-note', 'Now 96 kbit/s');
  await until('a better start of the next song', () => has(`${next}/96/0/`));
  const firstStart = fetched.find((url) => url.includes(next) && url.includes('/0/'));
  assert.match(firstStart, /\/24\/0\//);
  await tab.audit('the quality setting');

  // This is 120 kbit/s in bytes. The first test has had this song transcoded.
  await tab.page.emulateNetworkConditions({ download: 15_000, upload: -1, latency: 20 });
  const jumpedTo = server.jam('add', room, '--now', songFile('One')).track;
  await tab.says('#quality-note', 'Now 24 kbit/s');
  assert.ok(has(`${jumpedTo}/24/`) && !has(`${jumpedTo}/96/0/`), fetched.join('\n'));
  await tab.page.emulateNetworkConditions(null);
  assert.deepEqual(tab.problems, []);
  await tab.page.close();
});

test('a device remembers its quality, which overrides the browser and also applies to streams', async () => {
  const tab = await Tab.open(browser, 'desktop');
  await tab.page.evaluateOnNewDocument(withDataSaver);
  const { room } = server.jam('create', 'Home');
  server.jam('add', room, songFile('One'));
  await tab.logIn(server.url, 'Ann');
  await tab.openRoom(room);
  const [{ id }] = (await tab.rpc('Catalog/Search', { words: 'Talk', type: 'song' })).rows;
  const choose = async (quality) => {
    await tab.tap('#open-devices');
    await tab.point('#quality');
    await tab.page.select('#quality', quality);
  };
  await choose('highest');
  assert.equal(await tab.run(streamedKbps, id), null);

  await tab.tap('#close-dialog');
  await choose('saver');
  await tab.load(server.url);
  await tab.tap('#open-devices');
  await tab.says('#quality-note', 'as little data as possible');
  await tab.run(setDataSaver, false);
  assert.equal(await tab.run(streamedKbps, id), '24');
  assert.deepEqual(tab.problems, []);
});
