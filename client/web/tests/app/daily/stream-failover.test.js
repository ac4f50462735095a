// A book that plays outside any room, on three nodes.

import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { launch } from '../browsers.js';
import { writeSong } from '../collection.js';
import { Tab } from '../tab.js';
import { Trio } from '../trio.js';

const trio = new Trio();
let browser;
after(() => Promise.all([browser?.close(), trio.remove()]));

test('a book continues and a new view opens when the node of the page is killed', async () => {
  await trio.start(() => ['--renditions=none']);
  const part = (number) =>
    writeSong(`${trio.dir}/book/${number}.wav`, { title: `Part ${number}`, album: 'Long Walk', number, secs: 120 });
  await trio.jam('podcast', 'add', part(1), part(2));
  browser = await launch('chromium');
  const tab = await Tab.open(browser, 'desktop');
  await tab.logIn(`http://${trio.addresses[0]}`, 'Ann');
  await tab.browse('Podcasts');
  await tab.tap('.card a', 'Long Walk');
  await tab.tap('#play-all');
  await tab.says('#open-invite');
  await tab.says('#speed');
  await tab.keepModule('local/deck.js');
  await tab.waitFor('the last bundle', () =>
    performance.getEntriesByType('resource').some((it) => it.name.endsWith('/wall.js')),
  );
  await trio.nodes[0].kill();
  await tab.tap('#skip');
  await tab.says('#title', 'Part 2');
  await tab.waitFor('the original from another node', async () => {
    const { audio } = await import('/web/app/local/deck.js');
    return audio.currentTime > 0.5 && !audio.src.startsWith(location.origin) && !audio.src.includes('format=');
  });

  await tab.tap('#tab-server');
  await tab.says('#nodes', 'Down');
  assert.deepEqual(tab.problems, []);
});
