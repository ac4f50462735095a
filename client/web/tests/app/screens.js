// Screenshots of every view, menu and dialog at both sizes, light and dark, with 300 albums. Arguments: a folder, and
// optionally a pattern of names.

import assert from 'node:assert/strict';
import { launch } from './browsers.js';
import { shoot } from './shots.js';
import { walk } from './walk.js';

const [folder, pattern] = process.argv.slice(2);
const browser = await launch('chromium');

try {
  assert.deepEqual(await walk(browser, (tab, name) => shoot(tab, name, folder), { pattern }), []);
} finally {
  await browser.close();
}
