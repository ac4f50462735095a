// A playlist, or the liked songs. Other people's edits show live.

import { go, reload } from '../../state/address.js';
import { changed, events, isGuest, rpc } from '../../state/app.js';
import { h, iconButton, link, live } from '../../ui/dom.js';
import { grip } from '../../ui/drag.js';
import { ask, field, select } from '../../ui/forms.js';
import { VirtualList } from '../../ui/list.js';
import { confirm, toast } from '../../ui/overlays.js';
import { showLink } from '../../ui/share.js';
import { empty } from '../../ui/states.js';
import { inviteToPlaylist, stopEditing } from '../social/invite.js';
import { personLink } from '../social/person.js';
import { hero } from './item.js';
import { likeButton } from './likes.js';
import { openMenu, pathOf, songRow } from './rows.js';

/** @import {Playlist, PlaylistEntry} from '../../types.js' */

/** @type {Record<string, string>} */
const VISIBILITY = { private: 'Private', link: 'Shared by link', public: 'Public' };
const RETRY_MS = 3_000;

/** @param {import('../../types.js').Context} context */
export async function playlistView({ signal, id }) {
  /** @type {Playlist} */
  let playlist;
  /** @type {import('../../types.js').Source<PlaylistEntry>} */
  const source = async (offset, limit) => {
    const page = await rpc('Playlists/Show', { playlist: id, offset, limit });
    playlist = page.playlist;
    changed();
    return { rows: page.entries, total: page.total };
  };
  /** @type {VirtualList<PlaylistEntry>} */
  const list = await new VirtualList({
    signal,
    source,
    row: (entry, index) => entryRow(list, playlist, entry, index),
  }).start();
  list.element.id = 'entries';
  follow(signal, id, () => list.refresh());
  const hint =
    id === 'likes' ? 'Tap the heart on a song.' : 'Choose “Add to a playlist” in the menu of a song or an album.';
  const none = live(
    signal,
    () => list.total,
    () => list.total === 0 && empty('song', 'No songs yet', hint, link('/search', 'button', 'Find songs')),
  );
  return h(
    'div',
    'view',
    live(
      signal,
      () => playlist,
      () => head(playlist),
    ),
    list.element,
    none,
  );
}

/** @param {AbortSignal} signal @param {string} id @param {() => void} refresh */
async function follow(signal, id, refresh) {
  for (let revision = 0; !signal.aborted; ) {
    try {
      const answer = await rpc('Playlists/Watch', { revision, playlist: id === 'likes' ? '' : id });
      if (answer.revision > revision) refresh();
      revision = Math.max(revision, answer.revision);
    } catch (caught) {
      const failure = /** @type {import('../../api.js').Failure} */ (caught);
      if (failure.code === 'item_unknown' && !signal.aborted) reload();
      if (failure.outcome === 'refused') return;
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }
}

/** @param {VirtualList<PlaylistEntry>} list @param {Playlist} playlist @param {PlaylistEntry} item @param {number} index */
function entryRow(list, { row: within, role, editors }, { entry, song, added_by: addedBy }, index) {
  const mayEdit = !!role && within.id !== 'likes';
  const [playlist, refresh] = [within.id, () => list.refresh()];
  const remove = async () => {
    await rpc('Playlists/Remove', { playlist, entries: [entry] }).then(refresh);
    toast(`Removed ${song.title}`, () =>
      rpc('Playlists/Add', { playlist, ids: [song.id], before: entry }).then(refresh),
    );
  };
  const row = songRow(song, {
    within,
    from: { first_entry: entry },
    detail: editors.length > 0 ? `added by ${addedBy}` : '',
    items: [mayEdit && ['close', 'Remove from this playlist', remove]],
  });
  if (mayEdit)
    row.append(
      grip(list, { index, id: `reorder-${entry}`, title: song.title }, async (before) =>
        rpc('Playlists/Move', { playlist, entries: [entry], before: (await list.at(before))?.entry }).then(refresh),
      ),
    );
  return row;
}

/** @param {Playlist} playlist */
function head(playlist) {
  const { row, role, visibility, description } = playlist;
  const isOwn = role === 'owner' && row.id !== 'likes';
  const share = async () => {
    if (visibility === 'private') {
      if (
        !(await confirm('Share this playlist?', 'Everybody on this server who has the link can then see it.', 'Share'))
      )
        return;
      await rpc('Playlists/Change', { playlist: row.id, visibility: 'link' });
    }
    showLink(row.title, pathOf(row), 'For people on this server.');
  };
  const erase = async () => {
    if (!(await confirm(`Delete ${row.title}?`, 'This cannot be undone.', 'Delete'))) return;
    await rpc('Playlists/Delete', { playlist: row.id });
    events.dispatchEvent(new Event('playlists'));
    go('/library/playlists', { replace: true });
  };
  const more = (/** @type {MouseEvent} */ event) =>
    openMenu(event, row, {
      items: [
        (isOwn || visibility !== 'private') && ['share', 'Share', share],
        isOwn && ['close', 'Delete', erase],
        role === 'editor' && ['leave', 'Stop editing', () => stopEditing(row)],
      ],
    });
  return hero(
    row,
    `Playlist · ${VISIBILITY[visibility]}`,
    [description, personLink(playlist.owner)],
    [
      !role && !isGuest() && likeButton(row),
      isOwn && iconButton('edit', 'Edit the details', () => editDetails(playlist), { id: 'edit-playlist' }),
      inviteToPlaylist(playlist),
      iconButton('more', 'More', more),
    ],
  );
}

/** @param {Playlist} playlist */
function editDetails({ row, description, visibility, editors }) {
  const before = editors.map(({ name }) => name);
  ask(
    'Edit the playlist',
    'Save',
    [
      field('Name', 'name', { value: row.title }),
      field('Description', 'description', { value: description, required: false }),
      h('label', 'field', 'Visibility', select(VISIBILITY, visibility, { name: 'visibility' })),
      field('Editors, separated by commas', 'names', { value: before.join(', '), required: false }),
    ],
    async ({ names, name, description, visibility }) => {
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
