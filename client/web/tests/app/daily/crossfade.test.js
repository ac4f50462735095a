// A room's crossfade setting, and the notice about old players, in Chromium.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { launch } from '../browsers.js';
import { copyCollection } from '../collection.js';
import { Server } from '../server.js';
import { shoot } from '../shots.js';
import { Tab } from '../tab.js';

const server = new Server();
let browser;
let ann;

const setting = () => ann.run(async () => (await import('/web/app/state/visit.js')).visit.state.settings.crossfade);

before(async () => {
  copyCollection(server.dir);
  await server.start();
  server.claimAndScan();
  browser = await launch('chromium');
  ann = await Tab.open(browser, 'desktop');
  await ann.logIn(server.url, 'Ann');
});
after(() => Promise.all([browser?.close(), server.remove()]));

test('a lone listener turns crossfade on, is told of an old player, and turns it off', async () => {
  await ann.tap('#tab-library');
  await ann.tap('.card a', 'Amber Harbour');
  await ann.tap('#view .main', 'Northern Signals');
  await ann.hears();

  const { room } = await ann.rpc('Speakers/PersonalRoom');
  await ann.go(`/j/${room}/settings`);
  await ann.says('#setting-crossfade');
  assert.equal(await setting(), 'off');

  await ann.page.select('#setting-crossfade', '4');
  await ann.waitFor(
    'the setting',
    async () => (await import('/web/app/state/visit.js')).visit.state.settings.crossfade === '4',
  );
  await ann.lacks('#crossfade-notice');

  // From here on, the page reports the level of a released one.
  await ann.run(async () => {
    const { player } = await import('/web/app/state/app.js');
    const report = player.report.bind(player);
    player.report = () => ({ ...report(), level: 17 });
  });
  await ann.says('#crossfade-notice', 'until Ann upgrades Jam');
  await shoot(ann, 'crossfade');

  await ann.page.select('#setting-crossfade', '0');
  await ann.lacks('#crossfade-notice');
  assert.equal(await setting(), 'off');
  assert.deepEqual(ann.problems, []);
});
