// Hiding the songs of music folders, and restoring them. Their files are never touched.

import { reload } from '../../state/address.js';
import { nodes, rpc } from '../../state/app.js';
import { dialog } from '../../ui/dialogs.js';
import { button, h, lines } from '../../ui/dom.js';
import { plural, t } from '../../ui/language.js';
import { attempt, toast } from '../../ui/overlays.js';
import { later } from '../../ui/states.js';

/** @import {Row} from '../../types.js' */

/**
 * A menu item, if the user is an operator and the row is a song of a source.
 * @param {Row} row
 * @returns {import('../../ui/dialogs.js').MenuItem}
 */
export function hideSongItem(row) {
  const mayHide = nodes.person?.kind === 'operator' && row.type === 'song' && !!row.source;
  return mayHide && { glyph: 'close', label: t('Hide from the library'), run: () => hide(row) };
}

/** @param {Row} song */
async function hide({ id, title }) {
  await rpc('Library/Remove', { ids: [id] });
  reload();
  toast(t('Hid {{title}} for everybody', { title }), () => rpc('Library/Restore', { ids: [id] }).then(reload));
}

export function showHiddenSongs() {
  // The offsets of the pages before the one that is shown, and then its own.
  const offsets = [0];
  dialog(t('Hidden songs'), () => later((load) => hiddenPage(offsets, load)));
}

/**
 * @param {number[]} offsets
 * @param {() => Promise<void>} load Shows the page at the last offset.
 * @returns {Promise<import('../../ui/dom.js').Child[]>}
 */
async function hiddenPage(offsets, load) {
  const offset = offsets[offsets.length - 1];
  const { rows, total } = await rpc('Library/Hidden', { offset });
  if (total === 0) return [h('p', 'quiet', t('No songs are hidden. To hide one, open its menu in the library.'))];

  const previous = () => {
    offsets.pop();
    load();
  };
  const next = () => {
    offsets.push(offset + rows.length);
    load();
  };
  const about = plural(
    total,
    '{{count}} song is hidden from everybody. Hiding never deletes a file.',
    '{{count}} songs are hidden from everybody. Hiding never deletes a file.',
  );
  const songs = rows.map((song) => hiddenRow(song, load));
  return [
    h('p', 'quiet', about),
    h('ul', { id: 'hidden-songs' }, songs),
    offset > 0 && button(t('Previous page'), previous),
    offset + rows.length < total && button(t('Next page'), next),
  ];
}

/**
 * @param {Row} song
 * @param {() => Promise<void>} load
 */
function hiddenRow({ id, title, artist, source }, load) {
  const restore = async () => {
    await rpc('Library/Restore', { ids: [id] });
    toast(t('Restored {{title}}', { title }));
    await load();
  };
  const action = button(t('Restore'), () => attempt(restore));
  action.ariaLabel = t('Restore {{title}}', { title });
  return h('li', 'row', lines(title, artist, source), action);
}
