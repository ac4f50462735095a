// A playlist, or the liked songs. Other people's edits show live.

import { reload } from '../../state/address.js';
import { changed, events, isGuest, rpc } from '../../state/app.js';
import { h, iconButton, link, live } from '../../ui/dom.js';
import { grip } from '../../ui/drag.js';
import { counted } from '../../ui/format.js';
import { ask, field, select } from '../../ui/forms.js';
import { confirm, toast } from '../../ui/overlays.js';
import { showLink } from '../../ui/share.js';
import { empty } from '../../ui/states.js';
import { ArrangedList } from '../library/arranged-list.js';
import { PAGE_ROWS } from '../library/bulk.js';
import { hero } from '../library/item.js';
import { openMenu, pathOf } from '../library/rows.js';
import { removers } from '../library/selection.js';
import { inviteToPlaylist, stopEditing } from '../social/invite.js';
import { personLink } from '../social/person.js';
import { likeButton, setLikes } from './likes.js';
import { editRules } from './rule-editor.js';
import { deletePlaylist } from './trash.js';

/** @import {ListedRow, Playlist} from '../../types.js' */

/** @type {Record<string, string>} */
const VISIBILITY = { private: 'Private', link: 'Shared by link', public: 'Public' };
const ORDERS = ['', 'name', 'artist', 'album', 'added', 'year', 'plays', 'played', 'rating', 'length'];
const RETRY_MS = 3_000;

/** @param {import('../../types.js').Context} context */
export async function playlistView(context) {
  const { signal, id } = context;
  let { playlist } = await rpc('Playlists/Show', { playlist: id, limit: 1 });
  /** @type {import('../../types.js').Source<ListedRow>} */
  const plain = async (offset, limit) => {
    const page = await rpc('Playlists/Show', { playlist: id, offset, limit });
    playlist = page.playlist;
    changed();
    return { rows: page.entries.map(({ song, entry, added_by }) => ({ ...song, entry, added_by })), total: page.total };
  };
  const hint =
    id === 'likes' ? 'Tap the heart on a song.' : 'Choose “Add to a playlist” in the menu of a song or an album.';
  const nothing = () =>
    playlist.smart
      ? empty('song', 'No songs yet', 'Songs appear here as soon as they match the rules of this playlist.')
      : empty('song', 'No songs yet', hint, link('/search', 'button', 'Find songs'));
  /** @type {ArrangedList} */
  const list = new ArrangedList(context, {
    id: 'entries',
    type: 'song',
    within: playlist.row,
    memory: id,
    orders: ORDERS.filter((order) => id !== 'likes' || order !== 'added'),
    plain,
    row: (song, index) => entryRow(list, playlist, song, index),
    empty: nothing,
  });
  await list.start();
  if (signal.aborted) return list.element;
  if (mayEdit(playlist)) removers.set(list.element, (songs) => remove(list, songs));
  if (id === 'likes') removers.set(list.element, (songs) => unlike(list, songs));
  const refresh = async () => {
    list.list?.refresh();
    // Sorted rows come without the playlist's details.
    if (!list.isPlain) await plain(0, 1);
  };
  let shownDigest = playlist.digest;
  // The songs of a smart playlist change without a new revision.
  const hasOtherSongs = async () => {
    if (!playlist.smart || document.hidden) return false;
    const before = shownDigest;
    shownDigest = (await rpc('Playlists/Show', { playlist: id, limit: 1 })).playlist.digest;
    return shownDigest !== before;
  };
  follow(signal, id, refresh, hasOtherSongs);
  return h(
    'div',
    'view',
    live(
      signal,
      () => playlist,
      () => head(playlist, list),
    ),
    list.element,
  );
}

