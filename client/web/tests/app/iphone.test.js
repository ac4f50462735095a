// The lock screen and the volume of an iPhone, in the stand-in of iphone.js.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { launch } from './browsers.js';
import { writeSong } from './collection.js';
import { iphone } from './iphone.js';
import { Server } from './server.js';
import { Tab } from './tab.js';

const server = new Server();
let browser;
let tab;
let song;

before(async () => {
  await server.start();
  writeSong(`${server.music}/Tide.wav`, { title: 'Tide', secs: 240 });
  server.claimAndScan();
  browser = await launch('chromium');
  tab = await Tab.open(browser, 'phone');
  await tab.page.evaluateOnNewDocument(iphone);
  await tab.logIn(server.url, 'Ann');
  [song] = (await tab.rpc('Catalog/Search', { words: 'Tide', type: 'song' })).rows;
});
after(() => Promise.all([browser?.close(), server.remove()]));

const press = (action) => tab.run((action) => ios.press(action), action);

/** Waits until the room is heard, or until it is silent and the context has stopped. @param {boolean} isHeard */
const expectSound = (isHeard) =>
  tab.waitFor(
    isHeard ? 'sound' : 'silence',
    async (isHeard) => {
      const { sound } = await import('/web/app/state/sound.js');
      return isHeard ? sound.state === 'playing' && !sound.isMuted : ios.context.state === 'suspended';
    },
    isHeard,
  );

async function pauseAndPlay() {
  await press('pause');
  await expectSound(false);
  await press('play');
  await expectSound(true);
}

test('alone, Pause and Play on the lock screen work again and again', async () => {
  await tab.go(`/song/${song.id}`);
  await tab.tap('#play-all');
  await expectSound(true);
  await tab.waitFor('the buttons', () => ios.hasButtons());
  await pauseAndPlay();
  await tab.tap('#toggle', 'Pause');
  await expectSound(false);
  await tab.says('#toggle');
  await tab.lacks('#listen:not([hidden])');
  await press('play');
  await expectSound(true);
});

test('at a party they work too, also after the system has stopped the sound', async () => {
  const { room } = server.jam('create', 'Party');
  server.jam('add', room, '--find', 'Tide');
  server.jam('play', room);
  await tab.load(`${server.url}/j/${room}`);
  await tab.expectGuests();
  await tab.tap('#listen');
  await expectSound(true);
  await tab.waitFor('the buttons', () => ios.hasButtons());
  await pauseAndPlay();

  await tab.run(() => ios.suspendContext());
  await tab.waitFor('the context to run again', () => ios.context.state === 'running');
  await pauseAndPlay();

  await tab.run(() => ios.unplugHeadphones());
  await tab.says('#listen');
  await press('play');
  await expectSound(true);
  assert.equal(server.jam('status', room).playing, true);
  await tab.tap('#expand');
  await tab.says('#volume');
});

test('a media element has no volume slider, and one that stays frozen plays again with a tap', async () => {
  await tab.run(async (song) => (await import('/web/app/local/routing.js')).playListHere(song), song);
  const passes = (secs) =>
    tab.waitFor(
      `second ${secs}`,
      async (secs) => (await import('/web/app/local/deck.js')).audio.currentTime > secs,
      secs,
    );
  await passes(0.5);
  await tab.lacks('#volume:not([hidden])');

  const frozenSecs = await tab.run(() => ios.freezeElement(2));
  await tab.says('body', 'The sound has stopped');
  await tab.tap('#toggle', 'Play');
  await passes(frozenSecs + 0.5);
  await press('pause');
  await tab.point('#toggle', 'Play');
  await press('play');
  await tab.point('#toggle', 'Pause');
});

test('a media element plays on after a call', async () => {
  for (const action of ['never', 'before', 'after']) {
    await tab.waitFor('the playback state', () => navigator.mediaSession.playbackState === 'playing');
    await tab.run((action) => ios.interrupt({ action }), action);
    await tab.point('#toggle', 'Play');
    await tab.run(() => ios.endInterruption({ mayResume: true }));
    await tab.point('#toggle', 'Pause');
  }
  assert.deepEqual(tab.problems, []);
});
