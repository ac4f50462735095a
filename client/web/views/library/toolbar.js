// The controls above a list: filters, the order, the layout, a letter index and column heads.

import { changes, isGuest } from '../../state/app.js';
import { catalog } from '../../state/catalog.js';
import { button, fill, h, iconButton, write } from '../../ui/dom.js';
import { field } from '../../ui/form.js';
import { ask, select, setting } from '../../ui/forms.js';
import { icon } from '../../ui/icons.js';
import { plural, t } from '../../ui/language.js';
import { attempt } from '../../ui/overlays.js';
import { saveAsSmartPlaylist } from '../playlists/rule-editor.js';
import { hasRulesFor } from '../playlists/rules.js';
import { activeFilters, countFilters, isDescending, NO_FILTERS, ORDERS, ratingLabel, YEAR_MAX } from './arrangement.js';
import { listing, loadRows } from './bulk.js';
import { columnHeads } from './columns.js';
import { focusRow } from './positions.js';

/** @import {ArrangedList} from './arranged-list.js' */

/** A shorter list needs no letter index. */
const INDEXED_ROWS_MIN = 40;
/** The node accepts 200 bytes, and one UTF-16 unit takes up to three. */
const FILTER_CHARS_MAX = 66;
const GENRES_MAX = 2_000;
/**
 * The labels of the filters `liked` and `all`, for the types of rows that have them.
 * @type {Record<string, string | undefined>}
 */
const LIKED_LABELS = { song: t('Only liked songs'), album: t('Only saved albums'), artist: t('Only followed artists') };
/** @type {Record<string, string | undefined>} */
const ALL_LABELS = { artist: t('Also artists without an album'), playlist: t('Also public playlists') };
const RATINGS = { 0: t('Any'), ...Object.fromEntries([1, 2, 3, 4, 5].map((stars) => [stars, ratingLabel(stars)])) };
/** By the type of the rows. @type {Record<string, string>} */
const FILTER_LABELS = {
  song: t('Filter the songs'),
  album: t('Filter the albums'),
  artist: t('Filter the artists'),
  genre: t('Filter the genres'),
  playlist: t('Filter the playlists'),
};
/** By the type of the rows. @type {Record<string, (count: number) => string>} */
const TOTALS = {
  song: (count) => plural(count, '{{count}} song', '{{count}} songs'),
  album: (count) => plural(count, '{{count}} album', '{{count}} albums'),
  artist: (count) => plural(count, '{{count}} artist', '{{count}} artists'),
  genre: (count) => plural(count, '{{count}} genre', '{{count}} genres'),
  playlist: (count) => plural(count, '{{count}} playlist', '{{count}} playlists'),
};

/**
 * @param {ArrangedList} list
 * @returns {{element: HTMLElement, draw: () => void}}
 */
export function toolbar(list) {
  const { type, within } = list.options;
  /** @type {HTMLInputElement} */
  const input = h('input', {
    id: 'filter',
    type: 'search',
    maxLength: FILTER_CHARS_MAX,
    autocomplete: 'off',
    spellcheck: false,
    ariaLabel: FILTER_LABELS[type],
    placeholder: t('Filter'),
    oninput: () => list.arrange({ words: input.value.trim() }),
    onchange: () => list.saveAddress(),
  });
  const orderLabels = Object.fromEntries(list.orders.map((name) => [name, ORDERS[name] ?? ownOrderLabel(within)]));
  const order = select(orderLabels, '', { id: 'order', ariaLabel: t('Sort by') });
  order.onchange = () => list.arrange({ order: order.value, reverse: false });
  const total = h('span', { id: 'total', className: 'quiet small', role: 'status' });
  const actions = h('div', 'contents');
  const chips = filterChips(list);
  const below = h('div', 'contents');

  const isNew = changes();
  const draw = () => {
    if (input.value.trim() !== list.wanted.words) input.value = list.wanted.words;
    if (!isNew([list.shown, list.total, list.initials, list.isGrid])) return;
    order.value = list.wanted.order;
    write(total, TOTALS[type](list.total));
    fill(actions, buttons(list));
    chips.draw();
    fill(below, letterIndex(list), !list.isGrid && list.total > 0 && columnHeads(list));
  };

  const tools = h('div', 'tools', h('label', 'search-field', icon('search'), input), total, order, actions);
  return { element: h('div', 'sticky', tools, chips.element, below), draw };
}

/**
 * The label of the order that a list has by itself.
 * @param {import('../../types.js').Row} within
 */
function ownOrderLabel({ id, type }) {
  if (id === 'likes') return t('Recently liked');
  return type === 'playlist' ? t('Playlist order') : t('Album order');
}

/**
 * One chip for each filter that is on. A tap on a chip removes its filter.
 * @param {ArrangedList} list
 */
