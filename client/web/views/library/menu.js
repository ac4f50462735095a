// The one menu of a song, an album, an artist or a playlist.

import { randomHex } from '../../net/random.js';
import { add, mayAdd } from '../../state/adding.js';
import { go } from '../../state/address.js';
import { events, isGuest, nodes, rpc } from '../../state/app.js';
import { resolve } from '../../state/catalog.js';
import { currentEpisode } from '../../state/current.js';
import { startRadio } from '../../state/radio.js';
import { visit } from '../../state/visit.js';
import { cover } from '../../ui/cover.js';
import { button, h, lines } from '../../ui/dom.js';
import { counted } from '../../ui/format.js';
import { ask, field } from '../../ui/forms.js';
import { attempt, dialog, menu, toast } from '../../ui/overlays.js';
import { showLink } from '../../ui/share.js';
import { later } from '../../ui/states.js';
import { editRegions } from '../account/regions.js';
import { lazy } from '../lazy.js';
import { isLiked, setLiked } from './likes.js';
import { pathOf } from './rows.js';

/** @import {Row} from '../../types.js' */
/** @import {MenuItem} from '../../ui/overlays.js' */

/** The menu opens without its lookups if they take longer. */
const LOOKUP_MS = 600;

/** @param {MouseEvent} event @param {Row} given @param {{items?: MenuItem[], queueing?: MenuItem[]}} options `queueing` replaces the ways to queue it. */
export async function itemMenu(event, given, { items = [], queueing } = {}) {
  let [row, liked] = [given, false];
  const mayLike = !isGuest() && ['song', 'album', 'artist'].includes(row.type);
  const lookUp = async () => {
    row = await resolve(given);
    liked = mayLike && (await isLiked(row));
  };
  const episode = visit.current?.track === given.track && !queueing ? currentEpisode().value : null;
  // Somebody else's episode names no show.
  if (episode?.song.album_id && !isGuest()) return (await lazy.episode()).episodeMenu(event, episode);
  await Promise.race([lookUp(), new Promise((done) => setTimeout(done, LOOKUP_MS))]);
  const verbs = { song: ['Like', 'Unlike'], album: ['Save', 'Remove from saved'] }[row.type] ?? ['Follow', 'Unfollow'];
  /** @type {MenuItem[]} */
  const ways = queueing ?? [
    mayAdd('now') && ['play', 'Play now', () => add(row, { when: 'now' })],
    mayAdd('next') && ['skip', 'Play next', () => add(row, { when: 'next' })],
    mayAdd() && ['queue', 'Add to the queue', () => add(row)],
  ];
  /** @type {MenuItem[]} */
  const artists = (row.artists ?? [])
    .slice(0, 3)
    .map(({ id, name }) => id !== row.id && ['artist', `Go to ${name}`, () => go(pathOf({ type: 'artist', id }))]);
  const [likes, albumId] = [!liked, row.type === 'song' && row.album_id];
  const isKnown = !!row.id && !row.id.startsWith('track-');
  const isItem = isKnown && ['song', 'album', 'artist'].includes(row.type);
  menu(event, row.title, [
    ...ways,
    isKnown && mayAdd('now') && ['radio', 'Start radio', () => startRadio(row)],
    isItem && ['search', 'More like this', () => go(pathOf({ type: 'similar', id: row.id }))],
    !isGuest() && ['add', 'Add to a playlist', () => choosePlaylist(row)],
    mayLike && ['heart', verbs[Number(liked)], () => setLiked(row, likes)],
    !isGuest() &&
      (isItem || /^(likes$|playlist-)/.test(row.id)) && [
        'download',
        'Download',
        async () => (await lazy.offline()).askToDownload(row),
      ],
    albumId && ['album', 'Go to the album', () => go(pathOf({ type: 'album', id: albumId }))],
    ...artists,
    (isItem || row.type === 'genre') && [
      'share',
      'Share',
      () => showLink(row.title, pathOf(row), 'For people who can use this library.'),
    ],
    isItem &&
      nodes.person?.kind === 'operator' && [
        'globe',
        'Limit to regions',
        () => editRegions({ type: 'item', id: row.id, title: row.title }),
      ],
    ...items,
  ]);
}

/** @param {Row} row */
function choosePlaylist(row) {
  dialog('Add to a playlist', ({ close }) => [
    button('New playlist', () => [close(), newPlaylist({ ids: [row.id] })], { glyph: 'add', id: 'new-playlist' }),
    later(async () => {
      const { playlists } = await rpc('Playlists/List', { limit: 500 });
      return h(
        'ul',
        '',
        playlists
          .filter(({ role }) => role)
          .map(({ row: list }) => {
            const onclick = () => [close(), attempt(() => addTo(list, row))];
            return h(
              'li',
              'row',
              h(
                'button',
                { className: 'main', onclick },
                cover(list),
                lines(list.title, counted(list.songs ?? 0, 'song')),
              ),
            );
          }),
      );
    }),
  ]);
}

/** @param {Row} list @param {Row} row */
async function addTo({ id: playlist, title }, row) {
  const { count, first_entry: first } = await rpc('Playlists/Add', { playlist, ids: [row.id] });
  const entries = Array.from({ length: count }, (_, at) => first + at);
  toast(`Added to ${title}`, () => rpc('Playlists/Remove', { playlist, entries }));
  events.dispatchEvent(new Event('playlists'));
}

/** Asks for a name. An empty playlist is opened. @param {{ids?: string[], room?: string, evening?: boolean}} [content] */
export function newPlaylist(content) {
  /** By name, so that sending the form again after a lost answer makes no second playlist. @type {Map<string, string>} */
  const requests = new Map();
  ask('New playlist', 'Create', [field('Name', 'name', { maxLength: 100 })], async ({ name }) => {
    if (!requests.has(name)) requests.set(name, randomHex(16));
    const { playlist, left_out: leftOut } = await rpc('Playlists/Create', {
      name,
      request: requests.get(name),
      ...content,
    });
    events.dispatchEvent(new Event('playlists'));
    if (!playlist) toast(`${name} was created, and has been deleted since`);
    else if (leftOut > 0)
      toast(
        `Saved to ${name}, without ${counted(leftOut, 'song')}. A playlist takes the first 10,000 that you have access to`,
      );
    else if (content) toast(`Saved to ${name}`);
    else go(pathOf(playlist.row));
  });
}
