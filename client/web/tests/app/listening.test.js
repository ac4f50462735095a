// Lyrics, radio, mixes, availability, app passwords and scrobbling, for an operator on a desktop and a guest on a phone.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { after, before, test } from 'node:test';
import { copyCollection, writeSong } from './collection.js';
import { alone, ann, party, sam, server, start, stop, visited } from './pair.js';
import { until } from './server.js';
import { HOSTILE, LINES, writeLyrics } from './words.js';

const find = async (words, type = 'song') => (await ann.rpc('Catalog/Search', { words, type })).rows[0];
const showsLine = (tab, text) =>
  tab.waitFor(
    `"${text}" to be current and in view`,
    (text) => {
      const line = document.querySelector('.lyrics [aria-current]');
      const [inner, outer] = [line, line.parentNode].map((it) => it.getBoundingClientRect());
      return line.textContent === text && inner.top >= outer.top && inner.bottom <= outer.bottom;
    },
    text,
  );

/** A server with the API of ListenBrainz, which knows one token. */
const brainz = { token: 'first', address: '' };
const service = createServer((request, response) => {
  const valid = request.headers.authorization === `Token ${brainz.token}`;
  response.writeHead(valid ? 200 : 401).end(JSON.stringify(valid ? { valid, user_name: 'ann' } : { error: HOSTILE }));
});

before(async () => {
  await once(service.listen(0, '127.0.0.1').unref(), 'listening');
  brainz.address = `127.0.0.1:${service.address().port}`;
  const [timed, untimed] = copyCollection(server.dir).songs;
  writeLyrics(`${server.music}/${timed.path}.lrc`, [...LINES, HOSTILE]);
  writeFileSync(`${server.music}/${untimed.path}.lrc`, [...LINES, ...LINES, ...LINES].join('\n'));
  writeSong(`${server.music}/rude/1.wav`, { title: 'Rude Words', artist: 'Sailors', explicit: true });
  await start({ 'allow-fetch': brainz.address });
});
after(stop);

test('lyrics follow the room in the app and on the wall, and untimed ones scroll freely', async () => {
  const room = await party('Velvet Gardens', 'Northern Signals', 'Paper Rivers');
  await ann.tap('#open-lyrics');
  await ann.tap('.lyrics button', LINES[10]);
  await showsLine(ann, LINES[10]);
  await ann.audit('lyrics');
  await sam.tap('#expand');
  await sam.tap('.caption', LINES[10]);
  await showsLine(sam, LINES[10]);
  await sam.lacks('.lyrics button');
  await sam.go(`/j/${room}/screen`);
  await sam.says('#wall');
  await showsLine(sam, LINES[10]);
  server.jam('seek', room, '2:09.500');
  server.jam('play', room);
  for (const tab of [ann, sam]) await showsLine(tab, HOSTILE);
  await sam.audit('wall');

  await ann.tap('#skip');
  await ann.says('.stage', 'no timing');
  await ann.page.mouse.move(...(await ann.point('.lyrics')));
  await ann.page.mouse.wheel({ deltaY: 300 });
  await ann.waitFor('the scroll', () => document.querySelector('.lyrics').scrollTop === 300);
  // Until the skip is heard, `jam seek` would still name the previous song.
  assert.ok(await ann.run(async () => (await import('/web/app/state/commands.js')).seek(120_000)));
  await ann.says('.timeline', '2:0');
  assert.equal(await ann.run(() => document.querySelector('.lyrics').scrollTop), 300);
  await ann.tap('#skip');
  await ann.says('.stage', 'no lyrics');
  await sam.lacks('.lyrics');
});

test('autoplay explains its picks, and a guest’s song plays first', async () => {
  const room = await party('Velvet Gardens');
  await ann.tap('#toggle');
  await ann.tap('#autoplay');
  await sam.go(`/j/${room}`);
  await sam.says('#queue .who', 'autoplay');
  await sam.says('#queue small', (await visited(sam, 'entries'))[1].note);
  await sam.says('#view', 'Autoplay is on');
  await sam.audit('autoplay');
  await sam.rpc('Library/Queue', { room, id: (await find('Paper Rivers')).id });
  await sam.says('#queue li:nth-child(2) .who', 'you');
  await ann.tap('#autoplay');
  await sam.waitFor(
    'autoplay to be off',
    () => !document.getElementById('view').textContent.includes('Autoplay is on'),
  );
});

