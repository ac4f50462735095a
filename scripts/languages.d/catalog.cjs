// The rules for the files in client/web/languages, which are flat i18next JSON v4.

const { placeholders } = require('./extract.cjs');

/** @import {Text} from './extract.cjs' */
/** @typedef {Record<string, string>} Catalog */

const PLURAL_FORMS = ['zero', 'one', 'two', 'few', 'many', 'other'];

/**
 * The keys that a text has in a language.
 * @param {Text} text
 * @param {string} tag
 */
function keysOf({ key, one }, tag) {
  if (one === undefined) return [key];
  /** @type {string[]} */
  const used = new Intl.PluralRules(tag).resolvedOptions().pluralCategories;
  return PLURAL_FORMS.filter((form) => used.includes(form)).map((form) => `${key}_${form}`);
}

/**
 * The content of en.json.
 * @param {Text[]} texts
 * @returns {Catalog}
 */
function baseCatalog(texts) {
  return Object.fromEntries(
    texts.flatMap(({ key, english, one }) => {
      if (one === undefined) return [[key, english]];
      return [
        [`${key}_one`, one],
        [`${key}_other`, english],
      ];
    }),
  );
}

/**
 * A catalog without unused keys, in the order of the base.
 * @param {Catalog} catalog
 * @param {string} tag
 * @param {Text[]} texts
 * @returns {Catalog}
 */
function tidy(catalog, tag, texts) {
  const keys = texts.flatMap((text) => keysOf(text, tag)).filter((key) => Object.hasOwn(catalog, key));
  return Object.fromEntries(keys.map((key) => [key, catalog[key]]));
}

/**
 * Compares a catalog with the app's texts. An empty translation is a missing one.
 * @param {Catalog} catalog
 * @param {string} tag
 * @param {Text[]} texts
 */
function check(catalog, tag, texts) {
  const used = tidy(catalog, tag, texts);
  const unused = Object.keys(catalog).filter((key) => !Object.hasOwn(used, key));
  const problems = unused.map((key) => `"${key}" is not used`);

  /** @type {Text[]} */
  const missing = [];
  for (const text of texts) {
    const keys = keysOf(text, tag);
    const absent = keys.filter((key) => !catalog[key]);
    if (absent.length === keys.length) missing.push(text);
    else problems.push(...absent.map((key) => `the plural form "${key}" is missing`));

    for (const key of keys.filter((key) => catalog[key])) {
      const mayOmitCount = text.one !== undefined && key.endsWith('_one') && isOneExact(tag);
      if (fits(catalog[key], text.english)) continue;
      if (mayOmitCount && fits(catalog[key], text.english.replaceAll('{{count}}', ''))) continue;
      problems.push(`"${key}" has other placeholders: ${catalog[key]}`);
    }
  }
  return { problems, missing };
}

/**
 * Whether the form `one` is only for 1. French also uses it for 0, and Russian for 21.
 * @param {string} tag
 */
function isOneExact(tag) {
  const rules = new Intl.PluralRules(tag);
  return [0, 2, 11, 21, 101].every((count) => rules.select(count) !== 'one');
}

/**
 * @param {string} translation
 * @param {string} english
 */
function fits(translation, english) {
  const hasStrayBraces = /\{\{|\}\}/.test(translation.replace(/\{\{\w+\}\}/g, ''));
  return !hasStrayBraces && `${placeholders(translation)}` === `${placeholders(english)}`;
}

/**
 * Indents as Weblate does.
 * @param {Catalog} catalog
 */
const serialize = (catalog) => `${JSON.stringify(catalog, null, 4)}\n`;

module.exports = { baseCatalog, check, keysOf, serialize, tidy };
