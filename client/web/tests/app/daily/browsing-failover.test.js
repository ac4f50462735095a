// A page that has opened no room, on three nodes.

import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { launch } from '../browsers.js';
import { Tab } from '../tab.js';
import { Trio } from '../trio.js';

const trio = new Trio();
let browser;
after(() => Promise.all([browser?.close(), trio.remove()]));

/** Runs in the page. Its questions for the nodes' addresses are lost until the test says otherwise. */
function loseAddressRequests() {
  const send = window.fetch;
  window.losesAddresses = true;
  window.fetch = (url, request) =>
    window.losesAddresses && `${url}`.endsWith('/web/address')
      ? Promise.reject(new TypeError('lost'))
      : send(url, request);
}

/** Logs in at the first node, and waits until the page has tried to learn of the others. */
async function browse(tab) {
  await tab.logIn(`http://${trio.addresses[0]}`, 'Ann');
  await tab.waitFor('the last bundle', () =>
    performance.getEntriesByType('resource').some((it) => it.name.endsWith('/wall.js')),
  );
  assert.equal(await tab.run(async () => (await import('/web/app/state/visit.js')).visit.room), null);
}

async function showsDeadNode(tab) {
  await tab.page.bringToFront();
  await tab.tap('#tab-server');
  await tab.says('#nodes', 'Down');
  assert.deepEqual(tab.problems, []);
}

test('a page that has played nothing goes on when its node is killed, even if its first question was lost', async () => {
  await trio.start(() => ['--renditions=none']);
  browser = await launch('chromium');
  const lucky = await Tab.open(browser, 'desktop');
  await browse(lucky);

  const unlucky = await Tab.open(browser, 'desktop');
  await unlucky.page.evaluateOnNewDocument(loseAddressRequests);
  await browse(unlucky);
  await unlucky.run(() => (window.losesAddresses = false));
  await unlucky.go('/search');
  await unlucky.waitFor('the second question', () =>
    performance.getEntriesByType('resource').some((it) => it.name.endsWith('/web/address')),
  );

  await trio.nodes[0].kill();
  await showsDeadNode(lucky);
  await showsDeadNode(unlucky);
});
