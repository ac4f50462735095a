// The titles of a room's lists. Pure.

import { t } from '../ui/language.js';

/** The room stores these titles, and pages of every language must recognise them. So they are translated when shown. */
const SEARCH_PREFIX = 'Search: ';

export const HIDDEN_SEARCH = 'a search';

/** The stored titles of the page's own lists. They avoid words such as "History", which albums have as titles. */
export const TITLES = {
  played: 'Played songs',
  history: 'Listening history',
  top: 'Top songs',
  popular: 'Popular on this server',
  suggested: 'Suggested songs',
  similar: 'Similar songs',
  selected: 'Selected songs',
  downloads: 'Downloaded songs',
  topOf: 'Top songs of ',
  someOf: 'Some songs of ',
};

const TRANSLATIONS = new Map([
  [TITLES.played, t('Played')],
  [TITLES.history, t('History')],
  [TITLES.top, t('Top songs')],
  [TITLES.popular, t('Popular on this server')],
  [TITLES.suggested, t('Suggestions')],
  [TITLES.similar, t('Similar songs')],
  [TITLES.selected, t('Selected songs')],
  [TITLES.downloads, t('Downloads')],
]);

/**
 * The title of the list that plays a search's results.
 * @param {string} words
 */
export const searchTitle = (words) => SEARCH_PREFIX + words;

/**
 * A list's title for a screen that everybody sees. It leaves out what somebody typed into the search.
 * @param {string} title
 */
export const publicTitle = (title) => (title.startsWith(SEARCH_PREFIX) ? HIDDEN_SEARCH : title);

/**
 * The title of a room's list, in this page's language.
 * @param {string} title
 */
export function listTitle(title) {
  const after = (/** @type {string} */ prefix) => title.slice(prefix.length);
  if (title.startsWith(SEARCH_PREFIX)) return t('Search: {{words}}', { words: after(SEARCH_PREFIX) });
  if (title.startsWith(TITLES.topOf)) return t('Top songs of {{artist}}', { artist: after(TITLES.topOf) });
  if (title.startsWith(TITLES.someOf)) return t('Songs of {{artist}}', { artist: after(TITLES.someOf) });
  return TRANSLATIONS.get(title) ?? title;
}
