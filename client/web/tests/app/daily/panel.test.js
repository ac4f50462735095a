// Ann hosts a party from her phone: the link, the wall's code, two guests of one name, a ban, and her alarms.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { launch } from '../browsers.js';
import { writeSong } from '../collection.js';
import { Server } from '../server.js';
import { shoot } from '../shots.js';
import { Tab } from '../tab.js';

const LONG_TITLE = 'Symphony No. 9 in D minor, Op. 125 “Choral”: IV. Presto, Allegro assai, Andante maestoso';
const ARABIC_TITLE = 'أغنية طويلة جدا عن البحر والليل والنجوم البعيدة في آخر الصيف';
const HEBREW_NAME = 'שרה בת אברהם מירושלים העתיקה';
const TITLES = ['Amber', 'Birch', 'Cedar', 'Dune', 'Elm', LONG_TITLE, ARABIC_TITLE];

const server = new Server();
let browser;
let ann;
let sam;
let otherSam;
let wall;
let room;
let link;

before(async () => {
  for (const [index, title] of TITLES.entries()) {
    writeSong(`${server.music}/${index}.wav`, { title, album: 'Trees', number: index + 1, secs: 400 + index });
  }
  await server.start();
  server.claimAndScan();
  room = server.jam('create', 'Friday').room;
  server.jam('room', room, 'guests-search', 'on');

  browser = await launch('chromium');
  ann = await Tab.open(browser, 'phone');
  sam = await Tab.open(browser, 'phone');
  otherSam = await Tab.open(browser, 'phone');
  wall = await Tab.open(browser, 'desktop');
  await ann.logIn(server.url, 'Ann');
  await ann.openRoom(room);
  await ann.says('#step', 'This device is silent');
});
after(() => Promise.all([browser?.close(), server.remove()]));

const shownLink = (tab, selector) =>
  tab.waitFor('a QR code', (selector) => document.querySelector(`${selector} .qr`).dataset.link, selector);

const showsLink = (tab, selector, wanted) =>
  tab.waitFor(
    `${selector} to show ${wanted}`,
    (selector, wanted) => document.querySelector(`${selector} .qr`).dataset.link === wanted,
    selector,
    wanted,
  );

const openInvites = () =>
  ann.run(async (room) => (await import('/web/app/state/room-links.js')).listInvites(room), room);

async function request(tab, ...titles) {
  const { rows } = await tab.rpc('Catalog/List', { type: 'song', room });
  for (const title of titles) {
    await tab.rpc('Library/Queue', { room, id: rows.find((row) => row.title === title).id });
  }
}

test('a host who is alone plays a song with one tap', async () => {
  await ann.lacks('#tab-people');
  await ann.tap('#tab-library');
  await ann.tap('.card a', 'Trees');
  for (const title of ['Birch', 'Amber']) {
    await ann.tap('#view .main', title);
    await ann.says('#title', title);
  }
});

test('Invite brings out the party’s controls, and they can be put away until a guest comes', async () => {
  await ann.expectGuests();
  await ann.tap('#tab-people', 'Party');
  await ann.says('#members', 'Here now · 1');
  await ann.says('#setting-crossfade');
  await shoot(ann, 'waiting-for-guests');
  await ann.tap('#stop-waiting');
  await ann.lacks('#tab-people');
  await ann.tap('#open-settings');
  await ann.tap('#guest-settings summary');
  await ann.says('#guests-search');
  await shoot(ann, 'plain-settings');
});

test('there is one standing link, and only a button makes a named one', async () => {
  await ann.expectGuests();
  await ann.tap('#tab-people');
  link = await shownLink(ann, '#guest-link');
  await ann.tap('#open-invite');
  assert.equal(await ann.takeLink(), link);

  await ann.tap('#open-links');
  await ann.tap('#new-link');
  await ann.fill('#name', 'Neighbours');
  await ann.page.select('#invite-role', 'dj');
  await ann.page.select('#invite-uses', '1');
  await shoot(ann, 'new-link');
  assert.equal((await openInvites()).length, 1);
  await ann.tap('#submit');
  const named = await ann.takeLink();

  await ann.load(`${server.url}/party`);
  await showsLink(ann, '#guest-link', link);
  await ann.tap('#open-links');
  await ann.lists('#invites', ['Neighbours']);
  await ann.tap('#invites button', 'Show Neighbours');
  await showsLink(ann, 'dialog', named);
});

