// Lists and requests: Ann listens alone, then starts a party with two guests.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { copyCollection } from './collection.js';
import { ann, newTab, sam, server, start, stop, visited } from './pair.js';
import { HOSTILE } from './words.js';

let collection;
let blue;
let kim;
let broken;

/** Each step builds on the previous one. */
const step = (title, run) =>
  test(title, async () => {
    assert.ok(!broken, 'an earlier step failed');
    broken = true;
    await run();
    broken = false;
  });

const find = async (words, type) => (await ann.rpc('Catalog/Search', { words, type })).rows[0];
const open = async (tab, title, type) => {
  await tab.go(`/${type}/${(await find(title, type)).id}`);
  await tab.says('h1', title);
};
const order = async () => ann.rpc('Order/Show', { room: await visited(ann, 'code'), limit: 500 });
const titles = (rows) => rows.map((row) => (row.song ?? row).title);
const begins = (tab, wanted, selector = '#queue') =>
  tab.waitFor(
    `${selector} to begin with ${wanted}`,
    (selector, wanted) => {
      const shown = document.querySelectorAll(`${selector} :is(h2, h3, b)`);
      return wanted.every((text, at) => shown[at].textContent === text);
    },
    selector,
    wanted,
  );

before(async () => {
  collection = copyCollection(server.dir);
  blue = collection.albums.find(({ title }) => title === 'Blue Hour').titles;
  await start();
});
after(stop);

step('an album plays from the clicked song, goes back from there, and shuffles as a whole', async () => {
  await open(ann, 'Blue Hour', 'album');
  await ann.tap('#view .main', blue[4]);
  await begins(ann, ['Next from Blue Hour', ...blue.slice(5)]);
  await ann.says('.now-card', 'from Blue Hour');
  await ann.tap('#back');
  await ann.says('#title', blue[3]);
  await ann.tap('#shuffle[aria-pressed=false]');
  await ann.says('#queue .part', '13 songs · shuffled');
  const shuffled = titles((await order()).rows);
  assert.deepEqual([...shuffled, blue[3]].sort(), [...blue].sort());
  await begins(ann, ['Next from Blue Hour', ...shuffled.slice(0, 10)]);
  await ann.tap('#shuffle[aria-pressed=true]');
  await ann.lists('#queue', blue.slice(4));
});

step('undo returns a removed song to its position in the list', async () => {
  const rest = blue.slice(4);
  for (const removed of [rest[0], rest.at(-2)]) {
    const others = rest.filter((title) => title !== removed);
    await ann.choose(`More about ${removed}`, 'Remove from the queue', '#queue');
    await ann.says('#toast', `Removed ${removed}`);
    await ann.lists('#queue', others);
    await ann.tap('#undo');
    await begins(ann, ['Next from Blue Hour', ...rest]);
  }
});

step('a list is one Tab stop, has a key for its actions, and keeps the focus after a removal', async () => {
  const press = (key) => ann.page.keyboard.press(key);
  const focuses = (selector, text = '') =>
    ann.waitFor(
      `the focus on ${selector} "${text}"`,
      (selector, text) =>
        document.activeElement.matches(selector) &&
        document.activeElement.closest('li, main').textContent.includes(text),
      selector,
      text,
    );
  const stops = () =>
    [...document.querySelectorAll('.virtual, .shelf')].every(
      (list) => [...list.querySelectorAll('*')].filter((it) => it.tabIndex >= 0).length === 1,
    );
  await ann.waitFor('one stop in each list', stops);
  await ann.page.focus('#view .song-row .main');
  await press('ArrowDown');
  await focuses('.main', blue[1]);
  await press('ArrowRight');
  await focuses('.like', blue[1]);
  await press('Tab');
  await focuses(':not(.arranged *)');
  await ann.page.keyboard.down('Shift');
  await press('Tab');
  await ann.page.keyboard.up('Shift');
  await focuses('.main', blue[1]);
  await press('x');
  await press('a');
  await ann.says('.menu', 'Select all');
  await press('Escape');
  await ann.lacks('dialog');
  await focuses('.main', blue[1]);
  await press('Escape');
  await ann.lacks('#selection');

  await ann.page.focus('#queue .more');
  await press('ArrowDown');
  await focuses('#queue .more', blue[5]);
  await press('a');
  await ann.says('.menu', 'Remove from the queue');
  await ann.run(() =>
    [...document.querySelectorAll('.menu button')].find((it) => it.textContent.startsWith('Remove')).focus(),
  );
  await press('Enter');
  await focuses('#queue .more', blue[6]);
  await ann.tap('#undo');
  await ann.lists('#queue', blue.slice(4));
});

