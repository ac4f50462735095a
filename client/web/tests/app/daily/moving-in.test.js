// A person moves in without a terminal: a Spotify export, a folder of M3U files and a smart playlist of Navidrome.

import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { launch } from '../browsers.js';
import { writeSong } from '../collection.js';
import { Server } from '../server.js';
import { shoot } from '../shots.js';
import { Tab } from '../tab.js';

const TITLES = ['Café', 'Harbour', 'Lantern'];
const server = new Server();
const exportFile = `${server.dir}/Road trip.csv`;
let browser;
let ann;

before(async () => {
  mkdirSync(`${server.music}/Owls`, { recursive: true });
  for (const [index, title] of TITLES.entries()) {
    writeSong(`${server.music}/Owls/${index}.wav`, { title, artist: 'The Owls', secs: 2 + index });
  }
  await server.start();
  server.claimAndScan();
  browser = await launch('chromium');
  ann = await Tab.open(browser, 'desktop');
  await ann.logIn(server.url, 'Ann');
});
after(() => Promise.all([browser?.close(), server.remove()]));

async function drop(...files) {
  const session = await ann.page.createCDPSession();
  const data = { items: [], files, dragOperationsMask: 1 };
  for (const type of ['dragEnter', 'dragOver', 'drop']) {
    await session.send('Input.dispatchDragEvent', { type, x: 300, y: 300, data });
  }
}

/** The number of songs of each playlist, by its name. */
async function playlists() {
  const listing = await ann.rpc('Playlists/List');
  return Object.fromEntries(listing.playlists.map(({ row }) => [row.title, row.songs]));
}

/** The text of the file that `start` makes the page download. */
async function downloaded(start) {
  await ann.run(() => {
    window.downloaded = null;
    URL.createObjectURL = (blob) => {
      window.downloaded = blob;
      return 'data:,';
    };
  });
  await start();
  return ann.waitFor('the download', () => window.downloaded?.text());
}

test('a drop shows what was found in each file, and saves nothing before Save', async () => {
  const missing = Array.from({ length: 1_997 }, (_, index) => `=Lost <b>${index}</b>;Nobody`);
  const rows = ['Track Name;Artist Name(s)', ...TITLES.map((title) => `${title};The Owls`), ...missing];
  writeFileSync(exportFile, `\ufeff${rows.join('\r\n')}`, 'utf16le');
  const folder = `${server.dir}/Lists`;
  mkdirSync(folder);
  writeFileSync(`${folder}/Evening.m3u`, 'D:\\Music\\Owls\\1.wav\r\nD:\\Music\\Gone\\Été.mp3\r\n', 'latin1');
  writeFileSync(`${folder}/Empty.m3u`, '#EXTM3U\n');
  writeFileSync(`${folder}/Owls.nsp`, JSON.stringify({ all: [{ is: { artist: 'The Owls' } }] }));

  await drop(exportFile, folder);
  await ann.says('#import-status', 'Check what was found');
  for (const text of ['Found 3 of 2,000 songs', 'Found 1 of 2 songs', 'Smart playlist with 3 songs']) {
    await ann.says('#import-parts', text);
  }
  await ann.says('#import-problems', 'It lists no songs');
  await ann.tap('summary', 'Missing (1)');
  await ann.says('#import-parts .row', 'Été.mp3');
  assert.deepEqual(await playlists(), {});
  await ann.audit('import');
  await shoot(ann, 'import');

  await ann.tap('#save-import');
  await ann.says('#import-status', 'Saved 3 of 3');
  assert.deepEqual(await playlists(), { Evening: 1, Owls: 3, 'Road trip': 3 });
});

test('the missing songs can be downloaded, and fill the wish list only up to its share', async () => {
  await ann.says('#import h2', '1,998 songs are not in the library');
  const csv = await downloaded(() => ann.tap('#download-missing'));
  assert.equal(csv.trim().split('\r\n').length, 1 + 1_998);
  assert.ok(csv.includes(`"'=Lost <b>0</b>","Nobody"`));

  await ann.tap('#wish-missing');
  await ann.tap('dialog button', 'Add');
  await ann.says('#wish-status', 'Added 400 wishes');
  assert.equal((await ann.rpc('Party/Wishes')).wishes.length, 400);
});

test('a second import completes the playlist, which can then be exported', async () => {
  writeSong(`${server.music}/Owls/new.wav`, { title: '=Lost <b>5</b>', artist: 'Nobody', secs: 5 });
  server.jam('library', 'scan', '--wait');
  await ann.tap('#clear-import');
  await (await ann.page.$('#import-files')).uploadFile(exportFile);
  await ann.says('#import-parts', 'An update adds 1 song.');
  await ann.tap('#save-import');
  await ann.says('#import-status', 'Saved 1 of 1');
  assert.deepEqual(await playlists(), { Evening: 1, Owls: 3, 'Road trip': 4 });

  await ann.tap('#import-parts a', 'Open');
  await ann.choose('More', 'Export as a file', '.hero');
  const m3u = await downloaded(() => ann.fill('#prefix', '/music\n'));
  assert.ok(m3u.startsWith('#EXTM3U\n#PLAYLIST:Road trip\n#EXTINF:2,The Owls - Café\n/music/Owls/0.wav\n'), m3u);
  assert.deepEqual(ann.problems, []);
});
