// One person's day with the app, from a login by single sign-on to playlists. The suites in daily/ have the details.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { after, before, test } from 'node:test';
import { launch } from './browsers.js';
import { copyCollection } from './collection.js';
import { CLIENT_SECRET, Provider } from './provider.js';
import { Server, until } from './server.js';
import { Tab } from './tab.js';

const server = new Server();
const provider = new Provider();
let browser;
let tab;
let titles;

before(async () => {
  titles = copyCollection(server.dir).albums.find(({ title }) => title === 'Blue Hour').titles;
  await provider.reserve();
  writeFileSync(`${server.dir}/secret`, CLIENT_SECRET);
  const settings = [
    `oidc-issuer = "${provider.issuer}"`,
    'oidc-client-id = "jam"',
    `oidc-client-secret-file = "${server.dir}/secret"`,
    'oidc-registration = true',
  ];
  writeFileSync(`${server.dir}/jamd.toml`, settings.join('\n'));
  await server.start('', { config: `${server.dir}/jamd.toml` });
  await provider.start([`${server.url}/login/callback`]);
  server.claimAndScan();
  browser = await launch('chromium');
  tab = await Tab.open(browser, 'desktop');
});
after(() => Promise.all([browser?.close(), server.remove(), provider.stop()]));

test('a newcomer logs in by single sign-on', async () => {
  provider.names.newcomer = 'Bea';
  await tab.load(`${server.url}/account`);
  await tab.tap('#with-provider');
  await tab.fill('#subject', 'newcomer\n');
  await tab.says('#open-account');
  await tab.tap('#open-account');
  await tab.says('#view', 'Bea');
  await tab.says('.setting', 'Linked to');
});

test('she finds an album in the library, and plays it', async () => {
  await tab.go('/library/albums');
  await tab.fill('#filter', 'okonde blue hour');
  await tab.lists('.arranged', ['Blue Hour']);
  await tab.tap('#view a', 'Blue Hour');
  await tab.says('h1', 'Blue Hour');
  await tab.tap('#play-all', 'Play');
  await tab.says('#title', titles[0]);
  await tab.hears();
  await tab.tap('#skip');
  await tab.says('#title', titles[1]);
  await tab.tap('#play-all', 'Pause');
  await tab.says('#play-all', 'Resume');
});

test('she likes two songs, and puts them into a playlist', async () => {
  const select = async () => {
    await tab.page.keyboard.down('Control');
    for (const title of titles.slice(2, 4)) await tab.tap('#view .main', title);
    await tab.page.keyboard.up('Control');
    await tab.says('#selection', '2 selected');
  };
  await select();
  await tab.choose('More', 'Like', '#selection');
  await tab.says('#toast', 'Liked 2 songs');
  await tab.lacks('#selection');
  await select();
  await tab.tap('#selection button', 'Add to a playlist');
  await tab.tap('#new-playlist');
  await tab.fill('#name', 'Evening\n');
  await tab.tap('.shortlist a', 'Evening');
  await tab.lists('#entries', titles.slice(2, 4));
});

test('she saves a filter as a smart playlist, and edits its rules', async () => {
  await tab.go('/library/songs?liked=true&order=album');
  await tab.lists('.arranged', titles.slice(2, 4));
  await tab.tap('#save-smart');
  await tab.says('.rule');
  await tab.audit('rule editor');
  await tab.fill('#name', 'Keepers\n');
  await tab.says('h1', 'Keepers');
  await tab.lists('#entries', titles.slice(2, 4));
  const { rows } = await tab.rpc('Catalog/Search', { words: `okonde blue hour ${titles[4]}`, type: 'song' });
  const fifth = { ids: [rows[0].id] };
  await tab.rpc('Playlists/Like', fifth);
  await tab.lists('#entries', titles.slice(2, 5));
  await tab.audit('smart playlist');
  await tab.tap('#edit-rules');
  await tab.tap('dialog button', 'Add a rule');
  await tab.page.select('.rule + .rule .rule-field', 'title');
  await tab.page.select('.rule + .rule .rule-operator', 'is-not');
  await tab.fill('.rule + .rule input', `${titles[2]}\n`);
  await tab.lists('#entries', titles.slice(3, 5));
  await tab.rpc('Playlists/Like', { ...fifth, undo: true });
  await tab.lists('#entries', [titles[3]]);
});

test('an artist has a biography, genres and followers', async () => {
  const [song] = (await tab.rpc('Playlists/Show', { playlist: 'likes' })).entries;
  const [artist] = song.song.artists;
  const nfo = `<artist><name>${artist.name}</name><biography>Sings &amp; plays.</biography></artist>`;
  writeFileSync(`${server.music}/${dirname(song.path)}/artist.nfo`, nfo);
  await tab.rpc('Playlists/Like', { ids: [artist.id] });
  await tab.go(`/artist/${artist.id}`);
  await tab.says('#biography', 'Sings & plays.');
  await tab.says('#artist-facts', song.song.genres[0].name);
  await tab.says('#artist-facts', '1 follower here');
  await tab.audit('artist');
});

test('all of it is there after a crash of the node', async () => {
  await server.kill();
  await server.start('', { config: `${server.dir}/jamd.toml` });
  await until('the node to be ready', async () => (await fetch(`${server.url}/readyz`).catch(() => null))?.ok);
  await tab.load(`${server.url}/playlist/likes`);
  await tab.says('#total', '2 songs');
  await tab.says('#title', titles[1]);
  await tab.tap('.shortlist a', 'Evening');
  await tab.lists('#entries', titles.slice(2, 4));
  await tab.tap('.shortlist a', 'Keepers');
  await tab.lists('#entries', [titles[3]]);
  assert.deepEqual(tab.problems, []);
});

test('she deletes a playlist, gets it back in two ways, and erases it', async () => {
  const remove = async () => {
    await tab.says('h1', 'Keepers');
    await tab.choose('More', 'Delete', '#view .hero');
    await tab.says('dialog', 'You can restore it for 30 days.');
    await tab.tap('#confirm');
    await tab.lists('#deleted-playlists', ['Keepers']);
  };
  await remove();
  await tab.tap('#undo');
  await tab.lists('#entries', [titles[3]]);

  await remove();
  await tab.audit('deleted playlists');
  await tab.tap('#deleted-playlists button', 'Restore');
  await tab.lacks('#deleted-playlists');
  await tab.tap('.shortlist a', 'Keepers');

  await remove();
  await tab.tap('#deleted-playlists button', 'Erase');
  await tab.tap('#confirm');
  await tab.says('#toast', 'Erased Keepers');
  assert.equal((await tab.rpc('Trash/List')).total, 0);
  assert.deepEqual(tab.problems, []);
});
