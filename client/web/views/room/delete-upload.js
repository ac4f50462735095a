// Deleting uploads from the library. The node decides who may.

import { currentPath, go, reload } from '../../state/address.js';
import { isGuest, rpc } from '../../state/app.js';
import { catalog } from '../../state/catalog.js';
import { counted } from '../../ui/format.js';
import { confirm, toast } from '../../ui/overlays.js';

/** @import {Row} from '../../types.js' */

/** The most that one listing has. */
const SONGS_MAX = 500;

/** @param {Row} row */
const isUpload = ({ type, id, source }) => type === 'song' && source === '' && !id.startsWith('track-');

/** The uploads that a song or an album stands for. An album may also have songs of a folder. @param {Row} row @returns {Promise<Row[]>} */
export async function uploadsIn(row) {
  if (row.type !== 'album' || isGuest()) return [row].filter(isUpload);
  const listed = await catalog('List', { type: 'song', within: row.id, limit: SONGS_MAX }).catch(() => null);
  return listed?.rows.filter(isUpload) ?? [];
}

/** A menu item, if there are uploads among the songs. @param {Row[]} songs @returns {import('../../ui/overlays.js').MenuItem} */
export function deleteUploadsItem(songs) {
  const uploads = isGuest() ? [] : songs.filter(isUpload);
  const label = uploads.length === 1 ? 'Delete the upload' : `Delete ${counted(uploads.length, 'upload')}`;
  return uploads.length > 0 && ['close', label, () => deleteUploads(uploads)];
}

/** @param {Row[]} songs */
async function deleteUploads(songs) {
  const name = songs.length === 1 ? songs[0].title : counted(songs.length, 'song');
  const about =
    'Queues and playlists keep their songs, and the uploader can still find a file until the server clears it away. ' +
    'To undo this, upload the same files again.';
  if (!(await confirm(`Delete ${name} from the library?`, about, 'Delete'))) return;
  await rpc('Library/Remove', { ids: songs.map(({ id }) => id) }).catch((failure) => {
    const why = 'only its uploader or an operator may delete an upload, so nothing was deleted';
    throw failure.code === 'forbidden' ? new Error(why) : failure;
  });
  toast(`Deleted ${name}`);
  const shown = currentPath().match(/^\/(?:album|artist|song)\/(.+)/)?.[1];
  // A deleted song keeps its id, for playlists.
  const isGone = shown && (shown === songs[0].id || (await catalog('Get', { ids: [shown] })).rows.length === 0);
  if (isGone) go('/library', { replace: true });
  else reload();
}
