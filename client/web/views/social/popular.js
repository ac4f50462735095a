// The part of Home that shows what is popular on this server.

import { rpc } from '../../state/app.js';
import { h, link, section } from '../../ui/dom.js';
import { card, songRow } from '../library/rows.js';

const TITLE = 'Popular on this server';
const SHOWN = { songs: 5, albums: 10 };

/** Nothing, while nobody who shares their listening has played a song. A tap plays on through the songs that are not shown. */
export async function popular() {
  const { songs, albums, sharing } = await rpc('Social/Popular', { limit: 25 });
  if (songs.length === 0) return null;
  const rows = songs
    .slice(0, SHOWN.songs)
    .map((song, index) => songRow(song, { from: { among: { title: TITLE, songs, index } } }));
  const element = section(
    TITLE,
    !sharing && link('/account', 'quiet small', 'Share yours'),
    albums.length > 0 &&
      h(
        'ul',
        'shelf',
        albums.slice(0, SHOWN.albums).map((album) => card(album)),
      ),
    h('ol', '', rows),
    h('p', 'quiet small', 'From the last 30 days of people who share their listening.'),
  );
  return Object.assign(element, { id: 'popular' });
}
