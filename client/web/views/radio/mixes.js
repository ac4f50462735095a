// The daily, weekly and new-arrivals mixes that the server makes for the user.

import { h, heading, iconButton, link } from '../../ui/dom.js';
import { dateTime } from '../../ui/format.js';
import { t } from '../../ui/language.js';
import { empty } from '../../ui/states.js';
import { libraryTabs } from '../library/browse.js';
import { hero } from '../library/item.js';
import { loadMixes, mixRow } from '../library/mix-shelf.js';
import { card, openMenu, songRow } from '../library/rows.js';

/**
 * The page of one mix, or the overview if there is no id.
 * @param {import('../../types.js').Context} context
 */
export async function mixView({ id }) {
  const mixes = await loadMixes();
  const about = t('Mixes follow what you play and like, and the artists that you follow.');
  if (!id) {
    const content =
      mixes.length > 0
        ? [h('p', 'quiet', about), h('ul', 'cards', mixes.map(mixRow).map(card))]
        : empty('radio', t('No mixes yet'), about, link('/search', 'button', t('Find songs')));
    return h('div', 'view', heading(t('Library')), libraryTabs('/mix'), content);
  }

  const mix = mixes.find((mix) => mix.id === id);
  if (!mix)
    return empty('radio', t('You have no such mix now'), about, link('/mix', 'button primary', t('Your mixes')));

  const row = mixRow(mix);
  const more = iconButton('more', t('More'), (event) => openMenu(event, row));
  const songs = mix.songs.map((song) => songRow(song, { within: row }));
  return h(
    'div',
    'view',
    hero(row, t('Your mix until {{time}}', { time: dateTime(mix.until_unix) }), [row.artist], [more]),
    h('ul', { id: 'entries' }, songs),
  );
}
