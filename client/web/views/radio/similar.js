// Songs and artists like a given one.

import { mayAdd } from '../../state/adding.js';
import { isGuest, rpc } from '../../state/app.js';
import { catalog } from '../../state/catalog.js';
import { startRadio } from '../../state/radio.js';
import { visit } from '../../state/visit.js';
import { button, h, heading, iconButton, link, section } from '../../ui/dom.js';
import { attempt } from '../../ui/overlays.js';
import { empty } from '../../ui/states.js';
import { pathOf, shelf, songRow } from '../library/rows.js';

/** @import {Row} from '../../types.js' */
/** @import {SimilarReply as Similar} from '../../wire.js' */

/** @param {string} id @param {number} limit @returns {Promise<Similar>} */
const similar = (id, limit) => rpc('Radio/Similar', { id, limit, room: isGuest() ? visit.code : '' });

/** @param {Row} row */
export function radioButton(row, isCompact = false) {
  const [start, id] = [() => attempt(() => startRadio(row)), 'start-radio'];
  if (!mayAdd('now')) return null;
  return isCompact ? iconButton('radio', 'Start radio', start, { id }) : button('Radio', start, { id, glyph: 'radio' });
}

/** @param {import('../../types.js').Context} context */
export async function similarView({ id }) {
  const [{ rows }, { songs, artists }] = await Promise.all([catalog('Get', { ids: [id] }), similar(id, 30)]);
  const [row] = rows;
  return h(
    'div',
    'view',
    heading(`More like ${row?.title ?? 'this'}`, row && songs.length > 0 && radioButton(row)),
    shelf('Similar artists', artists.slice(0, 10)),
    songList(songs) ||
      empty(
        'radio',
        'Nothing similar yet',
        'Suggestions come from the library’s tags, plays, likes and playlists.',
        link('/library', 'button', 'Open the library'),
      ),
  );
}

/** A few of them, for the item's own page. @param {Row} row */
export async function similarPreview({ type, id }) {
  const [{ songs, artists }, path] = [await similar(id, 8), pathOf({ type: 'similar', id })];
  return type === 'song' ? songList(songs, path) : shelf('Similar artists', artists, path);
}

/** @param {Similar['songs']} songs @param {string} [path] Leads to more. */
const songList = (songs, path) =>
  songs.length > 0 &&
  section(
    'Similar songs',
    path && link(path, 'quiet small', 'Show all'),
    h(
      'ul',
      { id: 'similar' },
      songs.map(({ song, reason }, index) => {
        const among = { title: 'Similar songs', songs: songs.map((it) => it.song), index };
        return songRow(song, { from: { among }, detail: reason });
      }),
    ),
  );
