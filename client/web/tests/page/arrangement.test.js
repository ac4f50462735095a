// The order and the filters of a list, as the address holds them and as they are sent to the node.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { activeFilters, arrangePlaylists, fromQuery, toPlacement, toQuery } from '../../views/library/arrangement.js';

const parse = (query, remembered) => fromQuery(new URLSearchParams(query), ['', 'name', 'songs', 'rating'], remembered);

test('the address overrides the remembered order, and survives a round trip', () => {
  assert.deepEqual(parse('q=a', 'order=name&reverse'), parse('q=a&order=name&reverse'));
  for (const query of ['', 'order=liked', 'order=rating&reverse&q=a%26b&all&rating=3&from=1980&to=1989&genre=genre-1'])
    assert.deepEqual(parse(toQuery(parse(query)), 'order=name&reverse'), parse(query));
});

test('invalid values in the address are ignored', () => {
  assert.deepEqual(parse('order=constructor&rating=-1&from=x&to=0.5&genre=rock'), parse(''));
  assert.deepEqual(parse('rating=1e99&from=2000&to=1990'), parse('rating=5&from=2000'));
});

test('only what the log cannot evaluate is sent as an arrangement, and never a personal order', () => {
  assert.deepEqual(toPlacement(parse(''), true), {});
  assert.deepEqual(toPlacement(parse('order=name'), false), { order: 'name', order_seed: 0 });
  assert.equal(toPlacement(parse('order=name'), true).arrangement.order, 'name');
  const { order, words } = toPlacement(parse('order=rating&q=blue'), false).arrangement;
  assert.deepEqual([order, words], ['', 'blue']);
});

test('each filter has a label, and its removal leaves the others', () => {
  const labels = (how) => activeFilters(how, 'artist', 'Funk').map(({ label }) => label);
  const how = parse('q=a&genre=genre-1&from=1980&to=1999&liked&rating=4&all');
  const all = ['Funk', '1980–1999', 'Followed', '4 stars or more', 'With guest artists'];
  assert.deepEqual(labels(how), all);
  for (const { label, removal } of activeFilters(how, 'artist', 'Funk'))
    assert.deepEqual(
      labels({ ...how, ...removal }),
      all.filter((other) => other !== label),
    );
  const others = ['from=1980', 'to=1999', 'from=1984&to=1984', 'rating=1', 'rating=5', 'q=a'];
  assert.deepEqual(
    others.flatMap((query) => labels(parse(query))),
    ['From 1980', 'Until 1999', '1984', '1 star or more', '5 stars'],
  );
});

test('playlists are filtered by name and owner', () => {
  const rows = [
    { title: 'Café', artist: 'Ann', songs: 1 },
    { title: 'Cafeteria', artist: 'Bo', songs: 9 },
  ];
  assert.deepEqual(arrangePlaylists(rows, parse('q=ANN+cafe')), [rows[0]]);
  assert.deepEqual(arrangePlaylists(rows, parse('order=songs')), [rows[1], rows[0]]);
  assert.deepEqual(arrangePlaylists(rows, parse('order=songs&reverse')), rows);
});
