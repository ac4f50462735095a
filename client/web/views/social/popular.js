// The part of Home that shows what is popular on this server.

import { rpc } from '../../state/app.js';
import { TITLES } from '../../state/list-titles.js';
import { h, link, section } from '../../ui/dom.js';
import { t } from '../../ui/language.js';
import { card, songRow } from '../library/rows.js';

const SHOWN = { songs: 5, albums: 10 };
/** More songs are fetched than shown, so that a tap plays on through the others. */
const SONGS_FETCHED = 25;

/** Resolves with null until somebody who shares their listening has played a song. */
export async function popular() {
  const { songs, albums, sharing } = await rpc('Social/Popular', { limit: SONGS_FETCHED });
  if (songs.length === 0) return null;

  const rows = songs
    .slice(0, SHOWN.songs)
    .map((song, index) => songRow(song, { from: { among: { title: TITLES.popular, songs, index } } }));
  const cards = albums.slice(0, SHOWN.albums).map(card);
  const element = section(
    t('Popular on this server'),
    !sharing && link('/account', 'quiet small', t('Share yours')),
    cards.length > 0 && h('ul', 'shelf', cards),
    h('ol', '', rows),
    h('p', 'quiet small', t('From the last 30 days of people who share their listening.')),
  );
  return Object.assign(element, { id: 'popular' });
}
