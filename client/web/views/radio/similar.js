// Songs and artists that are similar to a given item.

import { mayAdd } from '../../state/adding.js';
import { isGuest, rpc } from '../../state/app.js';
import { catalog } from '../../state/catalog.js';
import { TITLES } from '../../state/list-titles.js';
import { startRadio } from '../../state/radio.js';
import { visit } from '../../state/visit.js';
import { button, h, heading, iconButton, link, section } from '../../ui/dom.js';
import { t } from '../../ui/language.js';
import { attempt } from '../../ui/overlays.js';
import { empty } from '../../ui/states.js';
import { pathOf, shelf, songRow } from '../library/rows.js';

/** @import {Row} from '../../types.js' */
/** @import {SimilarReply as Similar} from '../../wire.js' */

const LIMITS = { view: 30, preview: 8, artists: 10 };

/**
 * @param {string} id
 * @param {number} limit
 * @returns {Promise<Similar>}
 */
const similar = (id, limit) => rpc('Radio/Similar', { id, limit, room: isGuest() ? visit.code : '' });

/** @param {Row} row */
export function radioButton(row, isCompact = false) {
  if (!mayAdd('now')) return null;
  const start = () => attempt(() => startRadio(row));
  const id = 'start-radio';
  return isCompact
    ? iconButton('radio', t('Start radio'), start, { id })
    : button(t('Radio'), start, { id, glyph: 'radio' });
}

/** @param {import('../../types.js').Context} context */
export async function similarView({ id }) {
  const [{ rows }, { songs, artists }] = await Promise.all([catalog('Get', { ids: [id] }), similar(id, LIMITS.view)]);
  const [row] = rows;
  const title = row ? t('More like {{title}}', { title: row.title }) : t('More like this');
  return h(
    'div',
    'view',
    heading(title, row && songs.length > 0 && radioButton(row)),
    shelf(t('Similar artists'), artists.slice(0, LIMITS.artists)),
    songList(songs) ||
      empty(
        'radio',
        t('Nothing similar yet'),
        t('Suggestions come from the library’s tags, plays, likes and playlists.'),
        link('/library', 'button', t('Open the library')),
      ),
  );
}

/**
 * A few similar songs or artists, for the item's own page.
 * @param {Row} row
 */
export async function similarPreview({ type, id }) {
  const { songs, artists } = await similar(id, LIMITS.preview);
  const path = pathOf({ type: 'similar', id });
  return type === 'song' ? songList(songs, path) : shelf(t('Similar artists'), artists, path);
}

/**
 * @param {Similar['songs']} suggestions
 * @param {string} [path] Where "Show all" leads.
 */
function songList(suggestions, path) {
  if (suggestions.length === 0) return null;

  const songs = suggestions.map(({ song }) => song);
  const rows = suggestions.map(({ song, reason }, index) =>
    songRow(song, { from: { among: { title: TITLES.similar, songs, index } }, detail: reason }),
  );
  return section(
    t('Similar songs'),
    path && link(path, 'quiet small', t('Show all')),
    h('ul', { id: 'similar' }, rows),
  );
}
