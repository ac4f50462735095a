// Chooses the language, and loads its texts for ui/language.js. The node puts this script into the document, so the
// texts load beside the main bundle, and the document is the same for all visitors.

{
  const { folder, languages } = /** @type {HTMLScriptElement} */ (document.currentScript).dataset;
  const offered = ['en', ...(languages ? languages.split(' ') : [])];
  const wanted = [readOverride(), ...navigator.languages].flatMap(parseTag);
  // Browsers add `zh` after `zh-TW`. That is no request for the language's default script.
  const chosen = wanted.filter(({ baseName }, at) => !wanted.slice(0, at).some((it) => it.language === baseName));
  const tag = chosen.map((locale) => findOffer(locale, offered)).find(Boolean) ?? 'en';

  /** @type {import('./ui/language.js').Language} */
  const language = { offered, tag, locale: withRegion('en'), texts: {}, idOf: textId };
  Object.assign(globalThis, { jamLanguage: language });

  // For English in most regions, `Intl` has only the American formats.
  const [own] = parseTag(navigator.languages[0]);
  if (tag !== 'en') loadTexts(language, `${folder}${tag}.js`);
  else if (own && !findOffer(own, offered)) language.dateLocale = own.baseName;
}

/** The choice of views/language-picker.js. */
function readOverride() {
  try {
    return localStorage.getItem('jam.language') ?? '';
  } catch {
    return '';
  }
}

/**
 * Empty if the tag is invalid.
 * @param {string} tag
 */
function parseTag(tag) {
  try {
    return [new Intl.Locale(tag)];
  } catch {
    return [];
  }
}

/**
 * The offer of the same language and script, preferably of the same region.
 * @param {Intl.Locale} locale
 * @param {string[]} offered
 */
function findOffer(locale, offered) {
  const wanted = locale.maximize();
  const fitting = offered.filter((tag) => {
    const offer = new Intl.Locale(tag).maximize();
    return offer.language === wanted.language && offer.script === wanted.script;
  });
  return fitting.find((tag) => new Intl.Locale(tag).region === locale.region) ?? fitting[0];
}

/**
 * Dates and numbers follow the browser's region in every language.
 * @param {string} tag
 */
function withRegion(tag) {
  const [own] = parseTag(navigator.languages[0]);
  return new Intl.Locale(tag, { region: own?.region }).baseName;
}

/**
 * Stands for the English text in a download: FNV-1a of its UTF-16 units, as in cluster/web/src/languages.rs.
 * @param {string} key
 */
function textId(key) {
  let hash = 0x811c9dc5;
  for (let index = 0; index < key.length; index++) hash = Math.imul(hash ^ key.charCodeAt(index), 0x01000193);
  return (hash >>> 0).toString(16);
}

/**
 * If the texts fail to load, the page is English.
 * @param {import('./ui/language.js').Language} language
 * @param {string} url
 */
function loadTexts(language, url) {
  // Only a script that the parser has seen is sure to run before the main bundle.
  document.write(`<script defer src="${url}"><\x2fscript>`);
  const script = document.scripts[document.scripts.length - 1];
  const root = document.documentElement;

  root.style.visibility = 'hidden';
  script.onerror = () => root.style.removeProperty('visibility');
  script.onload = () => {
    language.locale = withRegion(language.tag);
    root.lang = language.tag;
    for (const element of document.querySelectorAll('#boot > *')) {
      element.textContent = language.texts[textId(element.textContent)] ?? element.textContent;
    }
    root.style.removeProperty('visibility');
  };
}
