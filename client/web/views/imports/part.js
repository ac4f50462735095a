// One playlist of an import: what was found, what is missing, and where it goes.

import { titleOf } from '../../state/missing-songs.js';
import { explain } from '../../texts.js';
import { button, h, lines, link } from '../../ui/dom.js';
import { select } from '../../ui/forms.js';
import { COMMA, number, paragraph, plural, t, tIn } from '../../ui/language.js';

/** @import {Choice, Part} from '../../state/imports.js' */
/** @import {Child} from '../../ui/dom.js' */

const PAGE_ROWS = 50;
const LOST_LETTERS = t(
  'This file seems to have lost letters, which are now “?”. Songs with such names may be in the library, and do not become wishes. Import the original file, or save that as “CSV UTF-8”.',
);

/** @type {Record<Choice, string>} */
const LABELS = {
  new: t('New playlist'),
  update: t('Update my playlist'),
  likes: t('Liked songs'),
  ratings: t('Import'),
  skip: t('Leave out'),
};

/**
 * @param {Part} part
 * @param {(choice: Choice) => void} choose
 * @param {(song: Part['missing'][number]) => void} find Lets the person find a missing song.
 */
export function partCard(part, choose, find) {
  const { name, songs, missing, failure } = part;
  const matches = songs.flatMap(({ listed, found }) => (found ? { listed, found } : []));
  const missingRow = (/** @type {Part['missing'][number]} */ song) => [
    lines(titleOf(song), song.artist, song.album, !song.title && song.path),
    !part.ratings &&
      part.state !== 'begun' &&
      button(t('Find'), () => find(song), {
        className: 'find',
        ariaLabel: t('Find {{title}}', { title: titleOf(song) }),
      }),
  ];
  const foundRow = (/** @type {typeof matches[number]} */ { listed, found }) =>
    lines(found.title || titleOf(listed), found.artist, tIn('match', 'for {{title}}', { title: titleOf(listed) }));

  return h(
    'li',
    'import-part',
    h('div', 'setting', lines(name, summary(part)), control(part, choose)),
    remarks(part).map((text) => h('p', 'quiet small', text)),
    !!failure && h('p', { className: 'problem', role: 'alert' }, explain(failure)),
    folded(tIn('unmatched', 'Missing'), missing, missingRow),
    folded(t('Found'), matches, foundRow),
    folded(t('Dropped by the source'), part.ratings?.changes.dropped ?? [], (item) => lines(item.title, item.artist)),
  );
}

/** @param {Part} part */
function summary({ songs, missing, smart, ratings }) {
  if (smart) {
    return plural(smart.songs, 'Smart playlist with {{count}} song now', 'Smart playlist with {{count}} songs now');
  }

  const total = ratings ? ratings.found + missing.length : songs.length;
  const found = total - missing.length;
  return ratings
    ? plural(total, 'Found {{found}} of {{count}} item', 'Found {{found}} of {{count}} items', { found })
    : plural(total, 'Found {{found}} of {{count}} song', 'Found {{found}} of {{count}} songs', { found });
}

/** @param {Part} part */
function remarks({ state, earlier, hasOtherNamesake, smart, ratings, songs, missing, file, choice, hasUnreadDates }) {
  const isSaved = state === 'saved';
  const update = earlier?.add.length
    ? plural(earlier.add.length, 'An update adds {{count}} song.', 'An update adds {{count}} songs.')
    : t('An update adds no song.');
  const isAllStreams = songs.length > 0 && songs.every(({ listed, found }) => !found && /^https?:/.test(listed.path));
  const unliked = choice === 'likes' ? songs.filter(({ found }) => found?.is_unliked).length : 0;

  const all = [
    file?.includes('/') && t('From {{file}}', { file }),
    missing.some(({ hasLostLetters }) => hasLostLetters) && LOST_LETTERS,
    earlier && !isSaved && paragraph(t('You have this playlist already.'), update),
    hasOtherNamesake && t('You have a different playlist of this name. It stays as it is.'),
    smart?.request.playlist && !isSaved && t('An update replaces the rules of your smart playlist of this name.'),
    smart?.request.visibility === 'public' && t('The file makes it public.'),
    smart?.unknown_keys.length && t('These keys have no effect: {{keys}}.', { keys: smart.unknown_keys.join(COMMA) }),
    ratings?.replaces && ratingChanges(ratings),
    unliked > 0 &&
      plural(
        unliked,
        '{{count}} song that you have unliked will not be liked again.',
        '{{count}} songs that you have unliked will not be liked again.',
      ),
    choice === 'likes' &&
      hasUnreadDates &&
      t('Some dates in the file cannot be read, so those likes count as new. Write dates as 2024-12-31.'),
    isAllStreams && t('If these are radio stations, add the file under Library › Stations.'),
  ];
  return all.filter((text) => typeof text === 'string' && text !== '').map(String);
}

/** @param {NonNullable<Part['ratings']>} ratings */
function ratingChanges({ changes }) {
  const counts = { added: changes.added, updated: changes.updated, dropped: changes.dropped.length };
  return t('New: {{added}}. Changed: {{updated}}. Dropped by the source: {{dropped}}.', counts);
}

/**
 * @param {Part} part
 * @param {(choice: Choice) => void} choose
 */
function control({ name, state, choices, choice, playlist, request }, choose) {
  if (state === 'saved') {
    return playlist
      ? link(`/playlist/${playlist}`, 'button', t('Saved. Open'))
      : h('span', 'quiet', tIn('playlist', 'Saved'));
  }
  if (choices.length === 1) return h('span', 'quiet', t('Nothing to save'));

  const labels = Object.fromEntries(choices.map((value) => [value, LABELS[value]]));
  const more = {
    id: `choice-${request}`,
    ariaLabel: t('Save {{playlist}} as', { playlist: name }),
    disabled: state === 'begun',
  };
  const element = select(labels, choice, more);
  element.onchange = () => choose(/** @type {Choice} */ (element.value));
  return element;
}

/**
 * A list that is closed at first, and builds its rows a page at a time.
 * @template Item
 * @param {string} title
 * @param {Item[]} items
 * @param {(item: Item) => Child | Child[]} content
 */
function folded(title, items, content) {
  if (items.length === 0) return null;

  const rows = h('ul', '');
  const showMore = () => {
    const page = items.slice(rows.children.length, rows.children.length + PAGE_ROWS);
    rows.append(...page.map((item) => h('li', 'row', content(item))));
    more.hidden = rows.children.length === items.length;
  };
  const more = button(t('Show more'), showMore);
  const ontoggle = () => rows.children.length === 0 && showMore();
  return h('details', { ontoggle }, h('summary', '', `${title} (${number(items.length)})`), rows, more);
}