test('a guest joins by the code on the wall', async () => {
  await ann.go('/party');
  await ann.tap('#open-wall');
  await wall.load(await ann.takeLink());
  await showsLink(wall, '#wall', link);
  await wall.says('#wall-address', `go to ${server.address}/join and type`);
  await shoot(wall, 'wall-code');

  await sam.load(`${server.url}/join`);
  await sam.fill('#code', 'BCDF\n');
  await sam.says('[role=alert]', 'eight letters');
  await sam.fill('#code', 'BCDF-GHJK\n');
  await sam.says('[role=alert]', 'wrong or has expired');
  await shoot(sam, 'join');
  const code = await wall.run(() => document.getElementById('wall-code').textContent);
  await sam.fill('#code', `${code.toLowerCase()}\n`);
  await sam.fill('#name', 'Sam');
  await sam.tap('#as-remote');
  await ann.says('#listeners', 'Sam');

  await ann.tap('#open-links');
  await ann.lists('#invites', ['Neighbours', 'Wall screen']);
  await shoot(ann, 'other-links');
  await ann.tap('#close-dialog');
});

test('a second Sam is numbered and told, and a tap now only queues', async () => {
  await otherSam.enter(link, 'Sam');
  await otherSam.says('#toast', 'here you are Sam 2');
  await ann.says('#members', 'Here now · 3');
  await wall.says('#wall', '3 here');

  await ann.tap('#tab-library');
  await ann.tap('.card a', 'Trees');
  await ann.tap('#view .main', 'Elm');
  await ann.says('#view .answer', 'Added');
  await ann.says('#title', 'Amber');
});

test('a ban from a queue row removes that guest’s requests, and nobody else’s', async () => {
  await request(sam, 'Cedar', LONG_TITLE);
  await request(otherSam, ARABIC_TITLE, 'Dune', 'Birch');
  await ann.tap('#tab-people');
  await ann.says('#listeners li', 'Sam 2\nGuest · 3 requests');
  await shoot(ann, 'panel');

  await ann.tap('#tab-queue');
  await ann.choose('More about Dune', 'Remove or ban Sam 2');
  await ann.says('dialog', 'Also remove their 3 requests');
  await shoot(ann, 'moderation');
  await ann.tap('#ban');
  await otherSam.says('#door-about', 'You are banned');
  await ann.says('#toast', '3 requests were taken out');
  const next = await ann.takeLink();
  assert.notEqual(next, link);
  await showsLink(wall, '#wall', next);
  link = next;

  const { rows } = await ann.rpc('Order/Show', { room });
  const requesters = rows.filter(({ section }) => section === 'request').map(({ by }) => by);
  assert.deepEqual(requesters.sort(), ['Ann', 'Sam', 'Sam']);
});

test('a guest has no controls, and is warned before logging out', async () => {
  await sam.tap('#open-account');
  await sam.tap('#log-out');
  await sam.says('dialog', 'stay in the queue as “someone’s”');
  await sam.tap('#cancel');
  await sam.tap('#rename');
  await sam.fill('#name', `${HEBREW_NAME}\n`);

  await sam.tap('#tab-people', 'Who’s here');
  await sam.says('#listeners', HEBREW_NAME);
  await sam.lacks('#guest-link, .party-controls > *, #members button');
  await shoot(sam, 'panel-guest');
});

test('a removal can leave the requests, and the link can be replaced', async () => {
  await ann.tap('#tab-people');
  await ann.choose(`Manage ${HEBREW_NAME}`, 'Remove or ban');
  await ann.tap('#with-requests');
  await ann.tap('#kick');
  await sam.says('h1', 'You were removed');
  await ann.says('#toast', 'was removed');
  assert.equal((await ann.rpc('Order/Show', { room })).requests, 3);

  await ann.tap('#replace-link');
  await ann.tap('#confirm');
  await ann.says('#toast', 'The guest link is new');
  await ann.lacks(`#guest-link [data-link="${link}"]`);
  await showsLink(wall, '#wall', await shownLink(ann, '#guest-link'));
});

test('an alarm that is set during a party belongs to the personal room, which has no settings for guests', async () => {
  await ann.tap('#expand');
  await ann.tap('#sleep');
  await shoot(ann, 'sleep');
  await ann.tap('dialog a', 'Set an alarm');
  await ann.tap('#add-time');
  await ann.tap('#submit');
  await ann.says('#times', '07:00 Weekdays');
  await shoot(ann, 'speakers');
  assert.deepEqual((await ann.rpc('Schedule/Show', { room })).times, []);

  const personal = await ann.rpc('Speakers/PersonalRoom');
  await ann.go(`/j/${personal.room}/settings`);
  await ann.says('#setting-autoplay');
  await ann.lacks('#guests-search, #setting-fair-turns, #setting-access');
  await shoot(ann, 'personal-settings');
  await ann.tap('#open-speakers');
  await ann.says('#times', '07:00 Weekdays');
});

test('nothing went wrong meanwhile', () => {
  const problems = [ann, sam, otherSam, wall].flatMap((tab) => tab.problems);
  assert.deepEqual(problems, []);
});
