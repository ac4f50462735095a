// Sorting, filtering, selecting and collecting songs.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { copyCollection, writeSong } from '../collection.js';
import { ann, party, sam, server, start, stop, visited } from '../pair.js';
import { until } from '../server.js';
import { shoot } from '../shots.js';
import { HOSTILE } from '../words.js';

let collection;
let blue;

const find = async (words, type) => (await ann.rpc('Catalog/Search', { words, type })).rows[0];
const open = async (tab, title, type) => {
  await tab.go(`/${type}/${(await find(title, type)).id}`);
  await tab.says('h1', title);
};
const texts = (tab, selector) =>
  tab.run((selector) => [...document.querySelectorAll(selector)].map((it) => it.textContent), selector);
const focuses = (text) =>
  ann.waitFor(`the focus on ${text}`, (text) => document.activeElement.closest('li').textContent.includes(text), text);
const press = (key) => ann.page.keyboard.press(key);

async function holding(key, action) {
  await ann.page.keyboard.down(key);
  await action().finally(() => ann.page.keyboard.up(key));
}

async function shown() {
  await ann.lacks('.arranged[aria-busy]');
  return texts(ann, '.arranged li b');
}

/** The current song, and all that follow it. */
async function playing() {
  const { current, rows } = await ann.rpc('Order/Show', { room: await visited(ann, 'code'), limit: 500 });
  return [current, ...rows].map((row) => row?.song.title);
}
const plays = (titles) => until(`${titles} to play`, async () => `${await playing().catch(() => [])}` === `${titles}`);

async function drag(from, to) {
  await ann.page.mouse.move(...(await ann.point(...from)));
  await ann.page.mouse.down();
  await ann.page.mouse.move(...(await ann.point(...to)), { steps: 3 });
  await ann.says('.drop-target');
  await ann.page.mouse.up();
}

before(async () => {
  collection = copyCollection(server.dir);
  blue = collection.albums.find(({ title }) => title === 'Blue Hour').titles;
  for (const [album, secs] of [
    ['Studio', 194],
    ['Live', 251],
  ])
    writeSong(`${server.music}/${album}/1.wav`, { title: 'Twice Over', artist: 'Billie Eilish', album, secs });
  await start();
});
after(stop);

test('albums are sorted both ways and filtered, and the order and the layout are remembered', async () => {
  await ann.go('/library/albums');
  await ann.says('.letters');
  await shoot(ann, 'albums');
  await ann.tap('#layout');
  await ann.tap('#sort-year');
  assert.equal((await shown())[0], 'Scarlet Islands');
  await ann.tap('#sort-year');
  assert.equal((await shown())[0], 'Amber Harbour');
  await ann.load(`${server.url}/library/albums`);
  await ann.says('#sort-year.descending[aria-pressed=true]');
  await shoot(ann, 'album-list');
  await ann.fill('#filter', 'dvorak');
  await ann.tap('#filters');
  await ann.fill('#year_min', '2005');
  await shoot(ann, 'filters');
  await ann.tap('#submit');
  await ann.lists('.arranged', ['Golden Echoes', 'Collected Nocturnes']);
  await ann.tap('#view .main', 'Collected Nocturnes');
  await ann.says('.disc', 'Disc 1');
  await ann.says('#total', '36 songs');
  await shoot(ann, 'album');
  await ann.scrollTo('.disc', 'Disc 3');
  await ann.run(() => history.back());
  await ann.lists('.arranged', ['Golden Echoes', 'Collected Nocturnes']);
  await ann.tap('#active-filters button', 'From 2005');
  await ann.lacks('#active-filters button');
  assert.deepEqual(await ann.run(() => [/from=/.test(location.search), document.activeElement.id]), [false, 'filters']);
});

