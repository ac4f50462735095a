// Runs the check on small apps. scripts/lint runs these tests, because they need its TypeScript.

const assert = require('node:assert/strict');
const { spawnSync } = require('node:child_process');
const { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { test } = require('node:test');

const IMPORT = "import { parts, plural, t, tIn as within } from './ui/language.js';\n";
const CODE = `t('Hi {{name}}.', { name }); within('verb', 'Queue'); plural(n, '{{count}} song', '{{count}} songs');
// t('A comment')
list.parts(other);`;

/**
 * Checks an app that has this code and this German file, and returns the outcome with a reader of the files.
 * @param {string} code
 * @param {object} german
 * @param {string[]} flags
 */
function run(code, german, flags = []) {
  const app = mkdtempSync(`${tmpdir()}/jam-languages-`);
  mkdirSync(`${app}/languages`);
  writeFileSync(`${app}/index.html`, '<title>Jam</title><body>\n<h1>Wait</h1>\n</body>');
  writeFileSync(`${app}/main.js`, IMPORT + code);
  writeFileSync(`${app}/languages/de.json`, JSON.stringify(german));
  writeFileSync(`${app}/languages/en.json`, '{}');

  const outcome = spawnSync(process.execPath, [`${__dirname}/main.cjs`, app, ...flags], { encoding: 'utf8' });
  const [en, de] = ['en', 'de'].map((tag) => JSON.parse(readFileSync(`${app}/languages/${tag}.json`, 'utf8')));
  rmSync(app, { recursive: true });
  return { ...outcome, en, de };
}

test('--fix writes the base and removes unused keys, and missing texts are only listed', () => {
  const { status, stdout, en, de } = run(CODE, { Gone: 'Weg', Wait: 'Warte', Queue_verb: '' }, ['--fix']);
  assert.equal(status, 0);
  assert.deepEqual(en, {
    Wait: 'Wait',
    'Hi {{name}}.': 'Hi {{name}}.',
    Queue_verb: 'Queue',
    '{{count}} songs_count_one': '{{count}} song',
    '{{count}} songs_count_other': '{{count}} songs',
  });
  assert.deepEqual(de, { Wait: 'Warte', Queue_verb: '' });
  assert.equal(stdout, 'de lacks 3 of 4 texts:\n  Hi {{name}}.\n  Queue_verb\n  {{count}} songs_count\n');
});

test('an outdated base, an unused key, a changed placeholder and wrong plural forms fail', () => {
  const { status, stderr } = run(CODE, {
    Gone: 'Weg',
    Wait: 'Warte {{ bitte }}',
    'Hi {{name}}.': 'Hallo {{Name}}.',
    '{{count}} songs_count_few': '{{count}} Songs',
    '{{count}} songs_count_other': '{{count}} Songs',
  });
  assert.equal(status, 1);
  assert.match(stderr, /en\.json is out of date/);
  assert.match(stderr, /"Gone" is not used/);
  assert.match(stderr, /"Wait" has other placeholders/);
  assert.match(stderr, /"Hi {{name}}\." has other placeholders/);
  assert.match(stderr, /_few" is not used/);
  assert.match(stderr, /_one" is missing/);
});

test('a call that hides its text or lacks a value fails, and costs no translation', () => {
  const code = [
    't(label);',
    't(`Gone`);',
    'labels.map(t);',
    "parts('By {{name}}', { user });",
    "plural(n, 'A song', '{{count}} songs');",
    "within('other', 'Queue');",
  ];
  const { status, stderr, de } = run(code.join('\n'), { Gone: 'Weg' }, ['--fix']);
  assert.equal(status, 1);
  assert.deepEqual(stderr.match(/(?<=main\.js:)\d/g), ['2', '3', '4', '5', '6', '7']);
  assert.deepEqual(de, { Gone: 'Weg' });
});
