// The title that a room stores for the songs of a list, when the page sends them one by one. Pure.

import { TITLES } from '../../state/list-titles.js';
import { storedTitle } from '../../ui/default-names.js';

const OWN_LISTS = ['library', 'likes'];
const OWN_TITLES = [...Object.values(TITLES), ...OWN_LISTS.map((id) => storedTitle({ id, title: '' }))];

/**
 * A name that pages would take for one of their own titles becomes a value in one, so that nobody translates it.
 * @param {{id: string, title: string}} list
 */
export function titleOfSongs(list) {
  const title = storedTitle(list);
  const isName = list.id !== '' && !OWN_LISTS.includes(list.id);
  const isMistakable = OWN_TITLES.some((own) => (own.endsWith(' ') ? title.startsWith(own) : title === own));
  return isName && isMistakable ? TITLES.someOf + title : title;
}
