// The party panel on a cluster that is held below feature level 20, which has no named links, codes or numbers.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { writeSong } from '../collection.js';
import { ann, newTab, party, sam, server, start, stop } from '../pair.js';

const TITLES = ['Amber', 'Birch', 'Cedar'];
let room;

before(async () => {
  for (const [index, title] of TITLES.entries()) {
    writeSong(`${server.music}/${index}.wav`, { title, secs: 60 + index });
  }
  await start({ 'level-max': 19 });
  room = await party('Amber');
  await sam.tap('#open-account');
  await sam.tap('#rename');
  await sam.fill('#name', 'Sam\n');
  await sam.says('h1', 'Sam');
  await ann.tap('#tab-people');
});
after(stop);

test('a new link works, and says that it cannot be shown again', async () => {
  await ann.says('#guest-link', '1,000 people');
  await ann.tap('#open-links');
  await ann.tap('#new-link');
  await ann.fill('#name', 'Neighbours\n');
  await ann.says('dialog', 'Copy it now');
  await ann.takeLink();
});

test('the wall spells out its link, and two guests of one name count as two', async () => {
  await ann.tap('#open-wall');
  const wall = await newTab('desktop');
  await wall.load(await ann.takeLink());
  const link = await wall.waitFor('a QR code', () => document.querySelector('#wall .qr').dataset.link);
  await wall.says('#wall-address', new URL(link).hash);

  const otherSam = await newTab('phone');
  await otherSam.enter(link, 'Sam');
  await wall.says('#wall', '3 here');
  await ann.says('#members', 'Here now · 3');
  await Promise.all([wall.page.close(), otherSam.page.close()]);
});

test('a removal takes the requests out one by one', async () => {
  const { rows } = await sam.rpc('Catalog/List', { type: 'song', room });
  for (const { id, title } of rows) {
    if (title !== 'Amber') await sam.rpc('Library/Queue', { room, id });
  }
  await ann.choose('More about Birch', 'Remove or ban Sam', '#panel');
  await ann.tap('#kick');
  await ann.says('#toast', '2 requests were taken out');
  await ann.lists('#queue', []);
  assert.deepEqual(ann.problems, []);
});
