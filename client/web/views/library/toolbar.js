// The controls above a list: filters, the order, the layout, a letter index and column heads.

import { changes, isGuest } from '../../state/app.js';
import { catalog, listing } from '../../state/catalog.js';
import { button, fill, h, iconButton, write } from '../../ui/dom.js';
import { counted } from '../../ui/format.js';
import { ask, field, select, setting } from '../../ui/forms.js';
import { icon } from '../../ui/icons.js';
import { attempt } from '../../ui/overlays.js';
import { saveAsSmartPlaylist } from '../playlists/rule-editor.js';
import { hasRulesFor } from '../playlists/rules.js';
import { activeFilters, countFilters, isDescending, NO_FILTERS, ORDERS, YEAR_MAX } from './arrangement.js';
import { loadRows } from './bulk.js';
import { columnHeads } from './columns.js';
import { focusRow } from './positions.js';

/** @import {ArrangedList} from './arranged-list.js' */

/** A shorter list needs no letter index. */
const INDEXED_ROWS_MIN = 40;
/** The node takes 200 bytes. */
const FILTER_CHARS_MAX = 66;
const GENRES_MAX = 2_000;
const RATINGS = {
  0: 'Any',
  1: '1 star or more',
  2: '2 stars or more',
  3: '3 stars or more',
  4: '4 stars or more',
  5: '5 stars',
};

/** @param {ArrangedList} list @returns {{element: HTMLElement, draw: () => void}} */
export function toolbar(list) {
  const { type, within } = list.options;
  const input = h('input', {
    id: 'filter',
    type: 'search',
    maxLength: FILTER_CHARS_MAX,
    autocomplete: 'off',
    spellcheck: false,
    ariaLabel: `Filter the ${type}s`,
    placeholder: 'Filter',
    oninput: () => void list.arrange({ words: input.value.trim() }),
    onchange: () => list.saveAddress(),
  });
  const own = within.id === 'likes' ? 'Recently liked' : within.type === 'playlist' ? 'Playlist order' : 'Album order';
  const order = select(Object.fromEntries(list.orders.map((name) => [name, ORDERS[name] ?? own])), '', {
    id: 'order',
    ariaLabel: 'Sort by',
  });
  order.onchange = () => list.arrange({ order: order.value, reverse: false });
  const total = h('span', { id: 'total', className: 'quiet small', role: 'status' });
  const [actions, below, isNew] = [h('div', 'contents'), h('div', 'contents'), changes()];
  const chips = filterChips(list);
  const draw = () => {
    if (input.value.trim() !== list.wanted.words) input.value = list.wanted.words;
    if (!isNew([list.shown, list.total, list.initials, list.isGrid])) return;
    order.value = list.wanted.order;
    write(total, counted(list.total, type));
    fill(actions, buttons(list));
    chips.draw();
    fill(below, letterIndex(list), !list.isGrid && list.total > 0 && columnHeads(list));
  };
  const tools = h('div', 'tools', h('label', 'search-field', icon('search'), input), total, order, actions);
  return { element: h('div', 'sticky', tools, chips.element, below), draw };
}

/** A tap on a chip removes its filter. @param {ArrangedList} list */
function filterChips(list) {
  const element = h('div', { id: 'active-filters', className: 'chips' });
  /** By id, which is all that the address holds. @type {Map<string, string>} */
  const genreNames = new Map();
  /** @param {string} id */
  const loadName = async (id) => {
    genreNames.set(id, 'One genre');
    // Without its name, the chip still removes the filter.
    const genre = (await catalog('Get', { ids: [id] }).catch(() => null))?.rows[0];
    if (genre) genreNames.set(id, genre.title);
    draw();
  };
  const draw = () => {
    const { genre } = list.shown;
    if (genre && !genreNames.has(genre)) loadName(genre);
    const filters = activeFilters(list.shown, list.options.type, genreNames.get(genre) ?? '');
    const chips = filters.map(({ label, removal }) => {
      const onclick = () => {
        document.getElementById('filters')?.focus();
        list.arrange(removal);
      };
      return h('button', { ariaLabel: `Remove the filter ${label}`, onclick }, h('bdi', '', label), icon('close'));
    });
    fill(element, chips);
  };
  return { element, draw };
}

