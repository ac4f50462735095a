// What the page keeps and what it notices when things change behind its views.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { launch } from '../browsers.js';
import { copyCollection } from '../collection.js';
import { Server } from '../server.js';
import { Tab } from '../tab.js';

const server = new Server();
let browser;
let ann;

before(async () => {
  copyCollection(server.music);
  await server.start();
  server.claimAndScan();
  browser = await launch('chromium');
  ann = await Tab.open(browser, 'desktop');
  await ann.logIn(server.url, 'Ann');
});
after(() => Promise.all([browser?.close(), server.remove()]));

/** Runs in the page. It types while the router builds the search again, and the previous field is still there. */
async function typeDuringRebuild(how, text) {
  const { go, reload } = await import('/web/app/state/address.js');
  const field = document.getElementById('search');
  const type = () => {
    field.focus();
    field.value = text;
    field.dispatchEvent(new Event('input'));
  };

  window.previousField = field;
  if (how === 'tab') {
    go('/search');
    type();
  } else {
    type();
    reload();
  }
}

for (const [how, text, title] of [
  ['tab', 'night ferries', 'The Night Ferries'],
  ['reload', 'blue hour', 'Blue Hour'],
]) {
  test(`the search keeps its text and the focus when it is built again (${how})`, async () => {
    await ann.go('/search');
    await ann.says('#search');
    await ann.run(typeDuringRebuild, how, text);
    await ann.waitFor('a new field', () => !window.previousField.isConnected);
    await ann.says('#search:focus');
    assert.equal(await ann.run(() => document.getElementById('search').value), text);
    await ann.says('#found', title);
  });
}

test('the sidebar follows playlists that are created and deleted elsewhere', async () => {
  const listed = () => [...document.querySelectorAll('.shortlist b')].map((name) => name.textContent);
  for (const name of ['Morning', 'Night']) {
    server.jam('playlist', 'create', name);
    await ann.says('.shortlist a', name);
  }

  const { playlists } = await ann.rpc('Playlists/List');
  await ann.rpc('Playlists/Delete', { playlist: playlists[1].row.id });
  await ann.lacks('.shortlist a + a');
  assert.deepEqual(await ann.run(listed), ['Morning']);
  assert.deepEqual(ann.problems, []);
});

test('the library follows a playlist that is deleted and restored elsewhere', async () => {
  server.jam('playlist', 'create', 'Road trip');
  await ann.go('/library/playlists');
  await ann.says('#view .arranged', 'Road trip');

  const { playlists } = await ann.rpc('Playlists/List');
  const playlist = playlists.find(({ row }) => row.title === 'Road trip').row.id;
  await ann.rpc('Playlists/Delete', { playlist });
  await ann.says('#deleted-playlists', 'Road trip');
  await ann.lacks(`#view .arranged a[href$="${playlist}"]`);

  await ann.rpc('Trash/Restore', { playlist });
  await ann.says('#view .arranged', 'Road trip');
  await ann.lacks('#deleted-playlists [aria-label="Restore Road trip"]');
  assert.deepEqual(ann.problems, []);
});

test('the page of a playlist returns when that is restored elsewhere', async () => {
  server.jam('playlist', 'create', 'Garden party');
  const { playlists } = await ann.rpc('Playlists/List');
  const playlist = playlists.find(({ row }) => row.title === 'Garden party').row.id;
  await ann.go(`/playlist/${playlist}`);
  await ann.says('#view h1', 'Garden party');

  await ann.rpc('Playlists/Delete', { playlist });
  await ann.says('#view .empty', 'Try again');
  await ann.rpc('Trash/Restore', { playlist });
  await ann.says('#view h1', 'Garden party');
  assert.deepEqual(ann.problems, []);
});

test('Enter in the search field finds what is new since the text was typed', async () => {
  await ann.go('/search');
  await ann.fill('#search', 'zephyr');
  await ann.says('#found', 'Nothing found');

  server.jam('playlist', 'create', 'Zephyr winds');
  await ann.page.keyboard.press('Enter');
  await ann.says('#found', 'Zephyr winds');
  assert.deepEqual(ann.problems, []);
});

test('Home follows the rooms that are changed elsewhere, and keeps the focus on a tile', async () => {
  const { room } = server.jam('create', 'Kitchen');
  const tile = `#rooms a[href$="${room}"]`;
  await ann.go('/');
  await ann.says(tile, 'Kitchen');
  await ann.run((tile) => document.querySelector(tile).focus(), tile);

  server.jam('add', '--find', 'paper rivers');
  server.jam('create', 'Garden');
  await ann.says(`${tile}:focus`, 'Paper Rivers');
  await ann.says('#rooms', 'Garden');
  assert.deepEqual(ann.problems, []);
});
