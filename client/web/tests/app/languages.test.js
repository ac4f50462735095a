// Which language a visitor gets, and how they change it.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { launch } from './browsers.js';
import { writeCollection } from './collection.js';
import { Server } from './server.js';
import { Tab } from './tab.js';
import { readCatalog } from './tree.js';

const server = new Server();
let browser;
let room;
let link;

before(async () => {
  writeCollection(server.music, 1, 2);
  await server.start('/music');
  server.claimAndScan();
  ({ room } = server.jam('create', 'Party'));
  ({ link } = server.jam('invite', room));
  browser = await launch('chromium');
});
after(() => Promise.all([browser?.close(), server.remove()]));

/** Waits until the page is in this language, and returns the files of languages that it has loaded. */
async function speaks(tab, tag) {
  const shown = (tag, label) => {
    // Before joining, the picker is behind a button.
    document.getElementById('show-languages')?.click();
    return document.documentElement.lang === tag && document.getElementById('language')?.ariaLabel === label;
  };
  await tab.waitFor(`a picker in ${tag}`, shown, tag, readCatalog(tag).Language);
  const urls = await tab.run(() => performance.getEntriesByType('resource').map(({ name }) => name));
  return [...new Set(urls.flatMap((url) => url.split('/languages/')[1] ?? []))];
}

test('a guest gets the browser’s language, and can change it before and after joining, and on the wall', async () => {
  const sam = await Tab.open(browser, 'phone', { languages: 'sv,pt-BR,en' });
  await sam.load(link);
  assert.deepEqual(await speaks(sam, 'pt'), ['pt.js']);
  await sam.says('#language', 'Deutsch');

  await sam.page.select('#language', 'ja');
  assert.deepEqual(await speaks(sam, 'ja'), ['ja.js']);
  await sam.fill('#name', 'Sam');
  await sam.tap('#as-remote');
  await sam.tap('#open-account');
  await speaks(sam, 'ja');
  await sam.page.select('#language', 'en');
  assert.deepEqual(await speaks(sam, 'en'), []);

  await sam.load(`${server.url}/j/${room}/screen`);
  await sam.says('#wall #language');
  await sam.page.select('#language', '');
  await speaks(sam, 'pt');
  assert.deepEqual(sam.problems, []);
  await sam.page.close();
});

test('the document’s own texts are translated if the app does not load, and stay text', async () => {
  const catalog = { 'Jam has not loaded yet': '<i>Noch nicht</i>' };
  const tab = await Tab.open(browser, 'phone', { languages: 'de', catalog });
  const session = await tab.page.createCDPSession();
  await session.send('Network.enable');
  await session.send('Network.setBlockedURLs', { urls: ['*/main.js'] });
  await tab.load(link);
  await tab.says('#boot h1', '<i>Noch nicht</i>');
  await tab.says('#retry', 'Try again');
  await tab.page.close();
});

test('a playlist keeps its name in German, and the wall hides only a real search', async () => {
  const ann = await Tab.open(browser, 'desktop', { languages: 'de' });
  const play = (name) => {
    server.jam('playlist', 'create', name, 'song-1', 'song-2');
    server.jam('playlist', 'play', name, '--room', room);
  };
  await ann.logIn(server.url, 'Ann');
  await ann.load(`${server.url}/j/${room}/screen`);
  for (const name of ['New arrivals', 'Search: Tom']) {
    play(name);
    await ann.says('#wall .song', `aus ${name}`);
    await ann.says('#wall .next', `aus ${name}`.toUpperCase());
  }

  const search = { room, ids: ['song-1', 'song-2'], title: 'Search: Tom', when: 'now' };
  const queue = async (url, request) => (await import(`${url}/web/app/state/app.js`)).rpc('Library/Queue', request);
  await ann.run(queue, server.url, search);
  await ann.says('#wall .song', 'aus einer Suche');
  await ann.says('#wall .next', 'AUS EINER SUCHE');

  for (const name of ['Firefox on Mac', 'My music']) {
    server.jam('rename', name, '--room', room);
    await ann.says('#wall', name);
  }
  await ann.page.close();
});

test('an English page labels the bars of its statistics in English, whatever the browser’s calendar', async () => {
  const ann = await Tab.open(browser, 'desktop', { languages: 'fa-IR' });
  // A real play would take 30 s.
  await ann.page.evaluateOnNewDocument(() => {
    const { parse } = JSON;
    JSON.parse = (json) => parse(json, (key, value) => (key === 'plays' && value === 0 ? 1 : value));
  });
  await ann.logIn(server.url, 'Ann');
  await ann.load(`${server.url}/stats/week`);
  await ann.says('.columns', 'Mon');
  await ann.load(`${server.url}/stats/year`);
  await ann.says('.columns', 'Jan');
  await ann.page.close();
});

const skip = process.env.WEB_FROM_TREE && 'a service worker takes its files from the node';
test('the offline copy follows a change of language, which needs the node', { skip }, async () => {
  const ann = await Tab.open(browser, 'phone', { languages: 'de' });
  const saveShell = () =>
    ann.run(async (url) => (await import(`${url}/web/app/offline/shell-copy.js`)).saveShell(), server.url);
  await ann.logIn(server.url, 'Ann');
  await saveShell();
  await ann.tap('#open-account');
  await speaks(ann, 'de');
  await ann.page.select('#language', 'fr');
  await speaks(ann, 'fr');
  await saveShell();

  await server.kill();
  await ann.page.select('#language', 'es');
  await ann.says('#toast', readCatalog('fr')['The language cannot be changed while the server does not answer.']);

  const session = await ann.page.createCDPSession();
  await session.send('Network.clearBrowserCache');
  await ann.load(`${server.url}/downloads`);
  await ann.waitFor('French', () => document.documentElement.lang === 'fr');
});
