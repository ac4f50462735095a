// The titles of a room's lists. Pure.

import { t } from '../ui/language.js';

/** The room stores these titles, and pages of every language must recognise them. So they are translated when shown. */
const SEARCH_PREFIX = 'Search: ';

export const HIDDEN_SEARCH = 'a search';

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
export const listTitle = (title) =>
  title.startsWith(SEARCH_PREFIX) ? t('Search: {{words}}', { words: title.slice(SEARCH_PREFIX.length) }) : title;
