// What to do about the songs that an import did not find.

import { rpc } from '../../state/app.js';
import { addWishes, missingCsv, missingSongs, planWishes, WISHES_MAX } from '../../state/missing-songs.js';
import { explain } from '../../texts.js';
import { confirm } from '../../ui/dialogs.js';
import { button, h, link, section, write } from '../../ui/dom.js';
import { paragraph, plural, t } from '../../ui/language.js';
import { attempt, toast } from '../../ui/overlays.js';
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

  const save = () => download(`${t('Missing songs')}.csv`, new Blob([missingCsv(songs)], { type: 'text/csv' }));
  const wish = async () => {
    if (isWishing) return;
    isWishing = true;
    await attempt(() => wishFor(songs));
    isWishing = false;
  };

  return section(
    plural(songs.length, '{{count}} song is not in the library', '{{count}} songs are not in the library'),
    null,
    h(
      'p',
      'quiet',
      paragraph(
        t('Once they have been added, import the same files again to complete your playlists.'),
        t('If the library has one under another name, choose “Find” beside it below.'),
      ),
    ),
    h(
      'div',
      'actions',
      button(t('Download the list'), save, { glyph: 'download', id: 'download-missing' }),
      button(t('Add to my wish list'), wish, { glyph: 'add', id: 'wish-missing' }),
      link('/wishes', 'button', t('Open my wish list')),
    ),
    status,
  );
}

/** @param {Listed[]} songs */
async function wishFor(songs) {
  const { wishes } = await rpc('Party/Wishes');
  const wished = wishes.map(({ text }) => text);
  const { texts, leftOut } = planWishes(songs, wished);
  const limit = plural(
    WISHES_MAX,
    'An import fills your wish list up to {{count}} wish, so that guests can still add theirs.',
    'An import fills your wish list up to {{count}} wishes, so that guests can still add theirs.',
  );
  if (texts.length === 0) {
    const hasLostLetters = songs.some((song) => song.hasLostLetters);
    const done = hasLostLetters
      ? t('Songs that have lost letters do not become wishes.')
      : t('Your wish list has them all.');
    write(status, leftOut > 0 ? paragraph(limit, t('Download the list instead.')) : done);
    return;
  }

  if (leftOut > 0) {
    const question = plural(texts.length, 'Add the first {{count}} song?', 'Add the first {{count}} songs?');
    const rest = plural(
      leftOut,
      'The download also has the other {{count}} song.',
      'The download also has the other {{count}} songs.',
    );
    if (!(await confirm(question, paragraph(limit, rest), t('Add')))) return;
  }

  const showProgress = (/** @type {number} */ position) =>
    write(status, t('Adding {{position}} of {{total}}', { position, total: texts.length }));
  const { ids, failure } = await addWishes(texts, rpc, showProgress);
  if (failure) {
    const stopped = plural(
      ids.length,
      'Added {{count}} wish, and then stopped.',
      'Added {{count}} wishes, and then stopped.',
    );
    write(status, paragraph(stopped, explain(failure)));
  } else {
    write(status, plural(ids.length, 'Added {{count}} wish.', 'Added {{count}} wishes.'));
  }

  const undo = () => rpc('Party/RemoveWishes', { ids }).then(() => write(status, ''));
  if (ids.length > 0) toast(plural(ids.length, 'Added {{count}} wish', 'Added {{count}} wishes'), undo);
}