/** @param {ArrangedList} list */
function buttons(list) {
  const [{ shown, isGrid }, { type }] = [list, list.options];
  const [isDown, filters] = [isDescending(shown), countFilters(shown) + Number(shown.all)];
  const { within } = list.options;
  const save = () => attempt(() => saveAsSmartPlaylist(list.wanted, within));
  const reverse = () => list.arrange({ reverse: !list.wanted.reverse });
  return [
    iconButton('arrow', `${isDown ? 'Descending' : 'Ascending'}: reverse the order`, reverse, {
      id: 'reverse',
      className: isDown ? 'descending' : '',
    }),
    type !== 'genre' &&
      iconButton('filter', filters ? `Filters: ${filters} on` : 'Filters', () => attempt(() => askForFilters(list)), {
        id: 'filters',
      }),
    type === 'song' &&
      !isGuest() &&
      hasRulesFor(within) &&
      iconButton('queue', 'Save as a smart playlist', save, { id: 'save-smart' }),
    type !== 'song' &&
      iconButton(isGrid ? 'list' : 'grid', `Show as a ${isGrid ? 'list' : 'grid'}`, () => list.toggleLayout(), {
        id: 'layout',
      }),
  ];
}

/** @param {ArrangedList} list */
function letterIndex(list) {
  if (list.total < INDEXED_ROWS_MIN || list.initials.length < 2) return null;
  const letters = list.initials.map(({ letter, offset }) =>
    button(letter, () => attempt(() => list.list && focusRow(list.list.element, offset, true)), { className: 'plain' }),
  );
  return h('div', { className: 'letters', role: 'group', ariaLabel: 'Jump to a letter' }, letters);
}

/** @param {ArrangedList} list */
async function askForFilters(list) {
  const [{ type, within }, how] = [list.options, list.wanted];
  const [hasTags, isDated] = [type !== 'playlist', ['song', 'album'].includes(type)];
  const genres = hasTags ? await loadRows(listing({ type: 'genre' }), GENRES_MAX) : [];
  /** @param {string | false | undefined} label @param {'liked' | 'all'} name */
  const check = (label, name) =>
    label &&
    setting(label, h('input', { type: 'checkbox', role: 'switch', id: `filter-${name}`, name, checked: how[name] }));
  /** @param {string} label @param {'year_min' | 'year_max'} name */
  const year = (label, name) =>
    field(label, name, { type: 'number', min: '1', max: `${YEAR_MAX}`, required: false, value: `${how[name] || ''}` });
  const names = { '': 'Any', ...Object.fromEntries(genres.map(({ id, title }) => [id, title])) };
  const clear = button('Clear the filters', () => {
    clear.closest('dialog')?.close();
    list.arrange({ ...NO_FILTERS, all: false });
  });
  const fields = [
    check(
      !isGuest() &&
        within.id !== 'likes' &&
        { song: 'Only liked songs', album: 'Only saved albums', artist: 'Only followed artists' }[type],
      'liked',
    ),
    check({ artist: 'Also artists without an album', playlist: 'Also public playlists' }[type], 'all'),
    hasTags && setting('Genre', select(names, how.genre, { name: 'genre' })),
    hasTags && !isGuest() && setting('Your rating', select(RATINGS, `${how.rating_min}`, { name: 'rating' })),
    isDated && h('div', 'inline', year('From the year', 'year_min'), year('To the year', 'year_max')),
    (how.all || countFilters(how) > 0) && clear,
  ];
  ask('Filters', 'Apply', fields, ({ liked, all, genre = '', rating, year_min: from, year_max: to }) => {
    const [rating_min, year_min, year_max] = [rating, from, to].map((text) => Number(text ?? 0));
    if (year_max > 0 && year_max < year_min) throw new Error('the first year must not be after the last');
    return list.arrange({ liked: !!liked, all: !!all, genre, rating_min, year_min, year_max });
  });
}