test('the owner opens a restricted source to the guests, and closes it again', async () => {
  const room = await party();
  const guestFinds = (expected) =>
    sam.waitFor(
      `the guest's search to find songs: ${expected}`,
      async (room, expected) => {
        const { rpc } = await import('/web/app/state/app.js');
        const { rows } = await rpc('Catalog/Search', { room, words: 'Velvet Gardens', type: 'song' });
        return rows.some(({ id }) => id.startsWith('song-')) === expected;
      },
      room,
      expected,
    );
  await ann.rpc('Library/Configure', { source: 'Music', restricted: true });
  await guestFinds(false);
  await ann.go(`/j/${room}/settings`);
  for (const isOpen of [true, false]) {
    await ann.tap('#open-source-0');
    await guestFinds(isOpen);
  }
  await ann.rpc('Library/Configure', { source: 'Music', restricted: false });
});

test('explicit songs and other regions are refused with the reason', async () => {
  const room = await party();
  await ann.go(`/j/${room}/settings`);
  await ann.tap('#setting-explicit');
  await ann.tap('#room-region');
  await ann.fill('#regions', 'de\n');
  await ann.says('.group', 'DE');
  await ann.says('#setting-explicit:checked');
  await ann.go('/search?q=rude');
  await ann.tap('#found .plus', 'Rude Words');
  await ann.says('#toast', 'explicit');

  await ann.go(`/song/${(await find('Electric Weather')).id}`);
  await ann.choose('More', 'Details', '.hero');
  await ann.says('.song-facts');
  await ann.tap('dialog button', 'Limit to regions');
  await ann.fill('#regions', '?!\n');
  await ann.says('dialog [role=alert]', 'region');
  await ann.fill('#regions', 'US, CA\n');
  await ann.says('#toast', 'Saved');
  await ann.tap('#play-all');
  await ann.says('#toast', 'DE');
  await ann.go('/server/regions');
  await ann.says('#view li', 'CA, US');
  await ann.audit('regions');
  await ann.tap('#view button', 'Change Electric Weather');
  await ann.fill('#regions', ' \n');
  await ann.lists('#view', ['Party']);
});

test('similar songs lead to a radio, and likes to a mix', async () => {
  await alone();
  await ann.go(`/album/${(await find('Amber Harbour', 'album')).id}`);
  await ann.says('#view h2', 'Similar artists');
  await ann.choose('More about Paper Rivers', 'Like');
  await ann.choose('More about Paper Rivers', 'More like this');
  // The only other artist of the same genre.
  await ann.says('#similar li', 'Fern Arcade');
  await ann.audit('similar');
  await ann.tap('#start-radio');
  await ann.says('#queue .who', 'radio');
  await ann.hears();
  await ann.tap('.continuation button', 'Stop');
  await ann.lacks('.continuation button');

  const [mix] = (await ann.rpc('Radio/Mixes')).mixes;
  await ann.tap('#tab-home');
  await ann.tap('#mixes a', mix.title);
  await ann.lists(
    '#entries',
    mix.songs.map(({ title }) => title),
  );
  await ann.audit('mix');
  await ann.tap('#entries .main', mix.songs[1].title);
  await ann.says('#title', mix.songs[1].title);
  await ann.says('#queue', mix.songs[2].title);
});

