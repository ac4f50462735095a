// Runs the check on small apps. scripts/lint runs these tests, because they need its TypeScript.

const assert = require('node:assert/strict');
const { spawnSync } = require('node:child_process');
const { mkdirSync, mkdtempSync, rmSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { test } = require('node:test');

/** What the check finds missing in each call. @param {string[]} calls */
function missingIn(calls) {
  const app = mkdtempSync(`${tmpdir()}/jam-live-keys-`);
  mkdirSync(`${app}/state`);
  writeFileSync(`${app}/state/visit.js`, 'export const visit = {}; export const title = () => visit.state?.name;');
  writeFileSync(`${app}/main.js`, [...calls, "import { title, visit } from './state/visit.js';"].join('\n'));
  const { status, stderr } = spawnSync(process.execPath, [`${__dirname}/live_keys.cjs`, app], { encoding: 'utf8' });
  rmSync(app, { recursive: true });
  return { status, names: [...stderr.matchAll(/lacks (.*)/g)].map(([, names]) => names) };
}

test('a key that omits what its element shows is reported', () => {
  const found = missingIn([
    'live(signal, () => visit.code, () => [visit.code, visit.isJam]);',
    'live(signal, () => !visit.state, () => rows.map(title));',
    "live(signal, () => visit.may('add'), () => visit.may('kick'));",
  ]);
  assert.deepEqual(found, { status: 1, names: ['visit.isJam', 'visit.state.name', "visit.may('kick')"] });
});

test('a complete key passes, whatever the handlers read', () => {
  const found = missingIn([
    'live(signal, title, () => button(visit.state.name, () => visit.code));',
    "live(signal, () => visit.room?.you, () => visit.may('add'));",
  ]);
  assert.deepEqual(found, { status: 0, names: [] });
});