step('an album’s rows do not repeat its head, and the card and the played songs follow the room', async () => {
  const { artist, date } = await find('Blue Hour', 'album');
  const row = await ann.page.$eval('#view .song-row', (it) => it.textContent);
  assert.ok(!row.includes(artist) && !row.includes(date.slice(0, 4)), row);
  await ann.tap('#toggle', 'Pause');
  await ann.says('.now-card', 'PAUSED');
  await ann.tap('#toggle', 'Play');
  await ann.go(`/j/${await visited(ann, 'code')}/played`);
  await ann.says('h1', 'Played');
  for (const title of blue.slice(3, 5)) {
    await ann.says('#title', title);
    await ann.tap('#skip');
    await begins(ann, [title], '#played');
  }
});

step('the library plays in its sort order, and its last rows can be removed, moved and played', async () => {
  const total = collection.songs.length;
  const byYear = async (offset) =>
    titles((await ann.rpc('Catalog/List', { type: 'song', order: 'year', offset, limit: 5 })).rows);
  const [first, last] = [await byYear(0), await byYear(total - 5)];
  await ann.go('/library/songs?order=year');
  await ann.says('#total');
  await ann.tap('#view .main', first[1]);
  await ann.says('#toast', 'Playing All songs instead of Blue Hour');
  await ann.tap('#undo');
  await ann.says('.now-card', 'from Blue Hour');
  await ann.tap('#view .main', first[1]);
  await ann.says('#toast', 'Playing All songs instead of Blue Hour');
  await begins(ann, ['Next from All songs', ...first.slice(2)]);
  await ann.choose('More about the queue', 'Save as a playlist', '#panel');
  await ann.fill('#name', `${HOSTILE}\n`);
  await ann.says('#toast', 'Saved to');
  assert.equal(
    (await ann.rpc('Playlists/List')).playlists.find(({ row }) => row.title === HOSTILE).row.songs,
    total - 1,
  );

  await ann.run(() => document.getElementById('panel').scrollTo(0, 1e6));
  await ann.choose(`More about ${last[3]}`, 'Remove from the queue', '#queue');
  await ann.says('#panel h2', `${total - 3}`);
  await ann.choose(`More about ${last[0]}`, 'Play next', '#queue');
  await ann.says('#toast', 'is number 1 now');
  assert.equal(titles((await order()).rows)[0], last[0]);
  await ann.waitFor(
    'the row to leave',
    (title) => !document.getElementById('queue').textContent.includes(title),
    last[0],
  );
  await ann.page.mouse.click(...(await ann.point('#queue b', last[1])), { count: 2 });
  await ann.says('#title', last[1]);
  await ann.lists('#queue', [last[2], last[4]]);
});

step('other views continue playing in the order that they show', async () => {
  const { artists, genres } = await find('Blue Hour', 'album');
  const views = [
    [`/artist/${artists[0].id}`, artists[0].name],
    [`/genre/${genres[0].id}`, genres[0].name],
    ['/library/songs?order=random', 'Library', 'All songs'],
    [`/j/${await visited(ann, 'code')}/played`, 'Played'],
  ];
  for (const [path, heading, name = heading] of views) {
    await ann.go(path);
    await ann.says('h1', heading);
    // Only rows near the window exist, and an artist's top songs and albums come first.
    await ann.waitFor('five songs', () => {
      document.querySelector('#top-songs')?.remove();
      document.querySelector('.arranged, .song-row')?.scrollIntoView();
      return document.querySelector('.song-row:nth-child(5) b')?.textContent;
    });
    const shown = await ann.run(() => [...document.querySelectorAll('.song-row b')].map((it) => it.textContent));
    await ann.tap('.song-row:nth-child(2) .main');
    await begins(ann, [`Next from ${name}`, ...shown.slice(2, 5)]);
  }
});

