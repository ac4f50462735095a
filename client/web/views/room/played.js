// The songs that the room has played, the latest first. The list updates as the room plays on.

import { changed, isGuest, nodes } from '../../state/app.js';
import { asRow } from '../../state/catalog.js';
import { listTitle, TITLES } from '../../state/list-titles.js';
import { watchOrder } from '../../state/order.js';
import { visit } from '../../state/visit.js';
import { button, h, link, live } from '../../ui/dom.js';
import { icon } from '../../ui/icons.js';
import { plural, t } from '../../ui/language.js';
import { empty } from '../../ui/states.js';
import { newPlaylist } from '../library/menu.js';
import { songRow } from '../library/rows.js';
import { addedBy } from './status.js';

/** @import {TimedEntry} from '../../types.js' */

const loadHistory = async () => (await nodes.post('/web/queue', { room: visit.code, history: true })).entries;

/** @param {import('../../types.js').Context} context */
export async function playedView({ signal }) {
  const list = h('ul', { id: 'played' });
  const show = listUpdater(list);
  let latestLoad = 0;
  const load = async () => {
    const thisLoad = ++latestLoad;
    const entries = await loadHistory();
    if (thisLoad === latestLoad) show(entries);
    changed();
  };
  // After a failure the old rows stay. The shell reports a lost connection, and reconnecting loads them again.
  watchOrder(signal, () => load().catch(() => {}));
  await load();

  const count = () => list.children.length;
  const headKey = () => [count(), isGuest()];
  const recapRoom = () => !!visit.state?.recap_unix && visit.code;
  const recap = () =>
    recapRoom() && h('div', 'actions', link(`/recap/${visit.code}`, 'button', icon('moon'), t('Recap')));
  return h(
    'div',
    'view',
    h('h1', '', t('Played')),
    live(signal, recapRoom, recap),
    h(
      'section',
      '',
      live(signal, headKey, () => head(count())),
      list,
    ),
  );
}

/** @param {number} count */
function head(count) {
  if (count === 0) {
    const findSongs = link('/search', 'button', t('Find songs'));
    return empty('history', t('Nothing has been played yet'), t('Finished songs appear here.'), findSongs);
  }

  const save = () => newPlaylist({ room: visit.code, evening: true });
  return h(
    'div',
    'heading',
    h('h2', '', plural(count, 'Last {{count}} song', 'Last {{count}} songs')),
    !isGuest() && button(t('Save as a playlist'), save, { id: 'save-played' }),
  );
}

/**
 * Returns a function that updates the list. Rows that stay are not touched, so they keep their focus and selection.
 * @param {HTMLElement} list
 */
function listUpdater(list) {
  /** Keyed by entry number. @type {Map<number, HTMLElement>} */
  let rows = new Map();
  return (/** @type {TimedEntry[]} */ entries) => {
    const songs = entries.map((entry) => ({ ...asRow(entry), entry: entry.entry }));
    const build = (/** @type {number} */ index) =>
      songRow(songs[index], {
        from: { among: { title: TITLES.played, songs, index } },
        detail: originOf(entries[index]),
      });

    const earlier = rows;
    rows = new Map(entries.map(({ entry }, index) => [entry, earlier.get(entry) ?? build(index)]));

    for (const [entry, row] of earlier) {
      if (!rows.has(entry)) row.remove();
    }
    for (const [index, row] of [...rows.values()].entries()) {
      if (list.children[index] !== row) list.insertBefore(row, list.children[index] ?? null);
    }
  };
}

/**
 * Where a played song came from, or an empty string if the node does not know.
 * @param {TimedEntry} entry
 */
function originOf({ added_by: by, requested, list, is_client_list: isClientList }) {
  if (by.id === null && by.name === 'radio') return t('from radio');
  if (by.id === null && by.name === 'autoplay') return t('from autoplay');
  if (!visit.isParty) return '';
  if (list) return t('from {{title}}', { title: isClientList ? listTitle(list) : list });
  return requested ? addedBy(by) : '';
}
