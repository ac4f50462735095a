// Which book an uploaded file joins, and in which order.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { BookSorter } from '../../views/podcasts/books.js';

/** Uploads selections, whose files are `NAME|ALBUM|NUMBER|DISC`. Returns each book as `TITLE: NAME NAME`. */
function shelfAfter(...selections) {
  const books = new Map();
  const names = new Map();
  for (const selection of selections) {
    const rows = selection.map((file) => file.split('|'));
    const files = rows.map(([name]) => ({ name, size: 1 }));
    const sorter = new BookSorter(files, structuredClone([...books.values()]));

    for (const [name, album = '', number = 0, disc = 0] of rows) {
      const track = createHash('sha256').update(name).digest('hex');
      const uploaded = { track, title: name, album, number: Number(number), disc: Number(disc) };
      const part = sorter.place({ name, size: 1 }, uploaded);
      if (!part) continue;

      if (!books.has(part.show_key))
        books.set(part.show_key, { key: part.show_key, title: part.show, tracks: new Map() });
      books.get(part.show_key).tracks.set(part.number, track);
      names.set(track, name);
    }
  }

  const inOrder = (tracks) => [...tracks].sort(([one], [other]) => one - other).map(([, track]) => names.get(track));
  return [...books.values()].map(({ title, tracks }) => `${title}: ${inOrder(tracks).join(' ')}`);
}

test('one selection may hold several books', () => {
  assert.deepEqual(shelfAfter(['a|Emma', 'b|Walk', 'c|Emma']), ['Emma: a c', 'Walk: b']);
  assert.deepEqual(shelfAfter(['a.m4b', 'b.m4b']), ['a.m4b: a.m4b', 'b.m4b: b.m4b']);
});

test('books with the same first file or the same title stay apart', () => {
  assert.deepEqual(shelfAfter(['intro', 'a'], ['intro', 'b'], ['intro', 'a']), ['intro: intro a', 'intro: intro b']);
  assert.deepEqual(shelfAfter(['a|Poems|1'], ['b|Poems|1']), ['Poems: a', 'Poems: b']);
});

test('a later upload completes its book', () => {
  assert.deepEqual(shelfAfter(['b|Emma|2'], ['c|Emma|3'], ['a|Emma|1'], ['b|Emma|2']), ['Emma: a b c']);
  assert.deepEqual(shelfAfter(['a|Emma (Disc 1)|1'], ['b|Emma - CD2|1']), ['Emma: a b']);
  assert.deepEqual(shelfAfter(['a|Emma', 'b|Emma'], ['b|Emma']), ['Emma: a b']);
});

test('tags give the order, unless they repeat', () => {
  assert.deepEqual(shelfAfter(['a|Emma|1|2', 'b|Emma|2|1', 'c|Emma|1|1']), ['Emma: c b a']);
  assert.deepEqual(shelfAfter(['a|Emma|1', 'b|Emma|2', 'c|Emma|1', 'd|Emma|2']), ['Emma: a b c d']);
});
