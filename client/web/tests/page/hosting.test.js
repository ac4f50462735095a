// What the party panel knows of people, when a host is alone, and the numbers of guests of one name.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasGuests } from '../../state/alone.js';
import { attendees, isWall, requestsOf } from '../../state/attendance.js';
import { countOthers, headcount } from '../../state/headcount.js';
import { termsAfterBan } from '../../state/link-terms.js';
import { addedNumber } from '../../state/numbered-name.js';

const ANN = { id: 'a1', name: 'Ann' };
const SAM = { id: 'b2', name: 'Sam' };
const AUTOPLAY = { id: null, name: 'autoplay' };

/** Ann's room. `authors` have added its entries, of which those in `listed` come from the list. */
function guests({ authors = [], listed = [], users = ['Ann'], total = users.length, away = [] }) {
  const entries = authors.map((author, entry) => ({ entry, added_by: author }));
  const members = [{ person: ANN }, { person: SAM }, { person: { id: 'c3', name: 'TV' }, is_wall: true }];
  const state = { entries, members, list: { entries: listed } };
  const here = { total, listeners: users.map((user) => ({ user })), away_names: away };
  return hasGuests({ state, here, you: ANN });
}

test('a host is alone with their own devices and requests, a wall, the list and autoplay', () => {
  assert.equal(guests({}), false);
  assert.equal(guests({ authors: [ANN, ANN, SAM, AUTOPLAY], listed: [2], users: ['Ann', 'Ann', 'TV'] }), false);
  assert.equal(guests({ away: ['Ann'] }), false);
});

test('a listener is a guest, and so is one whose phone is in a pocket', () => {
  assert.equal(guests({ users: ['Ann', 'Sam'] }), true);
  assert.equal(guests({ total: 51 }), true);
  assert.equal(guests({ away: ['Sam'] }), true);
  assert.equal(guests({ users: [], away: ['Sam'] }), true);
});

test('a guest who has left counts while their request plays or waits', () => {
  assert.equal(guests({ authors: [SAM] }), true);
  assert.equal(guests({ authors: [ANN, SAM] }), true);
});

test('nothing is concluded before the listeners have arrived', () => {
  assert.equal(guests({ users: [] }), null);
});

test('the count of people includes those who are away', () => {
  assert.equal(headcount({ total: 3, people: 2, away: 4, listeners: [] }), 6);
});

test('requests belong to a person by id, and only without a login by name', () => {
  const requests = [
    { by: 'Sam', by_id: 'b2' },
    { by: 'Sam', by_id: 'c3' },
    { by: 'Sam', by_id: '' },
  ];
  assert.deepEqual(requestsOf(SAM, requests), [requests[0]]);
  assert.deepEqual(requestsOf({ id: null, name: 'Sam' }, requests), [requests[2]]);
});

test('each person is listed once, with all their devices', () => {
  const members = [
    { person: ANN, role: 'owner' },
    { person: SAM, role: 'guest' },
  ];
  const listeners = ['Ann', 'Kim', 'Ann', 'Kim'].map((user) => ({ user }));
  const summary = attendees(members, listeners, []).map(({ person, devices }) => `${person.name} ${devices.length}`);
  assert.deepEqual(summary, ['Ann 2', 'Sam 0', 'Kim 2']);
});

test('a number counts as added only if the guest did not type it', () => {
  assert.equal(addedNumber('Sam', 'Sam 2'), '2');
  assert.equal(addedNumber(' Sam  Lee ', 'Sam Lee 12'), '12');
  assert.equal(addedNumber('x'.repeat(32), `${'x'.repeat(30)} 2`), '2');
  assert.equal(addedNumber('Sam', 'Sam'), '');
  assert.equal(addedNumber('Blink 182', 'Blink 182'), '');
  assert.equal(addedNumber('', 'Sam 2'), '');
});

test('a wall is known by the mark of the node, whatever its name is', () => {
  const members = [
    { person: { id: '1', name: 'Wall screen' }, role: 'listener', is_wall: false },
    { person: { id: '2', name: 'TV' }, role: 'listener', is_wall: true },
  ];
  assert.deepEqual(attendees(members, [], []).map(isWall), [false, true]);
});

test('the link after a ban keeps the uses and the expiry of the closed one, but lasts an hour', () => {
  const terms = (uses, secsLeft) => termsAfterBan({ role: 'guest', uses, expires_unix: 1000 + secsLeft }, 1000);
  assert.deepEqual(terms(5, 9000), { role: 'guest', uses: 5, hours: 2.5 });
  assert.deepEqual(terms(0, 60), { role: 'guest', uses: 100, hours: 1 });
});

test('a guest who returns to the join page is not one of the others', () => {
  const members = [
    { person: ANN, role: 'owner' },
    { person: SAM, role: 'guest' },
  ];
  assert.equal(countOthers(2, members, SAM.id), 0);
  assert.equal(countOthers(2, members, ANN.id), 1);
  assert.equal(countOthers(2, [], undefined), 1);
});
