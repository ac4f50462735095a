// A page takes files only from its own node. So `views/lazy.js`, whose entries load in the background, must name all
// that a view needs after that node has failed.

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { test } from 'node:test';

const APP = new URL('../../', import.meta.url);
const LIST = 'views/lazy.js';
const STATIC_IMPORT = /^(?:import|export) \{[^}]*\} from '(.+)';/gm;
const LAZY_IMPORT = /(?<!typeof )\bimport\('([^']+)'\)(?!\.[A-Z])/g;

const read = (name) => readFileSync(new URL(name, APP), 'utf8');
const captures = (name, pattern) => [...read(name).matchAll(pattern)].map((match) => match[1]);
const importsOf = (name, pattern) => captures(name, pattern).map((path) => posix.join(posix.dirname(name), path));

/** These modules, and all that their `import` statements load. */
function withImports(roots) {
  const names = new Set(roots);
  for (const name of names) {
    for (const imported of importsOf(name, STATIC_IMPORT)) names.add(imported);
  }
  return names;
}

test('every style sheet comes with the document or with an entry of the list', () => {
  const linked = captures('index.html', /\/styles\/([\w-]+)\.css/g);
  const listed = captures(LIST, /styled\('([\w-]+)'/g);

  const sheets = readdirSync(new URL('styles', APP)).map((file) => posix.basename(file, '.css'));
  const late = sheets.filter((sheet) => !linked.includes(sheet) && !listed.includes(sheet));
  assert.deepEqual(late, []);
});

test('only the modules for edges and a CDN wait until they are needed', () => {
  // The list has `phrases/rare.js` through `loadPhrases`.
  const preloaded = withImports(['main.js', 'phrases/rare.js', ...importsOf(LIST, LAZY_IMPORT)]);

  const wanted = new Set([...preloaded].flatMap((name) => importsOf(name, LAZY_IMPORT)));
  const late = [...wanted].filter((name) => !preloaded.has(name));
  // Without these two, the page stays at its node and takes the sound from there.
  assert.deepEqual(late.sort(), ['net/edges.js', 'sound/cdn.js']);
});