function filterChips(list) {
  const element = h('div', { id: 'active-filters', className: 'chips' });
  /** Keyed by id, which is all that the address holds of a genre. @type {Map<string, string>} */
  const genreNames = new Map();
  /** @param {string} id */
  const loadName = async (id) => {
    genreNames.set(id, t('One genre'));
    // Without its name, the chip still removes the filter.
    const reply = await catalog('Get', { ids: [id] }).catch(() => null);
    const genre = reply?.rows[0];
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
      const ariaLabel = t('Remove the filter {{filter}}', { filter: label });
      return h('button', { ariaLabel, onclick }, h('bdi', '', label), icon('close'));
    });
    fill(element, chips);
  };
  return { element, draw };
}

/** @param {ArrangedList} list */
function buttons(list) {
  const { shown, isGrid } = list;
  const { type, within } = list.options;
  const isDown = isDescending(shown);
  const filterCount = shown.all ? countFilters(shown) + 1 : countFilters(shown);
  const reverseLabel = isDown ? t('Descending: reverse the order') : t('Ascending: reverse the order');
  const filtersLabel = filterCount
    ? plural(filterCount, 'Filters: {{count}} on', 'Filters: {{count}} on')
    : t('Filters');
  const layoutLabel = isGrid ? t('Show as a list') : t('Show as a grid');

  const reverse = () => list.arrange({ reverse: !list.wanted.reverse });
  const openFilters = () => attempt(() => askForFilters(list));
  const save = () => attempt(() => saveAsSmartPlaylist(list.wanted, within));
  const maySave = type === 'song' && !isGuest() && hasRulesFor(within);
  return [
    iconButton('arrow', reverseLabel, reverse, {
      id: 'reverse',
      className: isDown ? 'descending' : '',
    }),
    type !== 'genre' && iconButton('filter', filtersLabel, openFilters, { id: 'filters' }),
    maySave && iconButton('queue', t('Save as a smart playlist'), save, { id: 'save-smart' }),
    type !== 'song' && iconButton(isGrid ? 'list' : 'grid', layoutLabel, () => list.toggleLayout(), { id: 'layout' }),
  ];
}

/** @param {ArrangedList} list */
function letterIndex(list) {
  if (list.total < INDEXED_ROWS_MIN || list.initials.length < 2) return null;
  const letters = list.initials.map(({ letter, offset }) => {
    const jump = () => attempt(() => list.list && focusRow(list.list.element, offset, true));
    return button(letter, jump, { className: 'plain' });
  });
  return h('div', { className: 'letters', role: 'group', ariaLabel: t('Jump to a letter') }, letters);
}

/** @param {ArrangedList} list */
async function askForFilters(list) {
  const { type, within } = list.options;
  const { wanted } = list;
  const hasTags = type !== 'playlist';
  const isDated = ['song', 'album'].includes(type);
  const genres = hasTags ? await loadRows(listing({ type: 'genre' }), GENRES_MAX) : [];
  const genreLabels = { '': t('Any'), ...Object.fromEntries(genres.map(({ id, title }) => [id, title])) };

  /**
   * @param {string | undefined} label
   * @param {'liked' | 'all'} name
   */
  const flagField = (label, name) =>
    label &&
    setting(label, h('input', { type: 'checkbox', role: 'switch', id: `filter-${name}`, name, checked: wanted[name] }));
  /**
   * @param {string} label
   * @param {'year_min' | 'year_max'} name
   */
  const yearField = (label, name) =>
    field(label, name, {
      type: 'number',
      min: '1',
      max: `${YEAR_MAX}`,
      required: false,
      value: `${wanted[name] || ''}`,
    });
  const clear = button(t('Clear the filters'), () => {
    clear.closest('dialog')?.close();
    list.arrange({ ...NO_FILTERS, all: false });
  });
  const fields = [
    !isGuest() && within.id !== 'likes' && flagField(LIKED_LABELS[type], 'liked'),
    flagField(ALL_LABELS[type], 'all'),
    hasTags && setting(t('Genre'), select(genreLabels, wanted.genre, { name: 'genre' })),
    hasTags && !isGuest() && setting(t('Your rating'), select(RATINGS, `${wanted.rating_min}`, { name: 'rating' })),
    isDated && h('div', 'inline', yearField(t('From the year'), 'year_min'), yearField(t('To the year'), 'year_max')),
    (wanted.all || countFilters(wanted) > 0) && clear,
  ];

  ask(t('Filters'), t('Apply'), fields, (values) => {
    const firstYear = Number(values.year_min ?? 0);
    const lastYear = Number(values.year_max ?? 0);
    if (lastYear > 0 && lastYear < firstYear) throw new Error(t('The first year must not be after the last.'));
    return list.arrange({
      liked: !!values.liked,
      all: !!values.all,
      genre: values.genre ?? '',
      rating_min: Number(values.rating ?? 0),
      year_min: firstYear,
      year_max: lastYear,
    });
  });
}
