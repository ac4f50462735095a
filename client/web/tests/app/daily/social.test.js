// Two accounts find each other, share a playlist and a jam, and part, in Chromium.

import assert from 'node:assert/strict';
import { cpSync, renameSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { launch } from '../browsers.js';
import { copyCollection, writeSong } from '../collection.js';
import { Server, until } from '../server.js';
import { shoot } from '../shots.js';
import { Tab } from '../tab.js';

const NAME = '<b>Sunday</b> & co';
const server = new Server();
let browser;
let ann;
let bea;
let phone;
let playlist;
let songs;
let albums;

const inbox = (tab) => tab.rpc('Social/Inbox');
const refusal = (tab, ...call) =>
  tab.run(async (call) => (await import('/web/app/state/app.js')).rpc(...call).catch(({ code }) => code), call);
const scan = () => server.jam('library', 'scan', '--wait');

before(async () => {
  copyCollection(server.dir);
  await server.start();
  server.claimAndScan();
  browser = await launch('chromium');
  [ann, bea, phone] = await Promise.all(['desktop', 'desktop', 'phone'].map((size) => Tab.open(browser, size)));
  await ann.logIn(server.url, 'Ann');
  await bea.logIn(server.jam('people', 'invite').link, 'Bea');
  await phone.logIn(server.url, 'Bea');
  albums = (await ann.rpc('Catalog/Search', { type: 'album', words: 'Amber Harbour' })).rows;
  songs = (await ann.rpc('Catalog/List', { type: 'song', within: albums[0].id })).rows;
  const create = async (name, visibility) =>
    (await ann.rpc('Playlists/Create', { name, visibility, ids: [albums[0].id] })).playlist.row.id;
  await create('Road trip', 'public');
  await create('Unlisted', 'link');
  playlist = await create(NAME, 'private');
});
after(() => Promise.all([browser?.close(), server.remove()]));

test('people find and follow each other, and a profile has only public playlists', async () => {
  await bea.tap('nav a', 'Friends');
  await bea.fill('#find-people', 'zz');
  await bea.says('#view', 'Nobody has this name');
  await bea.fill('#find-people', 'AN');
  await bea.tap('#accounts button', 'Follow Ann');
  await bea.says('#accounts', 'Unfollow');
  await shoot(bea, 'friends');
  await bea.tap('#accounts a', 'Ann');
  await bea.lists('.cards', ['Road trip']);
  await bea.tap('.hero button', 'Unfollow');
  await bea.says('.hero', '0 followers');
  await bea.tap('.hero button', 'Follow Ann');
  await bea.says('.hero', '1 follower');
  await shoot(bea, 'profile');
});

test('a follower is removed, blocked and unblocked', async () => {
  await ann.go('/people/me?show=followers');
  await ann.lists('#accounts', ['Bea']);
  await shoot(ann, 'followers');
  await ann.choose('More about Bea', 'Remove this follower');
  await ann.tap('#confirm');
  await ann.says('#view', 'No followers yet');
  await ann.go('/people/Bea');
  await ann.choose('More about Bea', 'Block');
  await ann.tap('#confirm');
  await ann.says('#toast', 'Blocked Bea');
  assert.equal(await refusal(bea, 'Playlists/Like', { ids: ['user-Ann'] }), 'forbidden');
  await ann.go('/people/me?show=blocked');
  await ann.choose('More about Bea', 'Unblock', '#accounts');
  await ann.says('#view', 'Nobody is blocked');
  await bea.rpc('Playlists/Like', { ids: ['user-Ann'] });
});

test('an invitation is read on all devices at once, dismissed, restored and accepted', async () => {
  await ann.go(`/playlist/${playlist}`);
  await ann.tap('#invite-to-playlist');
  await ann.tap('#invitees button', 'Invite Bea');
  await ann.says('#invitees', 'Invited');
  await shoot(ann, 'invite');
  await ann.tap('#close-dialog');
  await phone.says('#unread', '1');
  await bea.tap('#open-inbox');
  await bea.says('#inbox', NAME);
  await until('the mark', async () => (await inbox(phone)).unread === 0);
  await phone.tap('#tab-search');
  await phone.lacks('#unread');
  await bea.tap('#inbox button', 'Dismiss');
  await bea.tap('#undo');
  await bea.tap('#inbox button', 'Accept');
  await bea.says('h1', NAME);
});

test('many edits are one item, and only for the others', async () => {
  for (let count = 0; count < 12; count++) await ann.rpc('Playlists/Add', { playlist, ids: [songs[0].id] });
  assert.deepEqual((await inbox(ann)).items, []);
  await bea.rpc('Playlists/Remove', { playlist, entries: [1] });
  assert.equal((await inbox(bea)).unread, 1);
  await bea.tap('#open-inbox');
  await bea.says('#inbox', 'Ann edited a playlist · 12 songs added');
});

test('new songs of a followed artist are one item, and moved or copied files are not new', async () => {
  const [artist] = songs[0].artists;
  await bea.go(`/artist/${artist.id}`);
  await bea.tap('.hero button', 'Follow');
  const followed = await until(
    'the follow',
    async () => (await bea.rpc('Playlists/Likes', { type: 'artist' })).rows[0],
  );
  await until('a later date than that of the follow', () => Date.now() / 1000 >= followed.added_unix + 1);
  for (let at = 0; at < 60; at++) {
    const tags = { title: `Take ${at}`, artist: artist.name, album: `Tour diary ${at >> 1}`, secs: 1 };
    writeSong(`${server.music}/New/${tags.album}/${at}.wav`, tags);
  }
  scan();
  await bea.tap('#open-inbox');
  await bea.says('#inbox', `60 new songs by ${artist.name}`);
  await until('the mark', async () => (await inbox(phone)).unread === 0);
  renameSync(`${server.music}/New`, `${server.music}/Moved`);
  scan();
  cpSync(`${server.music}/Moved`, `${server.music}/Copy`, { recursive: true });
  scan();
  const { items, unread } = await inbox(bea);
  assert.deepEqual([items.map((it) => it.added), items[0].rows.length, unread], [[60, 12], 24, 0]);
});

test('an invitation to a private jam survives a restart, and lets its recipient in', async () => {
  // An open inbox would mark the invitation as read.
  await bea.tap('#tab-home');
  await ann.go(`/j/${(await ann.rpc('Speakers/PersonalRoom')).room}`);
  await ann.tap('#open-invite');
  await ann.tap('#confirm');
  await ann.tap('#invite-friends');
  await ann.tap('#invitees button', 'Invite Bea');
  await ann.says('#invitees', 'Invited');
  await ann.tap('#close-dialog');
  await server.kill();
  await server.start();
  await until('the node', async () => (await inbox(phone).catch(() => null))?.unread === 1);
  await phone.tap('#open-inbox');
  await phone.says('#inbox', 'Ann invited you to a party');
  await shoot(phone, 'inbox');
  await phone.tap('#inbox button', 'Accept');
  await phone.says('#room-name', 'Party with Ann');
  await phone.says('#step', 'This device is silent');
});

test('Home shows the plays of those who share them, for as long as they do', async () => {
  const { rows } = await bea.rpc('Catalog/List', { type: 'song', limit: 500 });
  const heard = rows.filter((song) => song.length_ms > 40_000 && song.cover).slice(0, 12);
  const nowUnix = Math.floor(Date.now() / 1000);
  const plays = [...heard, heard[3]].map(({ id }, at) => ({
    id,
    at_unix: nowUnix - 3600 * (at + 1),
    heard_ms: 40_000,
  }));
  await bea.rpc('Offline/Record', { sender: 'phone', number: 1, plays });
  const count = async () => (await ann.rpc('Social/Popular')).songs.length;
  assert.equal(await count(), 0);
  await bea.tap('#open-account');
  await bea.tap('#privacy-listening_now');
  await until('shared plays', count);
  await ann.tap('#tab-home');
  await ann.says('#popular ol li:first-child', heard[3].title);
  await shoot(ann, 'home');
  await bea.rpc('Plays/Privacy', { listening_now: false });
  assert.equal(await count(), 0);
  await bea.rpc('Plays/Privacy', { listening_now: true });
});

test('a restricted source stays out of the inbox and of Home, and guests get neither', async () => {
  server.jam('library', 'source', 'Music', '--restrict', 'Ann');
  assert.deepEqual(
    (await inbox(bea)).items.map((it) => it.kind),
    ['edits'],
  );
  assert.deepEqual(await bea.rpc('Social/Popular'), { songs: [], albums: [], sharing: true });
  const guest = await Tab.open(browser, 'phone');
  await guest.enter(server.jam('invite', 'Party with Ann').link, 'Gus');
  for (const method of ['People', 'Profile', 'Popular', 'Inbox', 'MarkRead'])
    assert.equal(await refusal(guest, `Social/${method}`), 'forbidden');
  assert.equal((await ann.rpc('Social/People')).total, 1);
  await guest.page.close();
});

test('an editor can leave', async () => {
  await bea.go(`/playlist/${playlist}`);
  await bea.choose('More', 'Stop editing', '.hero');
  await bea.tap('#confirm');
  await until('an empty inbox', async () => (await inbox(bea)).items.length === 0);
});

test('the export has the followers, and a deleted account leaves no trace', async () => {
  const { social } = server.jam('me', 'export');
  assert.deepEqual([social.followers[0].name, social.edits[0].added], ['Bea', 12]);
  assert.equal((await inbox(ann)).items[0].from[0].name, 'Bea');
  assert.deepEqual(
    [ann, bea, phone].flatMap((tab) => tab.problems),
    [],
  );
  server.jam('people', 'forget', 'Bea', '--yes');
  assert.deepEqual((await inbox(ann)).items, []);
  assert.deepEqual((await ann.rpc('Social/Popular')).songs, []);
  assert.equal((await ann.rpc('Social/Profile')).followers, 0);
  await ann.go(`/people/${social.followers[0].id}`);
  await ann.says('#view', 'There is no such account');
});
