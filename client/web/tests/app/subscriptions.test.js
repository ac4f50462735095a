// Subscribing to podcasts and uploading an audiobook, without a terminal.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { writeSong } from './collection.js';
import { ann, server, start, stop } from './pair.js';
import { HOSTILE, publish } from './words.js';

const EPISODES = ['The lighthouse keeper', 'Maps that lie'];
let feed;

const chooseFiles = async (picker, ...paths) => (await ann.page.$(picker)).uploadFile(...paths);

async function inShowMenu(item) {
  await ann.tap('#show-menu');
  await ann.tap('.menu button', item);
}

before(async () => {
  feed = await publish(server);
  await start({ 'allow-fetch': feed.host });
});
after(stop);

test('a feed is subscribed to by its address, and keeps as many episodes as its owner wants', async () => {
  await ann.browse('Podcasts');
  await ann.tap('.empty button', 'Add a podcast');
  await ann.audit('add-podcasts');
  await ann.fill('#url', `${feed.origin}/nothing`);
  await ann.tap('#submit');
  await ann.says('dialog .problem', "Can't use this feed");
  await ann.fill('#url', feed.href);
  await ann.tap('#submit');
  await ann.says('h1', 'Field Notes');
  await ann.lists('#episodes', EPISODES);
  await ann.lacks('#feed-busy');

  await inShowMenu('Episodes to keep');
  await ann.fill('#keep', '1');
  await ann.tap('#submit');
  await ann.lists('#episodes', EPISODES.slice(0, 1));

  await inShowMenu('Older episodes');
  await ann.tap('#older-episodes button', 'Fetch Maps that lie');
  await ann.says('#older-episodes', 'Requested');
  await ann.audit('older-episodes');
  await ann.tap('#close-dialog');
  await ann.lists('#episodes', EPISODES);

  await inShowMenu('Unsubscribe');
  await ann.tap('#confirm');
  await ann.says('.empty', 'No podcasts');
});

test('an OPML file is imported although it is malformed, is in UTF-16, and one of its feeds is refused', async () => {
  const outlines = [
    `<outline text="${HOSTILE.replace('<', '&lt;')}" xmlUrl="ftp://radio.example/feed"/>`,
    `<outline text="Field & Notes" xmlUrl="${feed.href}"/>`,
  ];
  const file = `\ufeff<opml><head><title/></head><body>${outlines.join('')}</body></opml>`;
  writeFileSync(`${server.dir}/feeds.opml`, file, 'utf16le');
  await ann.tap('#add-podcasts');
  await chooseFiles('#opml-file', `${server.dir}/feeds.opml`);
  await ann.says('#adding-status', 'Subscribed to 1 podcast');
  await ann.says('#adding-problems', HOSTILE);
  await ann.tap('#close-dialog');
  await ann.says('.card', '2 unplayed');

  const { opml } = await ann.rpc('Subscriptions/List', { with_urls: true });
  assert.ok(opml.includes(feed.href));
  await ann.tap('#podcasts-menu');
  await ann.says('.menu', 'Export as OPML');
  await ann.tap('.menu button', 'Check for new episodes');
});

test('an OPML file is read in the encoding that it declares', async () => {
  const outline = '<outline text="Grüße aus Köln" xmlUrl="ftp://radio.example/feed"/>';
  const file = `<?xml version="1.0" encoding="ISO-8859-1"?><opml><body>${outline}</body></opml>`;
  writeFileSync(`${server.dir}/latin.opml`, file, 'latin1');
  await ann.tap('#add-podcasts');
  await chooseFiles('#opml-file', `${server.dir}/latin.opml`);
  await ann.says('#adding-problems', 'Grüße aus Köln');
  await ann.tap('#close-dialog');
});

test('files are uploaded as one book, in the order of their names', async () => {
  const part = (number) =>
    writeSong(`${server.dir}/book/${number}.wav`, { title: `Part ${number}`, album: 'Long Walk', secs: 10 + number });
  await ann.tap('#add-podcasts');
  await chooseFiles('#book-files', part(10), part(2));
  await ann.says('#adding-status', 'Added 2 parts');
  await ann.tap('#close-dialog');
  await ann.tap('.card a', 'Long Walk');
  await ann.lists('#episodes', ['Part 2', 'Part 10']);

  await inShowMenu('Remove');
  await ann.tap('#confirm');
  await ann.says('.cards', 'Field Notes');
  assert.equal((await ann.rpc('Podcasts/List')).shows.length, 1);
});

test('a book that is too long for one file is refused before it is sent', async () => {
  const book = writeSong(`${server.dir}/book/whole.wav`, { title: 'Long Walk', secs: 9 * 3600 });
  const uploads = [];
  ann.page.on('request', (request) => request.url().includes('/upload') && uploads.push(request.url()));

  await ann.tap('#add-podcasts');
  await chooseFiles('#book-files', book);
  await ann.says('#adding-problems', 'at most six hours');
  assert.deepEqual(uploads, []);
});

test('the page had no error', () => assert.deepEqual(ann.problems, []));
