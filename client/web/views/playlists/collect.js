// Adding to playlists, and creating them.

import { randomHex } from '../../net/random.js';
import { go } from '../../state/address.js';
import { events, rpc } from '../../state/app.js';
import { cover } from '../../ui/cover.js';
import { button, h, lines } from '../../ui/dom.js';
import { counted } from '../../ui/format.js';
import { ask, field } from '../../ui/forms.js';
import { attempt, dialog, toast } from '../../ui/overlays.js';
import { later } from '../../ui/states.js';
import { pathOf } from '../library/rows.js';

/** @import {Row} from '../../types.js' */

/** A request has 64 KiB at most. */
const IDS_MAX = 3_000;

/** @param {Row[]} rows @param {() => void} [chosen] */
export function choosePlaylist(rows, chosen) {
  dialog('Add to a playlist', ({ close }) => {
    const choose = (/** @type {() => unknown} */ action) => () => [close(), chosen?.(), attempt(action)];
    const choice = (/** @type {Row} */ list) =>
      h(
        'li',
        'row',
        h(
          'button',
          { className: 'main', onclick: choose(() => addToPlaylist(list, rows)) },
          cover(list),
          lines(list.title, counted(list.songs ?? 0, 'song')),
        ),
      );
    return [
      button(
        'New playlist',
        choose(() => newPlaylist({ ids: rows.map(({ id }) => id) })),
        { glyph: 'add', id: 'new-playlist' },
      ),
      later(async () => {
        const { playlists } = await rpc('Playlists/List', { limit: 500 });
        return h(
          'ul',
          '',
          playlists.filter(({ role, smart }) => role && !smart).map(({ row }) => choice(row)),
        );
      }),
    ];
  });
}

/** Asks before it adds a song a second time. @param {{id: string, title: string}} list @param {Row[]} rows */
export async function addToPlaylist(list, rows) {
  const ids = rows.map(({ id }) => id);
  const { duplicates, new_ids: others } = await rpc('Browse/Duplicates', { playlist: list.id, ids });
  if (duplicates === 0) return append(list, ids);
  const total = duplicates + others.length;
  const what =
    total === 1 ? `“${rows[0].title}”` : `${others.length > 0 ? duplicates : 'all'} of these ${counted(total, 'song')}`;
  dialog('Already in the playlist', ({ close }) => {
    const adding = (/** @type {string[]} */ ids) => () => [close(), attempt(() => append(list, ids))];
    const answers = [
      button('Cancel', close, { id: 'cancel' }),
      button(others.length > 0 ? 'Add all' : 'Add again', adding(ids), { id: 'confirm' }),
      others.length > 0 && button('Skip duplicates', adding(others), { className: 'primary' }),
    ];
    return [h('p', 'quiet', `${list.title} already has ${what}.`), h('div', 'actions end', answers)];
  });
}

/** @param {{id: string, title: string}} list @param {string[]} ids */
async function append({ id: playlist, title }, ids) {
  /** @type {number[]} */
  const entries = [];
  for (let at = 0; at < ids.length; at += IDS_MAX) {
    const { count, first_entry: first } = await rpc('Playlists/Add', { playlist, ids: ids.slice(at, at + IDS_MAX) });
    entries.push(...Array.from({ length: count }, (_, index) => first + index));
  }
  toast(`Added ${entries.length > 1 ? `${counted(entries.length, 'song')} ` : ''}to ${title}`, () =>
    rpc('Playlists/Remove', { playlist, entries }),
  );
  events.dispatchEvent(new Event('playlists'));
}

/** Asks for a name. An empty playlist is opened. @param {{ids?: string[], room?: string, evening?: boolean}} [content] */
export function newPlaylist(content, suggestion = '') {
  /** By name, so that sending the form again after a lost answer makes no second playlist. @type {Map<string, string>} */
  const requests = new Map();
  ask('New playlist', 'Create', [field('Name', 'name', { maxLength: 100, value: suggestion })], async ({ name }) => {
    if (!requests.has(name)) requests.set(name, randomHex(16));
    const { playlist, left_out: leftOut } = await rpc('Playlists/Create', {
      name,
      request: requests.get(name),
      ...content,
    });
    events.dispatchEvent(new Event('playlists'));
    if (!playlist) toast(`${name} was created, and has been deleted since`);
    else if (leftOut > 0)
      toast(
        `Saved to ${name}, without ${counted(leftOut, 'song')}. A playlist takes the first 10,000 that you have access to`,
      );
    else if (content) toast(`Saved to ${name}`);
    else go(pathOf(playlist.row));
  });
}
