// The titles of a room's lists. Pure.

import { t } from '../ui/language.js';

/**
 * The stored titles of the page's own lists. Pages of every language must recognise them, so they are translated when
 * shown. They avoid words such as "History", which albums have as titles.
 */
export const TITLES = {
  played: 'Played songs',
  history: 'Listening history',
  top: 'Top songs',
  popular: 'Popular on this server',
  suggested: 'Suggested songs',
  similar: 'Similar songs',
  selected: 'Selected songs',
  downloads: 'Downloaded songs',
  search: 'Search: ',
  firstOf: 'The first 1,000 of ',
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
  ['All songs', t('All songs')],
  ['Liked songs', t('Liked songs')],
]);

/**
 * The title of a room's list, in this page's language.
 * @param {string} title
 * @param {string} [kind] Who has worded it, as the node says. A name stays as it is.
 * @returns {string}
 */
export function listTitle(title, kind) {
  if (kind === 'name') return title;
  const after = (/** @type {string} */ prefix) => title.slice(prefix.length);
  if (title.startsWith(TITLES.search)) return t('Search: {{words}}', { words: after(TITLES.search) });
  if (title.startsWith(TITLES.topOf)) return t('Top songs of {{artist}}', { artist: after(TITLES.topOf) });
  if (title.startsWith(TITLES.someOf)) return t('Songs of {{artist}}', { artist: after(TITLES.someOf) });
  if (title.startsWith(TITLES.firstOf)) {
    return t('The first {{limit}} of {{title}}', { limit: 1000, title: listTitle(after(TITLES.firstOf)) });
  }
  return TRANSLATIONS.get(title) ?? title;
}

/** @param {{id: string, title: string}} row A list without an id is one of the page's own. */
export const rowTitle = ({ id, title }) => (['', 'library', 'likes'].includes(id) ? listTitle(title) : title);
