// What an inbox item says.

import { counted } from '../../ui/format.js';

/** @import {InboxItem} from '../../wire.js' */

/** @type {Record<string, string>} */
const INVITED = {
  listener: 'invited you to listen to a jam',
  guest: 'invited you to a jam',
  dj: 'invited you to DJ at a jam',
  editor: 'invited you to edit a playlist',
  follower: 'invited you to follow a playlist',
};

/** As `a, b and c`. @template Part @param {Part[]} parts @returns {(Part | string)[]} */
const listed = (parts) => parts.flatMap((part, at) => [at === parts.length - 1 ? ' and ' : ', ', part]).slice(1);

/** Its people or artists stay apart from the text, so that they can become links. @param {InboxItem} item */
export function sentence(item) {
  const [first, others] = [item.from.slice(0, 3), item.from_total - 3];
  const names = listed([...first, ...(others > 0 ? [counted(others, 'other')] : [])]);
  if (item.kind === 'arrivals') return [`${counted(item.added, 'new song')} by `, ...names];
  if (item.kind === 'edits') return [...names, ` ${edits(item)}`];
  return [...names, ` ${item.kind === 'editor' ? 'made you an editor' : INVITED[item.role]}`];
}

/** @param {InboxItem} item */
function edits({ added, removed, moved, renamed }) {
  const done = Object.entries({ added, removed, moved })
    .filter(([, count]) => count > 0)
    .map(([verb, count], at) => `${verb} ${at === 0 ? counted(count, 'song') : count.toLocaleString('en')}`);
  return listed(renamed ? [...done, 'renamed the playlist'] : done).join('');
}
