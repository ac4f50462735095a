// The rules of smart playlists: their words, and the rules that stand for a list's filters. Pure.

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

/** The first of each kind is its default. @type {Record<Kind, Record<string, string>>} */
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

/** By their fields, with commas between them. @type {Record<string, string>} */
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

/** The fields of a list's orders. @type {Record<string, string>} */
const LIST_ORDERS = { name: 'title', added: '-added', plays: '-plays', played: '-played', rating: '-rating' };

/** @param {string} field @param {string} operator @param {string | number} value @returns {SmartRule} */
const rule = (field, operator, value) => ({ field, operator, value: `${value}`, rules: [] });

/** @param {string} field */
export function newRule(field = 'genre') {
  const { kind } = FIELDS[field];
  return rule(field, Object.keys(OPERATORS[kind])[0], kind === 'flag' ? 'yes' : '');
}

/** @param {SmartRule} rule */
export const isGroup = ({ field }) => field === 'all' || field === 'any';

/** Whether its value is a number of days. @param {SmartRule} rule */
export const countsDays = ({ operator }) => operator.endsWith('within');

/** Whether rules can stand for the songs of this row. @param {Row} within */
export const hasRulesFor = ({ type, id }) => ['artist', 'genre'].includes(type) || ['library', 'likes'].includes(id);

/**
 * The songs that a list shows, as rules.
 * @param {Arrangement} how
 * @param {Row} within
 * @param {string} genreName Of `how.genre`.
 * @returns {SmartRules}
 */
export function rulesOfList(how, within, genreName) {
  const isLiked = how.liked || within.id === 'likes';
  const typed = how.words.split(/\s+/).filter(Boolean);
  // A filter ignores punctuation, unless it has nothing else.
  const words = typed.filter((word) => /[\p{L}\p{N}]/u.test(word));
  const rules = [
    ['artist', 'genre'].includes(within.type) ? rule(within.type, 'is', within.title) : [],
    how.genre ? rule('genre', 'is', genreName) : [],
    how.year_min ? rule('year', 'at-least', how.year_min) : [],
    how.year_max ? rule('year', 'at-most', how.year_max) : [],
    isLiked ? rule('liked', 'is', 'yes') : [],
    how.rating_min ? rule('rating', 'at-least', how.rating_min) : [],
    (words.length > 0 ? words : typed).map((word) => rule('text', 'contains', word)),
  ].flat();
  return { rules, any: false, order: orderOfList(how, within, isLiked), limit: 0 };
}

/** @param {Arrangement} how @param {Row} within @param {boolean} isLiked */
function orderOfList({ order, reverse }, within, isLiked) {
  const byLike = (!order && within.id === 'likes') || (order === 'added' && isLiked);
  const fields = byLike ? ['-liked'] : order ? [LIST_ORDERS[order] ?? order] : ['year', 'album'];
  const reversed = (/** @type {string} */ field) => (field.startsWith('-') ? field.slice(1) : `-${field}`);
  return reverse && order !== 'random' ? fields.map(reversed) : fields;
}

/** @param {string[]} order */
export function describeOrder(order) {
  const one = (/** @type {string} */ field) => {
    const label = FIELDS[field.replace(/^-/, '')]?.label ?? field;
    return field.startsWith('-') ? `${label} (descending)` : label;
  };
  return SMART_ORDERS[order.join() || 'title'] ?? order.map(one).join(', ');
}
