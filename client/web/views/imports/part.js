// One playlist of an import: what was found, what is missing, and where it goes.

import { titleOf } from '../../state/missing-songs.js';
import { explain } from '../../texts.js';
import { button, h, lines, link } from '../../ui/dom.js';
import { counted } from '../../ui/format.js';
import { select } from '../../ui/forms.js';

/** @import {Choice, Part} from '../../state/imports.js' */
/** @import {Child} from '../../ui/dom.js' */

const PAGE_ROWS = 50;
const LOST_LETTERS =
  'This file seems to have lost letters, which are now “?”. Songs with such names may be in the library, and do not ' +
  'become wishes. Import the original file, or save that as “CSV UTF-8”.';

/** @type {Record<Choice, string>} */
const LABELS = {
  new: 'New playlist',
  update: 'Update my playlist',
  likes: 'Liked songs',
  ratings: 'Import',
  skip: 'Leave out',
};

/**
 * @param {Part} part
 * @param {(choice: Choice) => void} choose
 */
export function partCard(part, choose) {
  const { name, songs, missing, failure } = part;
  const matches = songs.flatMap(({ listed, found }) => (found ? { listed, found } : []));
  const missingRow = (/** @type {Part['missing'][number]} */ song) =>
    lines(titleOf(song), song.artist, song.album, !song.title && song.path);
  const foundRow = (/** @type {typeof matches[number]} */ { listed, found }) =>
    lines(found.title || titleOf(listed), found.artist, `for ${titleOf(listed)}`);

  return h(
    'li',
    'import-part',
    h('div', 'setting', lines(name, summary(part)), control(part, choose)),
    remarks(part).map((text) => h('p', 'quiet small', text)),
    !!failure && h('p', { className: 'problem', role: 'alert' }, explain(failure)),
    folded('Missing', missing, missingRow),
    folded('Found', matches, foundRow),
  );
}

/** @param {Part} part */
function summary({ songs, missing, smart, ratings }) {
  if (smart) return `Smart playlist with ${counted(smart.songs, 'song')} now`;

  const total = ratings ? ratings.records.length + missing.length : songs.length;
  const found = (total - missing.length).toLocaleString('en');
  return `Found ${found} of ${counted(total, ratings ? 'item' : 'song')}`;
}

/** @param {Part} part */
function remarks({ state, earlier, smart, ratings, songs, missing, file }) {
  const isSaved = state === 'saved';
  const added = earlier?.add.length ? counted(earlier.add.length, 'song') : 'no song';
  const isAllStreams = songs.length > 0 && songs.every(({ listed, found }) => !found && /^https?:/.test(listed.path));

  const all = [
    file?.includes('/') && `From ${file}`,
    missing.some(({ hasLostLetters }) => hasLostLetters) && LOST_LETTERS,
    earlier && !isSaved && `You have this playlist already. An update adds ${added}.`,
    smart?.request.playlist && !isSaved && 'An update replaces the rules of your smart playlist of this name.',
    smart?.request.visibility === 'public' && 'The file makes it public.',
    smart?.unknown_keys.length && `These keys have no effect: ${smart.unknown_keys.join(', ')}.`,
    ratings?.replaces && !isSaved && 'This replaces the stars, ratings and play counts that you imported before.',
    isAllStreams && 'If these are radio stations, add the file under Library › Stations.',
  ];
  return all.filter((text) => typeof text === 'string' && text !== '').map(String);
}

/**
 * @param {Part} part
 * @param {(choice: Choice) => void} choose
 */
function control({ name, state, choices, choice, playlist, request }, choose) {
  if (state === 'saved') {
    return playlist ? link(`/playlist/${playlist}`, 'button', 'Saved. Open') : h('span', 'quiet', 'Saved');
  }
  if (choices.length === 1) return h('span', 'quiet', 'Nothing to save');

  const labels = Object.fromEntries(choices.map((value) => [value, LABELS[value]]));
  const more = { id: `choice-${request}`, ariaLabel: `Save ${name} as`, disabled: state === 'begun' };
  const element = select(labels, choice, more);
  element.onchange = () => choose(/** @type {Choice} */ (element.value));
  return element;
}

/**
 * A list that is closed at first, and builds its rows a page at a time.
 * @template Item
 * @param {string} title
 * @param {Item[]} items
 * @param {(item: Item) => Child} content
 */
function folded(title, items, content) {
  if (items.length === 0) return null;

  const rows = h('ul', '');
  const showMore = () => {
    const page = items.slice(rows.children.length, rows.children.length + PAGE_ROWS);
    rows.append(...page.map((item) => h('li', 'row', content(item))));
    more.hidden = rows.children.length === items.length;
  };
  const more = button('Show more', showMore);
  const ontoggle = () => rows.children.length === 0 && showMore();
  return h('details', { ontoggle }, h('summary', '', `${title} (${items.length.toLocaleString('en')})`), rows, more);
}
