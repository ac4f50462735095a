// A page that has opened no room, on three nodes.

import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { launch } from '../browsers.js';
import { Tab } from '../tab.js';
import { Trio } from '../trio.js';

const trio = new Trio();
let browser;
after(() => Promise.all([browser?.close(), trio.remove()]));

test('a page that has played nothing goes on when its node is killed', async () => {
  await trio.start(() => ['--renditions=none']);
  browser = await launch('chromium');
  const tab = await Tab.open(browser, 'desktop');
  await tab.logIn(`http://${trio.addresses[0]}`, 'Ann');
  await tab.waitFor('the last bundle', () =>
    performance.getEntriesByType('resource').some((it) => it.name.endsWith('/wall.js')),
  );
  assert.equal(await tab.run(async () => (await import('/web/app/state/visit.js')).visit.room), null);

  await trio.nodes[0].kill();
  await tab.tap('#tab-server');
  await tab.says('#nodes', 'Down');
  assert.deepEqual(tab.problems, []);
});
