// A room stores the titles of the page's own lists in English, and each page translates them.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

const texts = JSON.parse(readFileSync(new URL('../../languages/ja.json', import.meta.url), 'utf8'));
globalThis.jamLanguage = { locale: 'ja', idOf: (key) => key, texts };
const { listTitle, rowTitle, TITLES } = await import('../../state/list-titles.js');
const { News } = await import('../../state/party-news.js');
const { storedTitle } = await import('../../ui/default-names.js');
const { titleOfSongs } = await import('../../views/library/songs-title.js');

test('a list is stored in English, and shown in the language of the page', () => {
  for (const start of Object.values(TITLES)) {
    const stored = start.endsWith(' ') ? `${start}ABBA` : start;
    assert.match(stored, /^[ -~]+$/);
    assert.match(listTitle(stored), /[^ -~]/, stored);
  }
  assert.match(listTitle(`${TITLES.topOf}ABBA`), /ABBA/);
});

test('the title of an album stays as it is', () => {
  for (const title of ['History', 'Songs of Innocence', 'constructor']) assert.equal(listTitle(title), title);
});

test("a playlist that is named like one of the page's lists keeps its name", () => {
  for (const title of ['Liked songs', TITLES.top]) {
    assert.equal(listTitle(title, 'name'), title);
    assert.equal(rowTitle({ id: 'playlist-1', title }), title);
    assert.notEqual(rowTitle({ id: '', title }), title);
  }
});

test("the wall translates a requested list of the page's own, but not a playlist of that name", () => {
  const announced = (kind) => {
    const news = new News();
    news.seeRequests([{ by: 'Bo', group: 1, group_title: TITLES.selected, group_title_kind: kind, song: {} }]);
    return news.take().text;
  };
  assert.ok(announced('client').includes(texts[TITLES.selected]));
  assert.ok(announced('name').includes(TITLES.selected));
});

test('a list whose row has a translated title is stored in English', () => {
  assert.equal(storedTitle({ id: 'library', title: texts['All songs'] }), 'All songs');
  assert.equal(storedTitle({ id: 'album-1', title: 'Arrival' }), 'Arrival');

  const stored = TITLES.firstOf + storedTitle({ id: 'likes', title: texts['Liked songs'] });
  assert.equal(stored, 'The first 1,000 of Liked songs');
  assert.equal(listTitle(stored), `${texts['Liked songs']}の最初の1,000曲`);
});

test('a playlist keeps its name when its songs are sent one by one', () => {
  for (const title of [TITLES.top, 'Liked songs', `${TITLES.search}Tom`]) {
    assert.ok(listTitle(titleOfSongs({ id: 'playlist-1', title }), 'client').includes(title), title);
  }
  assert.equal(titleOfSongs({ id: 'playlist-1', title: 'Top songs 2020' }), 'Top songs 2020');
  assert.equal(titleOfSongs({ id: 'likes', title: texts['Liked songs'] }), 'Liked songs');
});