test('letters and keys move through all songs, and a selection has a limit', async () => {
  await ann.go('/library/songs');
  await ann.says('.song-row');
  // The keys' module loads in the background, and the page has just been reloaded.
  await ann.keepModule('views/library/lists.js');
  await ann.tap('.letters button', 'M');
  const { entries, initials, total } = await ann.rpc('Browse/Page', { type: 'song', limit: 1 });
  const at = (index) => ann.says(`.song-row[aria-posinset="${index + 1}"]:focus-within`);
  const { offset } = initials.find(({ letter }) => letter === 'M');
  await at(offset);
  assert.match((await texts(ann, '.song-row:focus-within b'))[0], /^M/);
  await press('ArrowUp');
  await at(offset - 1);
  await press('End');
  await at(total - 1);
  await press('Home');
  await focuses(entries[0].row.title);
  await holding('Shift', () => press('ArrowDown'));
  await ann.says('#selection', '2 selected');
  await shoot(ann, 'songs');
  await holding('Control', () => press('a'));
  await ann.says('#selection', `${Math.min(total, 1000).toLocaleString('en')} selected`);
  await press('Escape');
  await ann.lacks('#selection');
});

test('a sorted and filtered list plays what is shown, also shuffled and after a restart', async () => {
  await ann.go('/library/songs?order=length&reverse&q=okonde+blue+hour');
  await ann.says('#total', '14 songs');
  const titles = await shown();
  assert.deepEqual([...titles].sort(), [...blue].sort());
  await ann.tap('#view .main', titles[0]);
  await plays(titles);
  await ann.tap('#toggle', 'Pause');
  await ann.says('#panel', 'All songs (“okonde blue hour”)');
  await server.kill();
  await server.start();
  await plays(titles);
  server.jam('shuffle', await visited(ann, 'code'));
  assert.deepEqual((await playing()).sort(), [...blue].sort());
});

test('an album’s button shows its state, and ratings sort it', async () => {
  await open(ann, 'Blue Hour', 'album');
  await ann.tap('#play-all', 'Play');
  await ann.tap('#play-all', 'Pause');
  await ann.says('#play-all', 'Resume');
  await ann.tap('.arranged li:nth-child(3) .stars i:nth-child(4)');
  await press('ArrowRight');
  await until('five stars', async () => (await ann.rpc('Ratings/List')).rows[0]?.rating === 5);
  await ann.tap('#sort-rating');
  await ann.says('.arranged li:first-child:has([aria-valuenow="5"])', blue[2]);
  await ann.tap('#play-all', 'Play');
  await plays([blue[2], ...blue.filter((title) => title !== blue[2]).sort()]);
  await ann.tap('#play-all', 'Pause');
  await ann.tap('#view .more', blue[2]);
  await ann.says('.menu [aria-valuenow="5"]');
  assert.ok(!(await texts(ann, '.menu button')).includes('Limit to regions'));
  await shoot(ann, 'menu');
  await ann.tap('.menu i:nth-child(5)');
  await until('no rating', async () => (await ann.rpc('Ratings/List')).total === 0);
  await ann.tap('.menu button', 'Details');
  await ann.says('dialog', 'Mara Okonde/Blue Hour/03');
  await shoot(ann, 'details');
  await ann.tap('#close-dialog');
  await ann.page.select('#order', '');
});

test('songs are selected, dragged to a playlist, sorted there, removed and put back', async () => {
  await open(ann, 'Blue Hour', 'album');
  await holding('Control', () => ann.tap('#view .main', blue[0]));
  await holding('Shift', () => ann.tap('#view .main', blue[2]));
  await ann.says('#selection', '3 selected');
  await ann.tap('#selection button', 'Add to a playlist');
  await ann.tap('#new-playlist');
  await ann.fill('#name', `${HOSTILE}\n`);
  await drag(['#view .main', blue[0]], ['.shortlist a']);
  await ann.says('dialog', `${HOSTILE} already has “${blue[0]}”`);
  await ann.tap('#cancel');
  for (const title of [blue[2], blue[4]]) await holding('Control', () => ann.tap('#view .main', title));
  await drag(['#view .main', blue[4]], ['.shortlist a']);
  await ann.says('dialog', '1 of these 2 songs');
  await ann.tap('dialog button', 'Skip duplicates');
  await ann.tap('.shortlist a');
  const all = [...blue.slice(0, 3), blue[4]];
  await ann.lists('#entries', all);
  await shoot(ann, 'playlist');
  await ann.tap('#sort-name');
  await ann.lists('#entries', [...all].sort());
  await ann.lacks('#entries .grip');
  await ann.tap('#entries li:nth-child(2) .main');
  await plays([...all].sort().slice(1));
  await ann.tap('#play-all', 'Pause');
  for (const title of [all[0], all[2], all[3]]) await holding('Control', () => ann.tap('#entries .main', title));
  await press('Delete');
  await ann.lists('#entries', [all[1]]);
  await ann.tap('#undo');
  await ann.page.select('#order', '');
  await ann.lists('#entries', all);
});

