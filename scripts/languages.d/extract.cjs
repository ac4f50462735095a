// Finds the texts that the web app passes to ui/language.js.

const { readdirSync, readFileSync } = require('node:fs');
const { posix } = require('node:path');
const ts = require('@typescript/typescript6');

/**
 * @typedef {object} Text
 * @property {string} key A plural's keys add `_one`, `_other` and so on to it.
 * @property {string} english For a plural, the form for several.
 * @property {string} [one] Only a plural has it.
 * @property {string} [context]
 * @property {string} file The first one that uses it.
 */
/** @typedef {{texts: Map<string, Text>, problems: string[]}} Found */

const MODULE = 'ui/language.js';
/** For each function, the names of its arguments. @type {Record<string, string[]>} */
const ARGUMENTS = {
  t: ['english', 'values'],
  parts: ['english', 'values'],
  tIn: ['context', 'english', 'values'],
  plural: ['count', 'one', 'english', 'values'],
};
/** Weblate takes a key that ends in one of the others for a plural. */
const RESERVED_CONTEXTS = ['count', 'zero', 'one', 'two', 'few', 'many', 'other'];

/**
 * The names of a text's placeholders, sorted and each once.
 * @param {string} text
 */
const placeholders = (text) => [...new Set([...text.matchAll(/\{\{(\w+)\}\}/g)].map(([, name]) => name))].sort();

/** @param {string} app The folder of the web app. */
function extract(app) {
  /** @type {Found} */
  const found = { texts: new Map(), problems: [] };

  // choose-language.js translates these.
  const body = readFileSync(`${app}/index.html`, 'utf8').split('<body>')[1];
  for (const [, english] of body.matchAll(/>([^<>\n]+)<\//g)) {
    found.texts.set(english, { key: english, english, file: 'index.html' });
  }

  for (const file of scripts(app, '').sort()) extractFile(file, readFileSync(`${app}/${file}`, 'utf8'), found);
  return found;
}

/**
 * @param {string} app
 * @param {string} folder
 * @returns {string[]}
 */
function scripts(app, folder) {
  return readdirSync(`${app}/${folder}`, { withFileTypes: true }).flatMap((entry) => {
    if (entry.name === 'tests') return [];
    if (entry.isDirectory()) return scripts(app, `${folder}${entry.name}/`);
    return entry.name.endsWith('.js') ? folder + entry.name : [];
  });
}

/**
 * @param {string} file
 * @param {string} code
 * @param {Found} found
 */
function extractFile(file, code, found) {
  const source = ts.createSourceFile(file, code, ts.ScriptTarget.Latest, true);
  const functions = importedFunctions(source);

  /** @param {ts.Node} node */
  const visit = (node) => {
    if (ts.isImportDeclaration(node)) return;
    ts.forEachChild(node, visit);
    const name = ts.isIdentifier(node) && functions.get(node.text);
    if (!name) return;

    const { parent } = node;
    const problem =
      ts.isCallExpression(parent) && parent.expression === node ? addCall(name, parent, found) : otherUse(node);
    const { line } = source.getLineAndCharacterOfPosition(node.getStart());
    if (problem) found.problems.push(`${file}:${line + 1}: ${problem}`);
  };
  if (functions.size > 0) visit(source);
}

/**
 * For each local name, the function of ui/language.js that it stands for.
 * @param {ts.SourceFile} source
 */
function importedFunctions(source) {
  /** @type {Map<string, string>} */
  const functions = new Map();
  for (const { moduleSpecifier, importClause } of source.statements.filter(ts.isImportDeclaration)) {
    const path = posix.join(posix.dirname(source.fileName), moduleSpecifier.getText().slice(1, -1));
    const bindings = importClause?.namedBindings;
    if (path !== MODULE || !bindings || !ts.isNamedImports(bindings)) continue;

    for (const { name, propertyName = name } of bindings.elements) {
      if (Object.hasOwn(ARGUMENTS, propertyName.text)) functions.set(name.text, propertyName.text);
    }
  }
  return functions;
}

/**
 * Something like `labels.map(t)` would hide its texts. A property may have the same name.
 * @param {ts.Node} node
 */
function otherUse(node) {
  const { parent } = node;
  const isProperty = (ts.isPropertyAccessExpression(parent) || ts.isPropertyAssignment(parent)) && parent.name === node;
  const isDestructured = ts.isBindingElement(parent) && parent.propertyName === node;
  return isProperty || isDestructured ? null : `\`${node.getText()}\` must only be called, and never be shadowed`;
}

/**
 * Adds the text of a call, or returns what is wrong with it.
 * @param {string} name
 * @param {ts.CallExpression} call
 * @param {Found} found
 */
function addCall(name, call, { texts }) {
  /** @type {Record<string, string>} */
  const literals = {};
  for (const [index, role] of ARGUMENTS[name].entries()) {
    if (role === 'count' || role === 'values') continue;
    const argument = call.arguments[index];
    if (!argument || !ts.isStringLiteral(argument)) return `each text of \`${name}\` must be one string literal`;
    literals[role] = argument.text;
  }

  const { english, one, context } = literals;
  const suffix = one === undefined ? context : 'count';
  const key = suffix ? `${english}_${suffix}` : english;
  const known = texts.get(key) ?? { key, english, one, context, file: call.getSourceFile().fileName };
  texts.set(key, known);

  if (context !== undefined && (!/^\w+$/.test(context) || RESERVED_CONTEXTS.includes(context))) {
    return `a context is one word, and none of: ${RESERVED_CONTEXTS.join(', ')}`;
  }
  if (known.one !== one) return `${known.file} has "${known.one}" as the singular of this text`;
  if (`${placeholders(one ?? english)}` !== `${placeholders(english)}`) return 'both forms need the same placeholders';

  const needed = placeholders(english).filter((placeholder) => name !== 'plural' || placeholder !== 'count');
  const absent = absentValues(needed, call.arguments[ARGUMENTS[name].indexOf('values')]);
  return absent.length > 0 ? `no value is given for: ${absent.join(', ')}` : null;
}

/**
 * Only an object literal without a spread can be checked.
 * @param {string[]} needed
 * @param {ts.Expression | undefined} values
 */
function absentValues(needed, values) {
  if (!values) return needed;
  if (!ts.isObjectLiteralExpression(values) || values.properties.some(ts.isSpreadAssignment)) return [];
  const given = values.properties.map(({ name }) => name?.getText());
  return needed.filter((name) => !given.includes(name));
}

module.exports = { extract, placeholders };
