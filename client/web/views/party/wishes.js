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

/** The words of a search are rarely all that the host needs, so they can be completed. @param {string} words */
export function askWish(words) {
  const { code: room, state } = visit;
  const host = state?.members.find(({ role }) => role === 'owner')?.person.name ?? 'the host';
  const list = `${visit.may('manage') ? 'your' : `${host}’s`} wish list`;
  ask(
    `Add to ${list}`,
    'Add the wish',
    [field('Artist and title', 'wish', { value: words, maxLength: 200 })],
    async ({ wish }) => {
      const { id } = await rpc('Party/AddWish', { room, text: wish });
      toast(`Added to ${list}`, () => rpc('Party/RemoveWishes', { room, ids: [id] }));
    },
  );
}

/** Leads to the wish list, if that has anything. The list's own view reports errors. */
export async function wishTile() {
  const count = isGuest() ? 0 : (await rpc('Party/Wishes').catch(() => null))?.wishes.length;
  if (!count) return null;
  const tile = link(
    '/wishes',
    'tile',
    cover({ type: 'song', id: '', title: 'Wish list' }),
    lines('Wish list', `Your guests missed ${counted(count, 'song')}`),
  );
  return h('div', { id: 'open-wishes', className: 'tiles' }, tile);
}

export const wishesView = () => h('div', 'view narrow', later(wishList));

/** @param {() => Promise<void>} again */
async function wishList(again) {
  const { wishes } = await rpc('Party/Wishes');
  if (wishes.length === 0)
    return [heading('Wish list'), empty('song', 'No wishes', 'Guests can leave one here when a search finds nothing.')];
  // By id, so that a wish that has come since stays.
  const remove = (/** @type {Wish[]} */ gone) =>
    rpc('Party/RemoveWishes', { ids: gone.map(({ id }) => id) }).then(again);
  const clear = async () => {
    if (await confirm(`Clear ${counted(wishes.length, 'wish', 'wishes')}?`, 'This cannot be undone.', 'Clear'))
      await remove(wishes);
  };
  const rows = wishes.map((wish) => {
    const { text, by } = wish;
    const drop = () =>
      remove([wish]).then(() => toast(`Removed ${text}`, () => rpc('Party/AddWish', { text }).then(again)));
    return h(
      'li',
      'row',
      link(
        `/search?${new URLSearchParams({ q: text })}`,
        'main',
        lines(text, by.join(', ') || 'someone', dateTime(wish.added_unix)),
      ),
      iconButton('close', `Remove ${text}`, () => attempt(drop)),
    );
  });
  return [
    heading(
      'Wish list',
      button('Clear', () => attempt(clear), { id: 'clear-wishes' }),
    ),
    h('p', 'quiet', 'What your guests looked for and did not find, the most wanted first.'),
    h('ul', { id: 'wishes' }, rows),
  ];
}
