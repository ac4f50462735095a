// What to do about the songs that an import did not find.

import { rpc } from '../../state/app.js';
import { addWishes, missingCsv, missingSongs, planWishes, WISHES_MAX } from '../../state/missing-songs.js';
import { explain } from '../../texts.js';
import { button, h, link, section, write } from '../../ui/dom.js';
import { counted } from '../../ui/format.js';
import { attempt, confirm, toast } from '../../ui/overlays.js';
import { download } from '../../ui/share.js';

/** @import {Listed, Part} from '../../state/imports.js' */

/** It outlives the section, which is built again whenever a file is read or saved. */
const status = h('p', { id: 'wish-status', role: 'status' });
let isWishing = false;

/** @param {Part[]} parts */
export function missingSection(parts) {
  const songs = missingSongs(parts);
  if (!isWishing) write(status, '');
  if (songs.length === 0) return null;

  const save = () => download('Missing songs.csv', new Blob([missingCsv(songs)], { type: 'text/csv' }));
  const wish = async () => {
    if (isWishing) return;
    isWishing = true;
    await attempt(() => wishFor(songs));
    isWishing = false;
  };

  return section(
    `${counted(songs.length, 'song is', 'songs are')} not in the library`,
    null,
    h('p', 'quiet', 'Once they have been added, import the same files again to complete your playlists.'),
    h(
      'div',
      'actions',
      button('Download the list', save, { glyph: 'download', id: 'download-missing' }),
      button('Add to my wish list', wish, { glyph: 'add', id: 'wish-missing' }),
      link('/wishes', 'button', 'Open my wish list'),
    ),
    status,
  );
}

/** @param {Listed[]} songs */
async function wishFor(songs) {
  const { wishes } = await rpc('Party/Wishes');
  const wished = wishes.map(({ text }) => text);
  const { texts, leftOut } = planWishes(songs, wished);
  const limit = `An import fills your wish list up to ${WISHES_MAX} wishes, so that guests can still add theirs.`;
  if (texts.length === 0) {
    const hasLostLetters = songs.some((song) => song.hasLostLetters);
    const done = hasLostLetters ? 'Songs that have lost letters do not become wishes.' : 'Your wish list has them all.';
    write(status, leftOut > 0 ? `${limit} Download the list instead.` : done);
    return;
  }

  if (leftOut > 0) {
    const about = `${limit} The download also has the other ${counted(leftOut, 'song')}.`;
    if (!(await confirm(`Add the first ${counted(texts.length, 'song')}?`, about, 'Add'))) return;
  }

  const showProgress = (/** @type {number} */ count) => write(status, `Adding ${count} of ${texts.length}`);
  const { ids, failure } = await addWishes(texts, rpc, showProgress);
  const added = `Added ${counted(ids.length, 'wish', 'wishes')}`;
  write(status, failure ? `${added}, and then stopped. ${explain(failure)}` : `${added}.`);

  const undo = () => rpc('Party/RemoveWishes', { ids }).then(() => write(status, ''));
  if (ids.length > 0) toast(added, undo);
}