/** @param {AbortSignal} signal @param {string} id @param {() => Promise<void>} refresh @param {() => Promise<boolean>} isOutdated */
async function follow(signal, id, refresh, isOutdated) {
  for (let revision = 0; !signal.aborted; ) {
    try {
      const answer = await rpc('Playlists/Watch', { revision, playlist: id === 'likes' ? '' : id });
      if ((await isOutdated()) || answer.revision > revision) await refresh();
      revision = Math.max(revision, answer.revision);
    } catch (caught) {
      const failure = /** @type {import('../../api.js').Failure} */ (caught);
      if (failure.code === 'item_unknown' && !signal.aborted) reload();
      if (failure.outcome === 'refused') return;
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }
}

/** @param {Playlist} playlist */
const mayEdit = ({ role, row, smart }) => !!role && !smart && row.id !== 'likes';

/** @param {ArrangedList} songs @param {Playlist} playlist @param {ListedRow} song @param {number} index */
function entryRow(songs, playlist, song, index) {
  const [{ list }, { entry = 0, title }] = [songs, song];
  const row = songs.songRow(song, index, {
    detail: playlist.editors.length > 0 ? `added by ${song.added_by}` : '',
    items: [mayEdit(playlist) && ['close', 'Remove from this playlist', () => remove(songs, [song])]],
  });
  if (!list || !mayEdit(playlist) || !songs.isPlain) return row;
  const move = async (/** @type {number} */ before) => {
    await rpc('Playlists/Move', {
      playlist: playlist.row.id,
      entries: [entry],
      before: (await list.at(before))?.entry,
    });
    list.refresh();
  };
  row.append(grip(list, { index, id: `reorder-${entry}`, title }, move));
  return row;
}

/** @param {ArrangedList} list @param {ListedRow[]} songs */
async function remove(list, songs) {
  const [playlist, entries] = [list.options.within.id, songs.map(({ entry = 0 }) => entry)];
  const runs =
    songs.length > 1 ? await runsOf(playlist, new Set(entries)) : [{ ids: [songs[0].id], before: entries[0] }];
  await rpc('Playlists/Remove', { playlist, entries });
  list.list?.refresh();
  toast(`Removed ${songs.length > 1 ? counted(songs.length, 'song') : songs[0].title}`, async () => {
    for (const run of runs) await rpc('Playlists/Add', { playlist, ...run });
    list.list?.refresh();
  });
}

/** @param {ArrangedList} list @param {ListedRow[]} songs */
async function unlike(list, songs) {
  const ids = songs.map(({ id }) => id);
  const set = (/** @type {boolean} */ likes) => setLikes(ids, likes).then(() => list.list?.refresh());
  await set(false);
  toast(`Unliked ${songs.length > 1 ? counted(songs.length, 'song') : songs[0].title}`, () => set(true));
}

/** The additions that would put entries back: one for each run of neighbours. @param {string} playlist @param {Set<number>} wanted */
async function runsOf(playlist, wanted) {
  /** @type {{ids: string[], before: number}[]} */
  const runs = [];
  /** @type {string[]} */
  let ids = [];
  for (let [offset, total] = [0, 1]; offset < total && wanted.size + ids.length > 0; offset += PAGE_ROWS) {
    const page = await rpc('Playlists/Show', { playlist, offset, limit: PAGE_ROWS });
    total = page.total;
    for (const { entry, song } of page.entries) {
      if (wanted.delete(entry)) ids.push(song.id);
      else if (ids.length > 0) {
        runs.push({ ids, before: entry });
        ids = [];
      }
    }
  }
  return ids.length > 0 ? [...runs, { ids, before: 0 }] : runs;
}

/** @param {Playlist} playlist @param {ArrangedList} songs */
function head(playlist, songs) {
  const { row, role, visibility, description, smart, rules } = playlist;
  const isOwn = role === 'owner' && row.id !== 'likes';
  const share = async () => {
    if (visibility === 'private') {
      const about = smart
        ? 'Everybody on this server who has the link can then see its songs as they change, but not its rules.'
        : 'Everybody on this server who has the link can then see it.';
      if (!(await confirm('Share this playlist?', about, 'Share'))) return;
      await rpc('Playlists/Change', { playlist: row.id, visibility: 'link' });
    }
    showLink(row.title, pathOf(row), 'For people on this server.');
  };
  const more = (/** @type {MouseEvent} */ event) =>
    openMenu(event, row, {
      items: [
        (isOwn || visibility !== 'private') && ['share', 'Share', share],
        isOwn && ['close', 'Delete', () => deletePlaylist(playlist)],
        role === 'editor' && ['leave', 'Stop editing', () => stopEditing(row)],
      ],
    });
  return hero(
    row,
    `${smart ? 'Smart playlist' : 'Playlist'} · ${VISIBILITY[visibility]}`,
    [description, personLink(playlist.owner)],
    [
      !role && !isGuest() && likeButton(row),
      rules && iconButton('filter', 'Edit the rules', () => editRules(rules, row), { id: 'edit-rules' }),
      isOwn && iconButton('edit', 'Edit the details', () => editDetails(playlist), { id: 'edit-playlist' }),
      inviteToPlaylist(playlist),
      iconButton('more', 'More', more),
    ],
    songs,
  );
}

/** @param {Playlist} playlist */
function editDetails({ row, description, visibility, editors, smart }) {
  const before = editors.map(({ name }) => name);
  ask(
    'Edit the playlist',
    'Save',
    [
      field('Name', 'name', { value: row.title }),
      field('Description', 'description', { value: description, required: false }),
      h('label', 'field', 'Visibility', select(VISIBILITY, visibility, { name: 'visibility' })),
      !smart && field('Editors, separated by commas', 'names', { value: before.join(', '), required: false }),
    ],
    async ({ names = '', name, description, visibility }) => {
      const after = names
        .split(',')
        .map((name) => name.trim())
        .filter(Boolean);
      const [added, removed] = [
        after.filter((name) => !before.includes(name)),
        before.filter((name) => !after.includes(name)),
      ];
      await rpc('Playlists/Change', {
        playlist: row.id,
        name,
        description,
        visibility,
        add_editors: added,
        remove_editors: removed,
      });
      events.dispatchEvent(new Event('playlists'));
    },
  );
}
