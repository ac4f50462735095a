// Wishing for a song that the library lacks, and the host's list of such wishes.

import { isGuest, rpc } from '../../state/app.js';
import { visit } from '../../state/visit.js';
import { cover } from '../../ui/cover.js';
import { button, h, heading, iconButton, lines, link } from '../../ui/dom.js';
import { counted, dateTime } from '../../ui/format.js';
import { ask, field } from '../../ui/forms.js';
import { attempt, confirm, toast } from '../../ui/overlays.js';
import { empty, later } from '../../ui/states.js';

/** @import {Wish} from '../../wire.js' */

/**
 * Opens the form for a wish. The words of a search rarely tell the host enough, so the user can complete them.
 * @param {string} words
 */
export function askWish(words) {
  const { code: room, state } = visit;
  const host = state?.members.find(({ role }) => role === 'owner')?.person.name ?? 'the host';
  const list = `${visit.may('manage') ? 'your' : `${host}’s`} wish list`;

  const input = field('Artist and title', 'wish', { value: words, maxLength: 200 });
  ask(`Add to ${list}`, 'Add the wish', [input], async ({ wish }) => {
    const { id } = await rpc('Party/AddWish', { room, text: wish });
    toast(`Added to ${list}`, () => rpc('Party/RemoveWishes', { room, ids: [id] }));
  });
}

/** A link to the wish list, or null if the list is empty. */
export async function wishTile() {
  if (isGuest()) return null;
  // The list's own view reports errors.
  const reply = await rpc('Party/Wishes').catch(() => null);
  const count = reply?.wishes.length;
  if (!count) return null;

  const tile = link(
    '/wishes',
    'tile',
    cover({ type: 'song', id: '', title: 'Wish list' }),
    lines('Wish list', `${counted(count, 'song')} that the library lacks`),
  );
  return h('div', { id: 'open-wishes', className: 'tiles' }, tile);
}

export const wishesView = () => h('div', 'view narrow', later(wishList));

/** @param {() => Promise<void>} reload */
async function wishList(reload) {
  const { wishes } = await rpc('Party/Wishes');
  if (wishes.length === 0) {
    return [heading('Wish list'), empty('song', 'No wishes', 'Guests can leave one here when a search finds nothing.')];
  }

  // Wishes are removed by id, so that one that has arrived since the list was loaded stays.
  const remove = (/** @type {Wish[]} */ gone) =>
    rpc('Party/RemoveWishes', { ids: gone.map(({ id }) => id) }).then(reload);
  const clear = async () => {
    if (await confirm(`Clear ${counted(wishes.length, 'wish', 'wishes')}?`, 'This cannot be undone.', 'Clear')) {
      await remove(wishes);
    }
  };

  const rows = wishes.map((wish) => {
    const { text, by } = wish;
    const removeThis = async () => {
      await remove([wish]);
      toast(`Removed ${text}`, () => rpc('Party/AddWish', { text }).then(reload));
    };
    return h(
      'li',
      'row',
      link(
        `/search?${new URLSearchParams({ q: text })}`,
        'main',
        lines(text, by.join(', ') || 'someone', dateTime(wish.added_unix)),
      ),
      iconButton('close', `Remove ${text}`, () => attempt(removeThis)),
    );
  });

  return [
    heading(
      'Wish list',
      button('Clear', () => attempt(clear), { id: 'clear-wishes' }),
    ),
    h('p', 'quiet', 'What your guests and your imports did not find, the most wanted first.'),
    h('ul', { id: 'wishes' }, rows),
  ];
}