test('likes are filtered, and lead to an artist with top songs and appearances', async () => {
  await open(ann, 'Blue Hour', 'album');
  for (const title of [blue[1], blue[5]]) await holding('Control', () => ann.tap('#view .main', title));
  await ann.choose('More', 'Like', '#selection');
  await ann.says('#toast', 'Liked 2 songs');
  await ann.go('/playlist/likes');
  await ann.says('#total', '2 songs');
  await holding('Control', () => ann.tap('#entries .main', blue[5]));
  await press('Delete');
  await ann.lists('#entries', [blue[1]]);
  await ann.says('#toast', 'Unliked');
  await ann.tap('#undo');
  await ann.says('#total', '2 songs');
  await ann.fill('#filter', blue[5]);
  await ann.lists('#entries', [blue[5]]);
  await ann.lacks('.arranged[aria-busy]');
  await ann.tap('#entries .artist a', 'Mara Okonde');
  await ann.says('#top-songs', blue[5]);
  await ann.says('h2', 'Appears on');
  await shoot(ann, 'artist');
  await ann.tap('#top-songs .album a');
  await ann.says('h1', 'Blue Hour');
  await ann.go('/library/artists');
  await ann.says('.card .of-artist');
  await shoot(ann, 'artists');
});

test('search takes keys, keeps its position after Back, and retries by itself', async () => {
  await ann.go('/search');
  await ann.fill('#search', 'billy eilish\n');
  await ann.says('#found a[href*="/artist/"]:focus', 'Billie Eilish');
  await ann.says('#found .song-row', 'Twice Over');
  await press('ArrowUp');
  await ann.says('#search:focus');
  await press('ArrowDown');
  await focuses('Billie Eilish');
  await press('Enter');
  await ann.says('h1', 'Billie Eilish');

  await ann.go('/search?q=okonde&type=song');
  await ann.says('#found .song-row');
  await ann.run(() => document.getElementById('view').scrollTo(0, 4000));
  await ann.tap('#found [aria-posinset="77"] .album a');
  await ann.says('.hero');
  await ann.run(() => history.back());
  await ann.waitFor('the position', () => document.getElementById('view').scrollTop === 4000);

  await ann.page.setOfflineMode(true);
  await ann.fill('#search', 'twice');
  await ann.says('#found', 'This could not be loaded');
  await ann.page.setOfflineMode(false);
  await ann.says('#found', 'Twice Over');
});

test('a guest’s phone tells versions apart, selects by touch, and sees no paths', async () => {
  const room = await party('Velvet Gardens', 'Twice Over Live');
  await sam.go('/search?q=twice+over');
  await sam.says('.song-row', 'Queued by Ann');
  assert.deepEqual(await texts(sam, '.song-row:has(.queued:not(:empty)) .byline'), ['Billie Eilish · Live']);
  await sam.says('.byline', 'Studio');
  await sam.says('.length', '4:11');
  await shoot(sam, 'search');
  await open(sam, 'Blue Hour', 'album');
  await sam.choose(`More about ${blue[0]}`, 'Select');
  await sam.says('#selection', '1 selected');
  await sam.page.touchscreen.tap(...(await sam.point('#view .main', blue[1])));
  await sam.says('#selection', '2 selected');
  await sam.tap('#selection button', 'Add to the queue');
  await sam.says('.song-row', 'Queued by you');
  assert.deepEqual(
    (await playing()).filter((title) => blue.includes(title)),
    blue.slice(0, 2),
  );

  const { id } = await find(blue[0], 'song');
  const [file] = (await sam.rpc('Browse/Files', { id, room })).files;
  assert.deepEqual([file.path, file.bytes > 0], ['', true]);
  server.jam('library', 'source', file.song.source, '--restrict', 'Ann');
  await assert.rejects(sam.rpc('Browse/Files', { id, room }));
  const { total, initials } = await sam.rpc('Browse/Page', { type: 'song', room });
  assert.deepEqual([total, initials], [0, []]);
});

test('no page had an error', () => assert.deepEqual([...ann.problems, ...sam.problems], []));
