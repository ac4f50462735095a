// Words the node's texts in the visitor's language. The node sends each as a phrase, an id with named values, beside
// its English. See proto/src/phrase.rs.

import { NAMES } from './phrases/names.js';
import { locale, paragraph, t } from './ui/language.js';

/** @import {Failure, Phrase, Wordings} from './api.js' */

const SUFFIX = '_phrase';
/** The page's own node may hang while another one answers. */
const LOAD_TIMEOUT_MS = 2_000;
const IS_ENGLISH = locale.split('-')[0] === 'en';

/** `loadPhrases` adds the rest. @type {Wordings} */
const wordings = {
  ...NAMES,
  other: ({ text }) => diagnostic(text),
  // The first view needs these, and a socket that ends does not wait for the rest.
  banned: () => t('You are banned from this party; only its owner can lift that.'),
  needs_operator: () => t('Only an operator may do this.'),
  requests_closed: () => t('Requests are closed, because the last song was called.'),
};

/** Empty until `loadPhrases` has run. @type {{codes: string, text: string}[]} */
let summaries = [];

/** One sentence for all errors of a code. @param {string} code */
export const summaryOf = (code) =>
  summaries.find(({ codes }) => codes.split(' ').includes(code))?.text ?? t('Something went wrong. Try again.');

/**
 * Shows an English text that has no translation. In other languages, it is marked and follows `summary`.
 * @param {string} text
 * @param {string} [summary] A translated sentence.
 */
export function diagnostic(text, summary = '') {
  if (!text) return summary;
  if (IS_ENGLISH) return `${text[0].toUpperCase()}${text.slice(1)}${text.endsWith('.') ? '' : '.'}`;
  return paragraph(summary, t('Technical detail: {{text}}', { text }));
}

/** Loads the texts of errors and problems. It never rejects, since each has a fallback. */
export async function loadPhrases() {
  const loading = import('./phrases/rare.js').then(({ RARE, SUMMARIES }) => {
    Object.assign(wordings, RARE);
    summaries = SUMMARIES;
  });
  let timer;
  const timeout = new Promise((resolve) => {
    timer = setTimeout(resolve, LOAD_TIMEOUT_MS);
  });
  await Promise.race([loading.catch(() => {}), timeout]);
  clearTimeout(timer);
}

/**
 * Returns undefined if the page has no text for the phrase or for a part of it.
 * @param {Phrase | null} [phrase]
 * @returns {string | undefined}
 */
export function word(phrase) {
  if (!phrase) return undefined;
  const { id, values, before, why } = phrase;
  const sentences = [before ? word(before) : '', wordings[id]?.(values), why ? word(why) : ''];
  return sentences.includes(undefined) ? undefined : paragraph(...sentences);
}

/**
 * Resolves with the failure once `explain` has its text.
 * @param {Failure} failure
 */
export async function withText(failure) {
  const needsSummary = !IS_ENGLISH && failure.outcome === 'refused';
  if (failure.phrase ? word(failure.phrase) === undefined : needsSummary) await loadPhrases();
  return failure;
}

/**
 * Parses a reply or a message, and replaces each text that has a phrase. Rare texts are replaced once they have loaded,
 * and `loading` resolves then.
 * @param {string} json
 */
export function parseWorded(json) {
  const value = JSON.parse(json);
  const isComplete = !json.includes(SUFFIX) || replaceTexts(value);
  return { value, loading: isComplete ? null : loadPhrases().then(() => replaceTexts(value)) };
}

/**
 * Returns whether the page had a text for each phrase.
 * @param {any} holder
 * @returns {boolean}
 */
function replaceTexts(holder) {
  let isComplete = true;
  for (const [key, inner] of Object.entries(holder)) {
    if (!inner || typeof inner !== 'object') continue;
    if (!key.endsWith(SUFFIX)) {
      isComplete = replaceTexts(inner) && isComplete;
      continue;
    }

    const texts = [inner].flat().map(word);
    if (texts.includes(undefined)) isComplete = false;
    else holder[key.slice(0, -SUFFIX.length)] = Array.isArray(inner) ? texts : texts[0];
  }
  return isComplete;
}