step('a search marks close matches', async () => {
  await ann.go(`/search?q=${encodeURIComponent(`${blue[1]} (Official Video)`)}`);
  await begins(ann, ['Top result', blue[1]], '#found');
  await ann.says('#found .song-row', 'Close match');
});

step('search results, likes and a playlist play as lists, and their names stay text', async () => {
  const { rows } = await ann.rpc('Catalog/Search', { words: 'okonde', type: 'song' });
  await ann.go('/search?q=okonde&type=song');
  await ann.tap('#found .main', rows[2].title);
  await begins(ann, ['Next from Search: okonde', ...titles(rows.slice(3, 8))]);

  for (const { id } of rows.slice(10, 14)) await ann.rpc('Playlists/Like', { ids: [id] });
  const liked = titles((await ann.rpc('Playlists/Show', { playlist: 'likes' })).entries);
  await ann.tap('#tab-heart');
  await ann.tap('#entries .main', liked[1]);
  await ann.lists('#queue', liked.slice(2));

  await ann.tap('nav a', HOSTILE);
  await ann.says('h1', HOSTILE);
  await ann.tap('#entries li:nth-child(3) .main');
  await ann.says('#queue .part', `Next from ${HOSTILE}\n${collection.songs.length - 4} songs`);
});

step('in a new jam a guest’s “Add all” is capped, and undone in one step', async () => {
  await ann.tap('#open-invite', 'Invite');
  await ann.tap('#confirm');
  const link = await ann.takeLink();
  kim = await newTab('phone');
  await sam.enter(link, 'Sam');
  await kim.enter(link, 'Kim');
  await open(sam, 'Mara Okonde', 'artist');
  await sam.tap('#request-all:not(.primary)', 'Add all');
  await sam.says('#toast', '10 songs · 123 songs left out');
  await sam.tap('#undo');
  await sam.says('#toast', 'Removed 10 songs of Mara Okonde');
  await open(sam, 'Blue Hour', 'album');
  await sam.tap('#request-all', 'Add all');
  await ann.says('#queue .part', '10 songs · people take turns');
  await sam.tap('.plus', blue[10]);
  await sam.says('.answer', 'You have 10 waiting');
  assert.doesNotMatch(await sam.page.$eval('#toast', (it) => it.textContent), /waiting/);
});

step('a request takes its turn, asking again upvotes it, and the waiting time follows', async () => {
  for (const tab of [kim, sam]) await open(tab, 'Amber Harbour', 'album');
  await kim.tap('.plus', 'Paper Rivers');
  await begins(ann, ['Requests', blue[0], 'Paper Rivers', blue[1]]);
  await kim.waitFor(
    'the model’s waiting time',
    async (afterMs) => {
      const { visit } = await import('/web/app/state/visit.js');
      const minutes = Math.round((visit.current.length_ms - visit.positionMs + afterMs) / 60_000);
      return document.querySelector('.answer:not(:empty)').textContent === `Added · plays in about ${minutes} min`;
    },
    (await order()).rows[1].after_ms,
  );
  await sam.tap('.plus', 'Paper Rivers');
  await sam.says('.answer', 'Upvoted · plays next');
  await kim.says('.answer', 'Added · plays next');
  await sam.tap('#tab-queue');
  await sam.tap('.upvote[aria-pressed=true]', '1 upvote');
  await kim.says('.answer', 'Added · plays in about');
  await ann.tap('.upvote[aria-pressed=false]', 'Paper Rivers');
  await begins(sam, ['Requests', 'Paper Rivers', blue[0]]);
  await sam.says('#queue .wait', 'in about');
  await sam.audit('requests');
});

