// The rules of smart playlists: their labels, and the rules that match a list's filters. This module has no side
// effects.

/** @import {Row} from '../../types.js' */
/** @import {SmartRule, SmartRules} from '../../wire.js' */
/** @import {Arrangement} from '../library/arrangement.js' */

/** @typedef {'text' | 'number' | 'date' | 'flag'} Kind */

/** @type {Record<string, {label: string, kind: Kind}>} */
export const FIELDS = {
  genre: { label: 'Genre', kind: 'text' },
  artist: { label: 'Artist', kind: 'text' },
  year: { label: 'Year', kind: 'number' },
  rating: { label: 'Rating', kind: 'number' },
  liked: { label: 'Liked', kind: 'flag' },
  plays: { label: 'Play count', kind: 'number' },
  played: { label: 'Last played', kind: 'date' },
  added: { label: 'Date added', kind: 'date' },
  tempo: { label: 'Tempo (BPM)', kind: 'number' },
  title: { label: 'Title', kind: 'text' },
  album: { label: 'Album', kind: 'text' },
  'album-artist': { label: 'Album artist', kind: 'text' },
  text: { label: 'Any name', kind: 'text' },
  length: { label: 'Length (seconds)', kind: 'number' },
  track: { label: 'Track number', kind: 'number' },
  disc: { label: 'Disc number', kind: 'number' },
};

/**
 * The labels of the operators, by the kind of field. The first of each kind is its default.
 * @type {Record<Kind, Record<string, string>>}
 */
export const OPERATORS = {
  text: {
    is: 'is',
    'is-not': 'is not',
    contains: 'contains',
    'does-not-contain': 'does not contain',
    'starts-with': 'starts with',
    'ends-with': 'ends with',
  },
  number: {
    'at-least': 'is at least',
    'at-most': 'is at most',
    is: 'is',
    'is-not': 'is not',
    over: 'is over',
    under: 'is under',
  },
  date: { within: 'in the last', 'not-within': 'not in the last', since: 'since', before: 'before' },
  flag: { is: 'is' },
};

/**
 * The labels of the orders, keyed by their comma-separated fields. A leading `-` means descending.
 * @type {Record<string, string>}
 */
export const SMART_ORDERS = {
  title: 'Title',
  artist: 'Artist',
  album: 'Album',
  '-added': 'Recently added',
  '-liked': 'Recently liked',
  '-played': 'Recently played',
  played: 'Least recently played',
  '-plays': 'Most played',
  plays: 'Least played',
  '-rating': 'Highest rating',
  '-year': 'Newest',
  year: 'Oldest',
  tempo: 'Slowest',
  '-tempo': 'Fastest',
  length: 'Shortest',
  '-length': 'Longest',
  random: 'Random, anew each day',
};

/**
 * The smart playlist's order for each order of a list whose name or direction differs.
 * @type {Record<string, string>}
 */
const LIST_ORDERS = { name: 'title', added: '-added', plays: '-plays', played: '-played', rating: '-rating' };

/**
 * @param {string} field
 * @param {string} operator
 * @param {string | number} value
 * @returns {SmartRule}
 */
const rule = (field, operator, value) => ({ field, operator, value: `${value}`, rules: [] });

/** @param {string} field */
export function newRule(field = 'genre') {
  const { kind } = FIELDS[field];
  return rule(field, Object.keys(OPERATORS[kind])[0], kind === 'flag' ? 'yes' : '');
}

/** @param {SmartRule} rule */
export const isGroup = ({ field }) => field === 'all' || field === 'any';

/**
 * Whether its value is a number of days.
 * @param {SmartRule} rule
 */
export const countsDays = ({ operator }) => operator.endsWith('within');

/**
 * Whether rules can describe the songs of this row.
 * @param {Row} within
 */
export const hasRulesFor = ({ type, id }) => ['artist', 'genre'].includes(type) || ['library', 'likes'].includes(id);

/**
 * The rules that match the songs that a list shows.
 * @param {Arrangement} arrangement
 * @param {Row} within
 * @param {string} genreName The name of `arrangement.genre`.
 * @returns {SmartRules}
 */
export function rulesOfList(arrangement, within, genreName) {
  const { genre, year_min: firstYear, year_max: lastYear, rating_min: minRating } = arrangement;
  const isLiked = arrangement.liked || within.id === 'likes';

  const rules = [];
  if (['artist', 'genre'].includes(within.type)) rules.push(rule(within.type, 'is', within.title));
  if (genre) rules.push(rule('genre', 'is', genreName));
  if (firstYear) rules.push(rule('year', 'at-least', firstYear));
  if (lastYear) rules.push(rule('year', 'at-most', lastYear));
  if (isLiked) rules.push(rule('liked', 'is', 'yes'));
  if (minRating) rules.push(rule('rating', 'at-least', minRating));

  // A filter ignores punctuation, unless it has nothing else.
  const typed = arrangement.words.split(/\s+/).filter(Boolean);
  const words = typed.filter((word) => /[\p{L}\p{N}]/u.test(word));
  for (const word of words.length > 0 ? words : typed) rules.push(rule('text', 'contains', word));

  return { rules, any: false, order: orderOfList(arrangement, within, isLiked), limit: 0 };
}

/**
 * @param {Arrangement} arrangement
 * @param {Row} within
 * @param {boolean} isLiked
 */
function orderOfList({ order, reverse }, within, isLiked) {
  const isByLikeDate = (!order && within.id === 'likes') || (order === 'added' && isLiked);
  let fields = ['year', 'album'];
  if (isByLikeDate) fields = ['-liked'];
  else if (order) fields = [LIST_ORDERS[order] ?? order];

  const reversed = (/** @type {string} */ field) => (field.startsWith('-') ? field.slice(1) : `-${field}`);
  return reverse && order !== 'random' ? fields.map(reversed) : fields;
}

/** @param {string[]} order */
export function describeOrder(order) {
  const describeField = (/** @type {string} */ field) => {
    const label = FIELDS[field.replace(/^-/, '')]?.label ?? field;
    return field.startsWith('-') ? `${label} (descending)` : label;
  };
  return SMART_ORDERS[order.join() || 'title'] ?? order.map(describeField).join(', ');
}
