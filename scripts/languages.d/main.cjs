// The program of scripts/languages. Its first argument is the folder of the web app.

const { existsSync, readdirSync, readFileSync, writeFileSync } = require('node:fs');
const { baseCatalog, check, serialize, tidy } = require('./catalog.cjs');
const { extract } = require('./extract.cjs');

const BASE = 'en.json';
/** Of each language, unless `--missing` asks for all. */
const LISTED_MAX = 10;

const [app, ...flags] = process.argv.slice(2);
const fixes = flags.includes('--fix');
const found = extract(app);
const texts = [...found.texts.values()];

/** @param {string} name */
function read(name) {
  const path = `${app}/languages/${name}`;
  return existsSync(path) ? readFileSync(path, 'utf8') : '';
}

/**
 * Any write to the app makes cargo build the node again, so an equal file is left alone.
 * @param {string} name
 * @param {string} content
 */
function write(name, content) {
  if (read(name) !== content) writeFileSync(`${app}/languages/${name}`, content);
}

function checkBase() {
  const base = serialize(baseCatalog(texts));
  if (fixes) write(BASE, base);
  return read(BASE) === base ? [] : [`languages/${BASE} is out of date; run scripts/languages --fix`];
}

/**
 * Lists the missing texts, and returns the problems. Throws if the file is malformed.
 * @param {string} name
 */
function checkLanguage(name) {
  const tag = name.replace(/\.json$/, '');
  if (!/^[a-z]{2,3}(-[A-Z][a-z]{3})?(-[A-Z]{2}|-\d{3})?\.json$/.test(name)) {
    throw new Error('name the file by its language tag, as in pt-BR.json or zh-Hant.json');
  }
  const catalog = JSON.parse(read(name));
  const nested = Object.keys(catalog).find((key) => typeof catalog[key] !== 'string');
  if (nested !== undefined) throw new Error(`"${nested}" is not a string`);

  // A text whose call is faulty may not have been found, and must keep its translations.
  if (fixes && found.problems.length === 0) write(name, serialize(tidy(catalog, tag, texts)));
  const { problems, missing } = check(JSON.parse(read(name)), tag, texts);

  if (missing.length > 0) console.log(`${tag} lacks ${missing.length} of ${texts.length} texts:`);
  const listed = flags.includes('--missing') ? missing : missing.slice(0, LISTED_MAX);
  for (const { key } of listed) console.log(`  ${key}`);
  if (listed.length < missing.length) console.log('  … (scripts/languages --missing lists all)');
  return problems;
}

const problems = [...found.problems, ...checkBase()];
for (const name of readdirSync(`${app}/languages`).filter((name) => name !== BASE && !name.startsWith('.'))) {
  try {
    problems.push(...checkLanguage(name).map((problem) => `languages/${name}: ${problem}`));
  } catch (failure) {
    problems.push(`languages/${name}: ${/** @type {Error} */ (failure).message}`);
  }
}

for (const problem of problems) console.error(`${app}/${problem}`);
process.exitCode = problems.length > 0 ? 1 : 0;
