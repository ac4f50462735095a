// The one menu of a song, an album, an artist or a playlist.

import { isSupported } from '../../offline/shell-copy.js';
import { add, mayAdd, whenListsPlay } from '../../state/adding.js';
import { go } from '../../state/address.js';
import { isGuest, nodes, rpc } from '../../state/app.js';
import { resolve } from '../../state/catalog.js';
import { currentEpisode } from '../../state/current.js';
import { deck } from '../../state/deck.js';
import { startRadio } from '../../state/radio.js';
import { h } from '../../ui/dom.js';
import { menu } from '../../ui/overlays.js';
import { showLink } from '../../ui/share.js';
import { editRegions } from '../account/regions.js';
import { lazy } from '../lazy.js';
import { choosePlaylist } from '../playlists/collect.js';
import { isLiked, setLiked } from '../playlists/likes.js';
import { stars } from '../playlists/ratings.js';
import { deleteUploadsItem, uploadsIn } from '../room/delete-upload.js';
import { showDetails } from './details.js';
import { positionOf } from './positions.js';
import { pathOf } from './rows.js';
import { selection } from './selection.js';

export { newPlaylist } from '../playlists/collect.js';

/** @import {Row} from '../../types.js' */
/** @import {MenuItem} from '../../ui/overlays.js' */

/** The menu opens without its lookups if they take longer. */
const LOOKUP_MS = 600;

/** @param {MouseEvent} event @param {Row} given @param {{items?: MenuItem[], queueing?: MenuItem[]}} options `queueing` replaces the ways to queue it. */
export async function itemMenu(event, given, { items = [], queueing } = {}) {
  let [row, liked, hasRegions, songs] = [given, false, false, [given]];
  const position = given.type === 'song' && positionOf(event.target);
  const mayLike = !isGuest() && ['song', 'album', 'artist'].includes(row.type);
  const lookUp = async () => {
    row = await resolve(given);
    [liked, hasRegions, songs] = await Promise.all([mayLike && isLiked(row), usesRegions(), uploadsIn(row)]);
  };
  const playing = deck().song;
  const isCurrent = playing?.id === given.id || (!!given.track && playing?.track === given.track);
  const episode = isCurrent && !queueing ? currentEpisode().value : null;
  // Somebody else's episode names no show.
  if (episode?.song.album_id && !isGuest()) return (await lazy.episode()).episodeMenu(event, episode);
  await Promise.race([lookUp(), new Promise((done) => setTimeout(done, LOOKUP_MS))]);
  const verbs = { song: ['Like', 'Unlike'], album: ['Save', 'Remove from saved'] }[row.type] ?? ['Follow', 'Unfollow'];
  /** @type {MenuItem[]} */
  const ways = queueing ?? [
    mayAdd('now') && ['play', 'Play now', () => add(row, { when: 'now' })],
    row.type !== 'song' &&
      whenListsPlay() === 'list' &&
      mayAdd('list') && ['history', 'Play after the requests', () => add(row, { when: 'list' })],
    mayAdd('next') && ['skip', 'Play next', () => add(row, { when: 'next' })],
    mayAdd() && ['queue', 'Add to the queue', () => add(row)],
  ];
  const likes = !liked;
  /** @type {(MenuItem | HTMLElement)[][]} */
  const groups = [
    [...ways, isKnown(row) && mayAdd('now') && ['radio', 'Start radio', () => startRadio(row)]],
    isGuest()
      ? []
      : [
          ['add', 'Add to a playlist', () => choosePlaylist([row])],
          mayLike && ['heart', verbs[Number(liked)], () => setLiked(row, likes)],
          isSupported() &&
            (isItem(row) || /^(likes$|playlist-)/.test(row.id)) && [
              'download',
              'Download',
              async () => (await lazy.offline()).askToDownload(row),
            ],
          isItem(row) && stars(row),
        ],
    destinations(row),
    [
      position && ['check', 'Select', () => lazy.lists().then(() => selection.toggle(position))],
      (isItem(row) || row.type === 'genre') && [
        'share',
        'Share',
        () => showLink(row.title, pathOf(row), 'For people who can use this library.'),
      ],
      isKnown(row) && row.type === 'song' && ['info', 'Details', () => showDetails(row)],
      isItem(row) &&
        hasRegions && ['globe', 'Limit to regions', () => editRegions({ type: 'item', id: row.id, title: row.title })],
    ],
    [...items, deleteUploadsItem(songs)],
  ];
  menu(
    event,
    row.title,
    groups
      .filter((group) => group.some(Boolean))
      .flatMap((group) => [h('hr', ''), ...group])
      .slice(1),
  );
}

/** @param {Row} row */
const isKnown = ({ id }) => !!id && !id.startsWith('track-');

/** @param {Row} row */
const isItem = (row) => isKnown(row) && ['song', 'album', 'artist'].includes(row.type);

/** Whether an operator's server has any rule about regions. Most never do. */
const usesRegions = () =>
  nodes.person?.kind === 'operator' &&
  rpc('Regions/Set').then(
    ({ total }) => total > 0,
    () => false,
  );

/** @param {Row} row @returns {MenuItem[]} */
function destinations(row) {
  /** @param {string} type @param {string} id */
  const open = (type, id) => () => go(pathOf({ type, id }));
  /** @type {MenuItem[]} */
  const artists = (row.artists ?? [])
    .slice(0, 3)
    .map(({ id, name }) => id !== row.id && ['artist', `Go to ${name}`, open('artist', id)]);
  return [
    row.type === 'song' && !!row.album_id && ['album', 'Go to the album', open('album', row.album_id)],
    ...artists,
    isItem(row) && ['search', 'More like this', open('similar', row.id)],
  ];
}