step('a DJ’s list keeps the requests, and undo restores a clear, at no cost to a page without the queue', async () => {
  await kim.tap('#tab-library');
  await kim.says('#total');
  const fetched = [];
  kim.page.on('request', (request) => request.url().includes('/Order/') && fetched.push(request.url()));
  await open(ann, 'Mara Okonde', 'artist');
  const { current } = await order();
  await ann.tap('.hero button', 'Shuffle');
  await ann.says('#toast', `Playing Mara Okonde after the requests, instead of ${HOSTILE}`);
  await ann.says('#play-all', 'Queued');
  assert.equal((await order()).current.entry, current.entry);
  await ann.choose('More', 'Play now', '.hero');
  await sam.says('.now-card', 'from Mara Okonde');
  await ann.tap('#shuffle[aria-pressed=false]');
  await ann.scrollTo('#queue .part', 'shuffled', '#panel');
  const state = ({ rows, list }) => [
    list,
    rows.map(({ song, section, by, upvotes }) => [song.id, section, by, upvotes]),
  ];
  const earlier = await order();
  assert.deepEqual([earlier.requests, earlier.from_list, earlier.list.shuffle], [11, 132, true]);
  await ann.audit('requests and a list');
  await ann.choose('More about the queue', 'Clear', '#panel');
  await ann.lists('#queue', []);
  await kim.says('#toast', 'Ann removed your request Paper Rivers');
  await ann.tap('#undo');
  await ann.says('#toast', 'Restored');
  assert.deepEqual(state(await order()), state(earlier));
  await sam.choose(`More about ${blue[1]}`, 'Remove all of Blue Hour');
  await begins(sam, ['Requests', 'Paper Rivers', 'Next from Mara Okonde']);
  assert.deepEqual(fetched, []);
});

step('a song of the list becomes a request when it is moved ahead of one', async () => {
  const [, moved, next] = titles((await order()).rows);
  await begins(ann, ['Requests', 'Paper Rivers', 'Next from Mara Okonde', moved]);
  await ann.page.focus('#queue li:nth-child(4) .grip');
  await ann.page.keyboard.press('ArrowUp');
  await kim.go(`/j/${await visited(kim, 'code')}/screen`);
  await begins(kim, ['Requests', moved, 'Paper Rivers', 'Next from Mara Okonde', next], '#wall .next');
  await kim.audit('wall');
  await sam.audit('two sections');
});

step('a vote to skip can be withdrawn', async () => {
  await sam.tap('#vote', 'Vote to skip');
  await ann.says('#activity', '1 of 2 votes');
  await sam.tap('#vote[aria-pressed=true]');
  await sam.says('#vote', 'Vote to skip');
});

step('without a connection the queued entries show, and afterwards the whole order', async () => {
  await sam.keepModule('state/visit.js');
  await server.kill();
  await sam.lacks('#queue .part');
  await begins(sam, titles((await visited(sam, 'entries')).slice(1, 6)));
  await server.start();
  await sam.says('#queue .part', '131 songs');
});

step('ending the list removes all its songs, and keeps the current song and the requests', async () => {
  await ann.says('#queue .part', '131 songs');
  const earlier = await order();
  const requests = titles(earlier.rows.filter(({ section }) => section === 'request'));
  assert.equal(requests.length, 2);
  await ann.choose('More about the queue', 'End the list early', '#panel');
  await ann.says('#toast', 'Ended the list');
  const { current, rows, from_list: fromList } = await order();
  assert.deepEqual([current.entry, fromList], [earlier.current.entry, 0]);
  assert.deepEqual(titles(rows.filter(({ section }) => section !== 'pick')), requests);
  await sam.waitFor('the list to go', () => !document.getElementById('queue').textContent.includes('Next from Mara'));
});

step('the played songs name their list or their request', async () => {
  await ann.go(`/j/${await visited(ann, 'code')}/played`);
  await ann.says('h1', 'Played');
  for (const origin of ['from Mara Okonde', 'added by']) {
    await ann.tap('#skip');
    await ann.says('#played li:first-child', origin);
  }
});

test('no page had an error', () =>
  assert.deepEqual(
    [ann, sam, kim].flatMap((tab) => tab.problems),
    [],
  ));
