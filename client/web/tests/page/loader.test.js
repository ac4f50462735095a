// The loader of bundles, and what it says when one is missing.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Loader } from '../../loader.js';
import { FILES_URL, isOutdated, loadFailure } from '../../net/version.js';

const FOLDER = 'http://home/music/web/app/0123456789abcdef/';

/** A loader whose bundle `view.js` needs `shared.js`. `requests` gets the URLs below `bundles/`. */
function loaderWith(isUp = () => true) {
  const requests = [];
  const bundles = {
    'shared.js': { 'shared.js': () => ({ state: {} }) },
    'view.js': { 'view.js': (loader) => ({ shared: loader.require('shared.js') }) },
  };
  const importUrl = async (url) => {
    const name = url.replace(`${FOLDER}bundles/`, '');
    requests.push(name);
    if (!isUp(name)) throw new TypeError('failed to fetch');
    return { default: bundles[name.split('#')[0]] };
  };
  const main = { 'net/version.js': () => ({ loadFailure: async () => new Error('explained') }) };
  return { loader: new Loader(main, `${FOLDER}bundles/main.js`, importUrl), requests };
}

test('bundles are asked for together and once, and a module runs once', async () => {
  const { loader, requests } = loaderWith();
  const loading = [loader.load('view.js', ['shared.js', 'view.js']), loader.load('shared.js', ['shared.js'])];
  assert.deepEqual(requests, ['shared.js', 'view.js']);
  const [view, shared] = await Promise.all(loading);
  assert.equal(view.shared, shared);
  assert.equal(loader.urlOf('net/base.js'), `${FOLDER}net/base.js`);
});

test('only the bundle that has failed is asked for again, under a new URL', async () => {
  const { loader, requests } = loaderWith((name) => name !== 'view.js');
  const load = () => loader.load('view.js', ['shared.js', 'view.js']);
  await assert.rejects(load(), /explained/);
  assert.deepEqual(await load(), { shared: { state: {} } });
  assert.deepEqual(requests, ['shared.js', 'view.js', 'view.js#1']);
});

test('a page is outdated only if its node names another version', async () => {
  const own = FILES_URL.split('/').at(-2);
  for (const [answer, expected] of [
    [async () => Response.json({ version: 'another' }), true],
    [async () => Response.json({ version: own }), false],
    [async () => new Response('<html>Bad gateway</html>', { status: 502 }), false],
    [() => Promise.reject(new TypeError('down')), false],
  ]) {
    globalThis.fetch = answer;
    assert.equal(isOutdated(await loadFailure()), expected);
  }
});