test('an app password works at /rest until it is revoked', async () => {
  await ann.go('/account');
  await ann.tap('#new-app-password');
  await ann.fill('#name', 'Car\n');
  const [url, u, p] = await ann.waitFor('the password', () =>
    ['server', 'user', 'password'].map((name) => document.getElementById(`app-${name}`).value),
  );
  assert.equal(url, server.url);
  await ann.audit('app password');
  const query = new URLSearchParams({ u, p, v: '1.16.1', c: 'test', f: 'json' });
  const ping = async () => (await (await fetch(`${url}/rest/ping?${query}`)).json())['subsonic-response'].status;
  assert.equal(await ping(), 'ok');
  await ann.tap('#close-dialog');
  await ann.tap('#app-passwords button', 'Revoke Car');
  await ann.tap('#confirm');
  await ann.lacks('#app-passwords li');
  assert.equal(await ping(), 'failed');

  await ann.tap('#new-api-token');
  await ann.fill('#name', 'Doorbell\n');
  const token = await ann.waitFor('the token', () => document.getElementById('api-token')?.value);
  const post = { method: 'POST', headers: { Authorization: `Bearer ${token}` }, body: '{}' };
  const listRooms = async () => (await fetch(`${url}/web/rooms`, post)).status;
  assert.equal(await listRooms(), 200);
  await ann.tap('#close-dialog');
  await ann.tap('#api-tokens button', 'Revoke Doorbell');
  await ann.tap('#confirm');
  await ann.lacks('#api-tokens li');
  assert.equal(await listRooms(), 401);
});

test('a refused scrobbling token is shown, and its plays are sent with the next token', async () => {
  const connection = async () => (await ann.rpc('Scrobbling/List')).scrobblers[0];
  await ann.go('/account');
  await ann.tap('#connect-listenbrainz');
  await ann.fill('#url', `http://${brainz.address}`);
  await ann.audit('connect ListenBrainz');
  await ann.fill('#token', 'first\n');
  await ann.says('#scrobblers', '0 sent');

  brainz.token = 'second';
  await ann.rpc('Offline/Record', { sender: 'test', number: 1, plays: [{ id: (await find('Rude Words')).id }] });
  await until('the refusal', async () => (await connection()).state === 'needs_token');
  await ann.go('/');
  await ann.go('/account');
  await ann.says('#scrobblers', 'refused the token');
  await ann.audit('refused token');
  await ann.tap('#scrobblers button', 'Connect again');
  await ann.fill('#token', 'second\n');
  await until('the play', async () => (await connection()).sent === 1);

  await ann.tap('#scrobblers button', 'Disconnect');
  await ann.tap('#confirm');
  await ann.lacks('#scrobblers li');
});

test('a song that was listed while its folder was offline can be added once that is back', async () => {
  const [away, scan] = [`${server.music}-away`, () => server.jam('library', 'scan')];
  const isIn = (state) => until(`the song to be ${state}`, async () => (await find('Late Arrival'))?.state === state);
  writeSong(`${server.music}/late/1.wav`, { title: 'Late Arrival', artist: 'Sailors' });
  server.jam('library', 'scan', '--wait');
  const { state } = await find('Late Arrival');
  const room = await party('Velvet Gardens');
  await until('a copy of the queued song', async () => (await find('Velvet Gardens')).state === 'copied');
  await sam.go(`/j/${room}`);
  renameSync(server.music, away);
  scan();
  await isIn('offline');
  await sam.go('/search');
  await sam.says('#found', 'How about these?');
  assert.doesNotMatch(await sam.run(() => document.querySelector('#found ul').textContent), /offline/);
  await sam.go('/search?q=late+arrival');
  await sam.says('#found li', 'Its folder is offline');
  await sam.tap('#found .plus', 'Late Arrival');
  await sam.says('#found .answer', 'Not added');
  await sam.says('#toast', 'offline');
  renameSync(away, server.music);
  scan();
  await isIn(state);
  const row = () => sam.run(() => document.querySelector('#found li').textContent);
  await until('the row to notice', async () => !/offline/.test(await row()));
  await sam.tap('#found .plus', 'Late Arrival');
  await sam.says('#found .answer', 'Added');
  assert.doesNotMatch(await row(), /offline/);
});

test('no page had an error', () => assert.deepEqual([...ann.problems, ...sam.problems], []));
