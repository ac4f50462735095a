// The sentences of inbox items.

import { counted } from '../../ui/format.js';

/** @import {InboxItem} from '../../wire.js' */

const NAMES_MAX = 3;
/** Keyed by the role that is offered. @type {Record<string, string>} */
const INVITED = {
  listener: 'invited you to listen to a jam',
  guest: 'invited you to a jam',
  dj: 'invited you to DJ at a jam',
  editor: 'invited you to edit a playlist',
  follower: 'invited you to follow a playlist',
};

/**
 * Puts separators between parts, as in `a, b and c`.
 * @template Part
 * @param {Part[]} parts
 * @returns {(Part | string)[]}
 */
const listed = (parts) => parts.flatMap((part, index) => [index === parts.length - 1 ? ' and ' : ', ', part]).slice(1);

/**
 * An item's sentence, in parts. Its people or artists are kept apart from the text, so that they can become links.
 * @param {InboxItem} item
 */
export function sentence(item) {
  const named = item.from.slice(0, NAMES_MAX);
  const others = item.from_total - NAMES_MAX;
  const names = listed(others > 0 ? [...named, counted(others, 'other')] : named);

  if (item.kind === 'arrivals') return [`${counted(item.added, 'new song')} by `, ...names];
  if (item.kind === 'edits') return [...names, ` ${edits(item)}`];
  return [...names, ` ${item.kind === 'editor' ? 'made you an editor' : INVITED[item.role]}`];
}

/**
 * Such as `removed 1 song, moved 2 and renamed the playlist`.
 * @param {InboxItem} item
 */
function edits({ added, removed, moved, renamed }) {
  const done = Object.entries({ added, removed, moved })
    .filter(([, count]) => count > 0)
    .map(([verb, count], index) => `${verb} ${index === 0 ? counted(count, 'song') : count.toLocaleString('en')}`);
  return listed(renamed ? [...done, 'renamed the playlist'] : done).join('');
}
