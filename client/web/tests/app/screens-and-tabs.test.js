// Small and turned screens, Back, keyboards without Latin letters, the seek bar, a page's sleep timer, and two tabs of
// one browser.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { writeCollection, writeSong } from './collection.js';
import { ann, party, sam, server, start, stop } from './pair.js';
import { SIZES, Tab } from './tab.js';
import { serveFiles } from './tree.js';

const ON_ITS_SIDE = { width: SIZES.phone.height, height: SIZES.phone.width };
/** What Safari leaves of the screen of an iPhone SE. */
const SHORT_PHONE = { width: 375, height: 553 };
const LAPTOP = { width: 1280, height: 720 };
const CREDITS =
  'The Choir and Orchestra of the Northern Harbour Festival under Ilse Okonde with Mara Vale at the organ';

let room;

before(async () => {
  writeCollection(server.music, 80, 1, { covers: 0 });
  writeSong(`${server.music}/Mass/1.wav`, { title: 'Kyrie', album: 'Mass', artist: CREDITS, secs: 3_600 });
  writeSong(`${server.music}/Requiem/1.wav`, { title: 'Requiem', secs: 3_600 });
  await start();
  room = await party('Kyrie');
});
after(stop);

const boxOf = (tab, selector) =>
  tab.waitFor(selector, (selector) => document.querySelector(selector).getBoundingClientRect().toJSON(), selector);

/** Runs in the page. The positions of the rows at the top of the view. */
function topPositions() {
  const edge = document.getElementById('view').getBoundingClientRect().top;
  const crossesEdge = ({ top, bottom }) => top <= edge && edge < bottom;
  const rows = [...document.querySelectorAll('#view .virtual > li')];
  return rows.filter((row) => crossesEdge(row.getBoundingClientRect())).map((row) => Number(row.ariaPosInSet));
}

test('a list keeps its place when the phone is turned', async () => {
  await ann.page.setViewport(SIZES.phone);
  await ann.go('/library');
  await ann.says('#view .card');
  await ann.run(() => document.getElementById('view').scrollTo(0, 4_000));
  const positions = async () => ann.waitFor('the rows', `(${topPositions})().length > 0 && (${topPositions})()`);
  const [first] = await positions();

  await ann.page.setViewport(ON_ITS_SIDE);
  await ann.waitFor('more columns', `(${topPositions})().length > 2`);
  const turned = await positions();
  assert.ok(Math.abs(turned[0] - first) <= turned.length, `${first} has become ${turned}`);
});

test('long credits leave no gap above an album’s title, and a short phone shows the player’s controls', async () => {
  await ann.page.setViewport(SHORT_PHONE);
  const { rows } = await ann.rpc('Catalog/Search', { words: 'Mass', type: 'album' });
  await ann.go(`/album/${rows[0].id}`);
  await ann.says('.hero h1', 'Mass');
  const gapPx = (await boxOf(ann, '.hero .eyebrow')).top - (await boxOf(ann, '.hero')).top;
  assert.ok(gapPx < 30, `${gapPx} px`);

  await ann.tap('#expand');
  await ann.waitFor('the controls to be in sight', () => {
    return document.querySelector('.full #toggle').getBoundingClientRect().bottom <= innerHeight;
  });
});

test('Back closes a dialog together with the player below it', async () => {
  await ann.page.setViewport(SIZES.phone);
  await ann.go('/');
  await ann.tap('#expand');
  await ann.tap('#sleep');
  await ann.says('dialog');
  await ann.run(() => history.back());
  await ann.lacks('#player.full');
  await ann.lacks('dialog');
});

test('beside the queue panel of a laptop, a playlist has room for titles and artists', async () => {
  await ann.page.setViewport(LAPTOP);
  const { rows } = await ann.rpc('Catalog/Search', { words: 'Pale Cartographers', type: 'song' });
  const { playlist } = await ann.rpc('Playlists/Create', { name: 'Maps', ids: rows.map(({ id }) => id) });
  await ann.go(`/playlist/${playlist.row.id}`);
  await ann.says('#panel', 'Kyrie');
  await ann.waitFor('the whole name', () => {
    const { clientWidth, scrollWidth } = document.querySelector('#entries .song-row > .artist');
    return clientWidth > 0 && scrollWidth <= clientWidth;
  });
});

