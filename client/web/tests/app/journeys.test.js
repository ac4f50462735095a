// A host and a guest, from an unclaimed server to a closed room, without a terminal. WEB_BROWSER is chromium, firefox or webkit.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { launch } from './browsers.js';
import { copyCollection, writeSong } from './collection.js';
import { PASSWORD, Server } from './server.js';
import { Tab } from './tab.js';

const HOSTILE = '<img src=x onerror=alert(1)>';
const name = process.env.WEB_BROWSER ?? 'chromium';
const server = new Server();
let collection;
let browser;
let ann;
let sam;
let link;
let broken;

/** Each step builds on the previous one. */
const step = (title, run) =>
  test(title, async () => {
    assert.ok(!broken, 'an earlier step failed');
    broken = true;
    await run();
    broken = false;
  });

before(async () => {
  collection = copyCollection(server.dir);
  writeSong(`${server.music}/odd/1.wav`, { title: HOSTILE, artist: HOSTILE, album: HOSTILE });
  await server.start(process.env.BASE_PATH);
  browser = await launch(name);
  [ann, sam] = [await Tab.open(browser, 'desktop'), await Tab.open(browser, 'phone')];
});
after(() => Promise.all([browser?.close(), server.remove()]));

step('the first account needs the setup code, and sees the scan and the nodes', async () => {
  await ann.load(`${server.url}/`);
  await ann.fill('#claim', '0'.repeat(32));
  await ann.fill('#name', 'Ann');
  await ann.fill('#password', PASSWORD);
  await ann.tap('#come-in');
  await ann.says('[role=alert]', 'setup code is wrong');
  await ann.audit('setup');
  await ann.fill('#claim', server.claim);
  await ann.tap('#come-in');
  await ann.tap('#tab-server');
  await ann.tap('#view .chips a', 'Library');
  await ann.says('#view', `${(collection.songs.length + 1).toLocaleString('en')} songs`);
  await ann.audit('server');
  await ann.tap('.chips a', 'Overview');
  await ann.says('#nodes', 'Leader');
  await ann.says('#survival', 'With three machines, it goes on if any one fails');
  await ann.tap('#add-machine');
  await ann.says('dialog code', 'jam cluster add 2=');
  await ann.tap('#close-dialog');
});

step('the library shows covers, markup as text, and the last disc of a long album', async () => {
  await ann.tap('#tab-library');
  const untaggedFolders = 3;
  await ann.says('#total', `${collection.albums.length + untaggedFolders + 1} albums`);
  await ann.waitFor(
    'the covers of the first four albums',
    (covered) => {
      const cards = [...document.querySelectorAll('.card')].slice(0, 4);
      const isRight = (card) =>
        card.querySelector('img')?.naturalWidth > 0 === covered.some((title) => card.textContent.includes(title));
      return cards.filter(isRight).length === 4;
    },
    collection.albums.filter(({ cover }) => cover).map(({ title }) => title),
  );
  await ann.audit('albums');
  await ann.scrollTo('.card', HOSTILE);
  const { title, titles, discs } = collection.albums.find(({ discs }) => discs === 3);
  await ann.scrollTo('.card', title);
  await ann.tap('.card a', title);
  await ann.says('.hero', `${titles.length} songs`);
  await ann.scrollTo('#view .disc', 'Disc 3');
  const last = `#view .song-row[aria-posinset="${titles.length + discs}"]`;
  await ann.scrollTo(last, titles.at(-1));
  await ann.says(`${last} .number`, '12');
});

step('an album plays, and navigation keeps the page and its player', async () => {
  await ann.run(() => Object.assign(window, { isSameDocument: true }) && null);
  await ann.tap('#tab-library');
  await ann.tap('.card a', 'Amber Harbour');
  await ann.tap('#play-all');
  await ann.says('#title', 'Velvet Gardens');
  await ann.lists('#queue', ['Northern Signals', 'Paper Rivers']);
  await ann.audit('album');
  await ann.tap('.hero a', 'The Night Ferries');
  await ann.says('h1', 'The Night Ferries');
  await ann.run(() => history.back());
  await ann.says('h1', 'Amber Harbour');
  assert.ok(await ann.run(() => window.isSameDocument));
  // The other browsers have no sound without a sound server.
  if (name === 'chromium') await ann.hears();
});

step('songs are liked, collected in a playlist and reordered', async () => {
  await ann.choose('More about Paper Rivers', 'Like');
  await ann.says('#view .like[aria-pressed=true]');
  await ann.choose('More', 'Add to a playlist', '.hero');
  await ann.tap('#new-playlist');
  await ann.fill('#name', 'Sunday');
  await ann.tap('#submit');
  await ann.tap('nav a', 'Sunday');
  await ann.point('#entries .grip', 'Paper Rivers');
  await ann.run(() => document.querySelector('#entries li:last-child .grip').focus());
  await ann.page.keyboard.press('ArrowUp');
  await ann.lists('#entries', ['Velvet Gardens', 'Paper Rivers', 'Northern Signals']);
  await ann.audit('playlist');
  await ann.tap('#tab-heart');
  await ann.lists('#entries', ['Paper Rivers']);
});

