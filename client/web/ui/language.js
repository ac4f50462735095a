// Texts in the visitor's language. The English text is the key, and must be one string literal, because a script
// extracts it. See docs/internals/translations.md.

/**
 * @typedef {Record<string, string | number>} Values For each placeholder, what replaces it.
 */
/**
 * @typedef {object} Language
 * @property {string[]} offered The tags of all languages.
 * @property {string} tag The chosen one.
 * @property {string} locale
 * @property {string} [dateLocale] The browser's own, if the page is English and lacks that language.
 * @property {Record<string, string>} texts The translations, by the `idOf` their keys.
 * @property {(key: string) => string} idOf
 */

/** From choose-language.js. Workers and Node.js have none, and get English. @type {Language | undefined} */
const language = Reflect.get(globalThis, 'jamLanguage');

/** The tag for `Intl`. It has the browser's region. */
export const locale = language?.locale ?? 'en';
export const dateLocale = language?.dateLocale ?? locale;

const PLACEHOLDER = /\{\{(\w+)\}\}/g;
const numbers = new Intl.NumberFormat(locale);
// Brazilians write "0 votos", but only Portugal's rules say so.
const plurals = new Intl.PluralRules(locale.replace(/^pt.*/, 'pt-PT'));

/**
 * Translates a text, and fills its placeholders. Numbers are formatted, so pass years and ids as strings.
 * @param {string} text
 * @param {Values} [values]
 */
export const t = (text, values) => fill(translation(text) ?? text, values);

/**
 * As `t`, for an English text that has two meanings.
 * @param {string} context One word.
 * @param {string} text
 * @param {Values} [values]
 */
export const tIn = (context, text, values) => fill(translation(`${text}_${context}`) ?? text, values);

/**
 * As `t`, in the form that the language has for this count. Fills `{{count}}`.
 * @param {number} count
 * @param {string} one
 * @param {string} other
 * @param {Values} [values]
 */
export function plural(count, one, other, values) {
  // A browser may know of a form that the file lacks.
  const form = translation(`${other}_count_${plurals.select(count)}`) ?? translation(`${other}_count_other`);
  return fill(form ?? (count === 1 ? one : other), { count, ...values });
}

/**
 * As `t`, for a sentence with elements in it. Returns the children of the sentence's element.
 * @template {Node | string | number} T
 * @param {string} text
 * @param {Record<string, T>} values
 * @returns {(string | Exclude<T, number>)[]}
 */
export function parts(text, values) {
  // The names of the placeholders are at the odd indexes.
  const pieces = (translation(text) ?? text).split(PLACEHOLDER);
  return pieces.map((piece, index) => (index % 2 ? shown(values[piece]) : piece)).filter((part) => part !== '');
}

/** Separates the items of a list that has no "and". */
export const COMMA = /^(ja|zh)\b/.test(locale) ? '、' : ', ';

/**
 * Joins sentences, and leaves out the empty ones. A full-width stop includes its space.
 * @param {unknown[]} sentences
 */
export const paragraph = (...sentences) =>
  sentences
    .filter(Boolean)
    .reduce((/** @type {string} */ all, next) => all + (/[^。！？]$/.test(all) ? ' ' : '') + next, '');

/**
 * Joins names with "and", or with "or" for a `disjunction`.
 * @param {Iterable<string>} names
 * @param {Intl.ListFormatType} [type]
 */
export const list = (names, type) => new Intl.ListFormat(locale, { type }).format(names);

/**
 * @param {number} value
 * @param {Intl.NumberFormatOptions} [options]
 */
export const number = (value, options) => (options ? new Intl.NumberFormat(locale, options) : numbers).format(value);

/** @param {string} key */
function translation(key) {
  return language?.texts[language.idOf(key)];
}

/**
 * Replaces in one pass, so a name that looks like a placeholder stays as it is.
 * @param {string} text
 * @param {Values} [values]
 */
function fill(text, values) {
  return values ? text.replace(PLACEHOLDER, (_, name) => shown(values[name])) : text;
}

/**
 * @template T
 * @param {T} value
 */
function shown(value) {
  return /** @type {string | Exclude<T, number>} */ (typeof value === 'number' ? number(value) : value);
}
