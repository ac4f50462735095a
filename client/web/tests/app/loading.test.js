// How the app's files load: on a first and a return visit, after a failure, and when the node has been upgraded.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { launch } from './browsers.js';
import { writeCollection, writeSong } from './collection.js';
import { Server } from './server.js';
import { Tab } from './tab.js';

const server = new Server();
let browser;
let ann;
let session;

before(async () => {
  writeCollection(server.music, 2, 1);
  await server.start('/music');
  server.claimAndScan();
  browser = await launch('chromium');
  ann = await Tab.open(browser, 'desktop');
  session = await ann.page.createCDPSession();
});
after(() => Promise.all([browser?.close(), server.remove()]));

/** The resources that a page has loaded whose URL contains this text. */
const loaded = (tab, part) =>
  tab.run(
    (part) => performance.getEntriesByType('resource').flatMap((it) => (it.name.includes(part) ? it.toJSON() : [])),
    part,
  );
const code = async (tab) => (await loaded(tab, '/web/app/')).filter(({ name }) => /\.(js|css)$/.test(name));
const hasLoadedAll = (tab) =>
  tab.waitFor('the last bundle', () =>
    performance.getEntriesByType('resource').some((it) => it.name.endsWith('/wall.js')),
  );

test('a guest loads a few files before the sound, no view of an account, and nothing on returning', async () => {
  const { room } = server.jam('create', 'Party');
  server.jam('add', room, writeSong(`${server.dir}/Long.wav`, { title: 'Long', secs: 240 }));
  server.jam('play', room);
  const { link } = server.jam('invite', room);
  const sam = await Tab.open(browser, 'phone');
  await sam.enter(link, 'Sam', '#come-in');
  await sam.hears();
  await hasLoadedAll(sam);

  const [manifest, segment] = (await loaded(sam, '/original/')).sort((a, b) => a.startTime - b.startTime);
  assert.ok(manifest.encodedBodySize < manifest.decodedBodySize / 2, 'the manifest is compressed');
  // The lock screen also loads while a slow machine's audio output has not started.
  const files = (await code(sam)).filter(({ name }) => !name.endsWith('/lock-screen.js'));
  const early = files.filter(({ startTime }) => startTime < segment.responseEnd).map(({ name }) => name);
  assert.ok(early.length <= 6, early.join('\n'));
  assert.deepEqual(
    files.filter(({ name }) => /\/(server|stats|inbox)\.js$/.test(name)),
    [],
  );

  await sam.load(link);
  await sam.tap('#listen');
  await sam.hears();
  const again = await code(sam);
  assert.ok(again.length >= early.length);
  assert.deepEqual(
    again.filter(({ transferSize }) => transferSize > 0),
    [],
  );
  assert.deepEqual(sam.problems, []);
  await sam.page.close();
  server.jam('close', room);
});

test('a view that has failed to load opens at the next try, without a reload', async () => {
  await session.send('Network.enable');
  await session.send('Network.setBlockedURLs', { urls: ['*/stats.js*'] });
  await ann.logIn(server.url, 'Ann');
  const startedMs = await ann.run(() => performance.timeOrigin);
  await ann.tap('#tab-stats');
  await ann.says('#view', 'did not load');

  await session.send('Network.setBlockedURLs', { urls: [] });
  await ann.tap('#view button', 'Try again');
  await ann.says('h1', 'Statistics');
  assert.equal(await ann.run(() => performance.timeOrigin), startedMs);
});

test('a cover comes at the size that is shown', async () => {
  await ann.tap('#tab-home');
  const { shown, fetched } = await ann.waitFor('a cover', () => {
    const { offsetWidth, naturalWidth } = document.querySelector('#view .shelf img');
    return naturalWidth > 0 && { shown: offsetWidth, fetched: naturalWidth };
  });
  assert.ok(shown <= fetched && fetched <= 1.5 * shown, `${fetched} pixels for ${shown}`);
});

test('a page whose node was upgraded keeps working, and offers a reload for what it lacks', async () => {
  // An upgraded node lacks this version's bundles, and names another version.
  session.on('Fetch.requestPaused', ({ requestId, request }) => {
    const responseCode = request.url.endsWith('files.json') ? 200 : 404;
    const body = Buffer.from(JSON.stringify({ version: '0123456789abcdef', names: [] })).toString('base64');
    // The page may have gone meanwhile.
    session.send('Fetch.fulfillRequest', { requestId, responseCode, body }).catch(() => {});
  });
  await session.send('Network.setCacheDisabled', { cacheDisabled: true });
  await session.send('Fetch.enable', { patterns: [{ urlPattern: '*/stats.js*' }, { urlPattern: '*/files.json' }] });
  await ann.load(`${server.url}/`);
  await ann.says('#outdated', 'Jam has been updated');
  await ann.tap('#tab-library');
  await ann.says('#total', '2 albums');
  await ann.tap('#tab-stats');
  await ann.says('#view', 'Jam has been updated');

  await session.send('Fetch.disable');
  await ann.tap('#reload');
  await ann.says('h1', 'Statistics');
  await ann.lacks('#outdated');
  assert.deepEqual(ann.problems, []);
});