step('clearing the queue can be undone', async () => {
  await ann.choose('More about the queue', 'Clear', '#panel');
  await ann.lists('#queue', []);
  await ann.tap('#undo');
  await ann.lists('#queue', ['Northern Signals', 'Paper Rivers']);
});

step('one tap starts a party, whose link names the room and the host', async () => {
  await ann.tap('#open-invite', 'Invite');
  await ann.tap('#confirm');
  await ann.says('#invite-state', '1,000 people');
  await ann.audit('invite');
  link = await ann.takeLink();
  await sam.load(`${link.replace('#', '/#')}.`);
  await sam.says('h1', 'Party with Ann');
  await sam.says('#door-about', 'Ann is hosting');
  await sam.audit('entry');
  await sam.fill('#name', 'Sam');
  await sam.tap('#as-remote');
  await sam.says('#found', 'How about these?');
  await sam.says('#title', 'Velvet Gardens');
  await sam.audit('suggestions');
});

step('a guest adds a misspelled song, is told when it plays, and is asked about a duplicate', async () => {
  await sam.fill('#search', 'electirc wether');
  await sam.says('#top-result', 'Electric Weather');
  await sam.waitFor(
    'the last search',
    () => location.search.endsWith('wether') && !document.querySelector('#found[aria-busy]'),
  );
  await sam.tap('#found .plus', 'Electric Weather');
  await sam.says('#found li', 'Added · plays');
  await ann.says('#queue', 'Electric Weather');
  await sam.tap('#found .plus', 'Electric Weather');
  await sam.says('dialog', 'Already in the queue');
  await sam.audit('duplicate');
  await sam.page.mouse.click(20, 100);
  await sam.lacks('dialog');
  await sam.tap('#tab-queue');
  await sam.lists('#queue', ['Electric Weather', 'Northern Signals', 'Paper Rivers']);
  await sam.audit('queue');
  await sam.tap('#open-settings', 'About');
  await sam.says('#view', 'Guests may');
  await sam.says('#view', 'Search the library');
  await sam.lacks('#view :is(input, select)');
  await sam.tap('#tab-queue');
});

step('everybody sees who skipped and who paused, and Back closes the full player', async () => {
  await ann.tap('#skip');
  await sam.says('#activity', 'Previous song skipped by Ann');
  await ann.page.keyboard.type(' ');
  await sam.says('#activity', 'Paused by Ann');
  await sam.tap('#expand');
  await sam.says('#player.full', 'Electric Weather');
  await sam.audit('player');
  await sam.run(() => history.back());
  await sam.says('#player.docked');
});

step('a ban warns about the link, tells the guest, and leads to a new link', async () => {
  await ann.tap('#tab-people');
  await ann.choose('Manage Sam', 'Remove or ban');
  await ann.says('dialog', 'ends the link');
  await ann.tap('#ban');
  await sam.says('#door-about', 'You are banned');
  await sam.says('.gate a', 'Home');
  await ann.says('dialog', 'This Guest link replaces them');
  assert.notEqual(await ann.takeLink(), link);
  await ann.audit('people');
  await ann.tap('#banned button');
  await ann.lacks('#banned');
});

step('a room is closed, and a new one starts with its first song', async () => {
  await ann.says('#guest-link', 'Guest link');
  await ann.tap('#open-settings', 'Settings');
  await ann.says('#close-room');
  await ann.audit('settings');
  await ann.tap('#close-room');
  await ann.tap('#confirm');
  await ann.tap('#new-room');
  await ann.tap('#submit');
  await ann.tap('#found .plus');
  await ann.says('#found li', 'Added · plays now');
  await ann.tap('#tab-queue');
  await ann.tap('#open-settings', 'Settings');
  await ann.says('#setting-fair-turns:checked');
  assert.equal(await ann.run(() => document.getElementById('setting-waiting').value), '10');
  await ann.tap('#tab-home');
  await ann.says('#rooms', 'Live');
  await ann.says('#view .phone + section > .shelf .cover');
  await ann.audit('home');
});

test('no page had an error', async (context) => {
  const isExact = await sam.run(
    async (url) => (await import(`${url}/web/app/sound/file-decoder.js`)).chooseContainer(),
    server.url,
  );
  context.diagnostic(`${name} gets ${isExact ? 'Opus' : 'PCM'} over plain HTTP`);
  assert.deepEqual([...ann.problems, ...sam.problems], []);
});