test('shortcuts work on a Russian keyboard', async () => {
  const session = await ann.page.createCDPSession();
  const press = (key, code) => session.send('Input.dispatchKeyEvent', { type: 'keyDown', key, code });
  await ann.go('/library/songs');
  await ann.point('.song-row .main');
  await ann.run(() => document.querySelector('.song-row .main').focus());

  await press('ч', 'KeyX');
  await ann.says('#selection', '1 selected');
  await press('а', 'KeyF');
  await ann.says('#player.full');
});

test('in the full player, a toast leaves the banner free', async () => {
  server.jam('play', room);
  await ann.go('/?player=1');
  await ann.says('#app > #sounding', 'No speaker is playing');

  for (const size of [ON_ITS_SIDE, SIZES.phone]) {
    await ann.page.setViewport(size);
    const gapPx = await ann.run(async () => {
      (await import('/web/app/ui/overlays.js')).toast('Done');
      const [banner, toast] = ['sounding', 'toast'].map((id) => document.getElementById(id).getBoundingClientRect());
      return toast.top - banner.bottom;
    });
    assert.ok(gapPx >= 0, `${gapPx} px at a width of ${size.width} px`);
  }
});

/** Presses on Ann's seek bar at the first share of its width, and moves on to the others. */
async function dragSlider(...shares) {
  await ann.point('#seek');
  const { left, top, width, height } = await boxOf(ann, '#seek');
  for (const [index, share] of shares.entries()) {
    await ann.page.mouse.move(left + share * width, top + height / 2);
    if (index === 0) await ann.page.mouse.down();
  }
}

const showsTime = (time) =>
  ann.waitFor(time, (time) => document.querySelector('.timeline span').textContent === time, time);

test('the seek bar moves on after a drag that ends where it began', async () => {
  server.jam('pause', room);
  server.jam('seek', room, '0:00');
  await showsTime('0:00');
  await dragSlider(0.005, 0.5, -0.02);
  await ann.page.mouse.up();
  // An answer on the same socket comes after that of any seek.
  await ann.run(async () => (await import('/web/app/state/commands.js')).control('pause'));

  server.jam('seek', room, '0:30');
  await showsTime('0:30');
});

test('a drag that outlasts its song does not seek in the next one', async () => {
  server.jam('add', room, '--find', 'Requiem');
  await dragSlider(0.3, 0.5);
  server.jam('skip', room);
  await ann.says('#title', 'Requiem');
  await ann.page.mouse.up();
  await ann.run(async () => (await import('/web/app/state/commands.js')).control('pause'));

  await showsTime('0:00');
  assert.equal(server.jam('status', room).frame, 0);
});

test('a sleep timer for the end of a song does not outlast a night’s pause', async () => {
  await sam.tap('#expand');
  await sam.tap('#sleep');
  await sam.tap('dialog button', 'End of this song');
  await sam.says('#sleep[aria-pressed=true]');

  await sam.run(() => {
    const { now } = Date;
    window.restoreClock = () => Object.assign(Date, { now });
    Date.now = () => now() + 8 * 3_600_000;
  });
  await sam.says('#sleep[aria-pressed=false]');
  await sam.run(() => void restoreClock());
  await sam.tap('#collapse');
});

test('a guest’s second tab takes the sound from the first, and only one notice asks for a tap', async () => {
  server.jam('play', room);
  await sam.tap('#play-unheard');
  await sam.hears();

  const newPage = async (size) => {
    const page = await sam.page.browserContext().newPage({ type: 'window' });
    await page.setViewport(size);
    await serveFiles(page);
    return page;
  };
  const second = await Tab.open({ newPage }, 'phone');
  await second.load(`${server.url}/j/${room}`);
  await second.tap('#listen');
  await second.hears();
  await sam.says('#step', 'This device is silent');

  // A page that has never listened shows the banner, and one that has shows the notice instead.
  await second.page.close();
  await sam.run(() => localStorage.setItem('jam.listens', ''));
  await sam.says('#unheard', 'No speaker is playing');
  await sam.run(() => localStorage.setItem('jam.listens', 'yes'));
  await sam.says('#listen');
  await sam.lacks('#unheard .unheard');
  assert.deepEqual([...ann.problems, ...sam.problems, ...second.problems], []);
});
