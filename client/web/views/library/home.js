// Home: a line of covers first, then the rooms, friends, mixes and what is popular.

import { keep } from '../../kept.js';
import { randomHex } from '../../net/random.js';
import { mayAdd, shuffleLibrary } from '../../state/adding.js';
import { go, roomCode } from '../../state/address.js';
import { hasAccount, isGuest, nodes, player, rpc, userName } from '../../state/app.js';
import { asRow, catalog } from '../../state/catalog.js';
import { control } from '../../state/commands.js';
import { createRoom, isOwnPersonal, listRooms, resume } from '../../state/rooms.js';
import { sound } from '../../state/sound.js';
import { visit } from '../../state/visit.js';
import { cover } from '../../ui/cover.js';
import { avatar, button, chips, fill, h, heading, lines, link, section } from '../../ui/dom.js';
import { ask, field, toggle } from '../../ui/forms.js';
import { icon } from '../../ui/icons.js';
import { later } from '../../ui/states.js';
import { lazy } from '../lazy.js';
import { wishTile } from '../party/wishes.js';
import { likeButton } from '../playlists/likes.js';
import { startedTiles } from '../podcasts/started.js';
import { popular } from '../social/popular.js';
import { mixShelf } from './mix-shelf.js';
import { openMenu, pathOf, shelf } from './rows.js';

/** @import {RoomSummary} from '../../types.js' */

const MIXES_WAIT_MS = 400;
/** Fewer would leave most of a line of covers empty, so they become tiles below the newest albums. */
const RESUME_COVERS_MIN = 4;
const seed = Math.floor(Math.random() * 2 ** 31);

/** The first Home shows as soon as its top is there. Later ones wait for all of it, so that Back finds its place. */
let hasShown = false;

/** Only the rooms are essential. The other parts have views of their own, which report errors. */
export async function homeView() {
  // A guest reads the library through their room.
  if (isGuest()) await resume();
  const loading = Promise.all([
    albums('added'),
    listRooms(),
    isGuest() ? [] : recentTiles().catch(() => []),
    wishTile(),
    hasShown && lowerSections(),
  ]);
  const resumed = resume();
  const [added, rooms, recent, wishes, lower] = await loading;
  hasShown = true;

  const own = rooms.find(isOwnPersonal);
  const tiles = [...(own?.current ? [resumeTile(own.room, own.current)] : []), ...recent].slice(0, 10);
  const resumeLeads = tiles.length >= RESUME_COVERS_MIN;
  const resumeSection =
    tiles.length > 0 &&
    section(
      'Continue listening',
      null,
      h('div', { id: 'continue', className: resumeLeads ? 'shelf' : 'tiles' }, tiles),
    );
  const newest = added && forRoom(resumed, () => shelf('Recently added', added, '/library/albums?order=added'));
  const shared = roomSection(
    rooms.filter((room) => room !== own),
    wishes,
  );
  return h(
    'div',
    'view',
    forRoom(resumed, () => greeting(!!added?.length)),
    !isGuest() && phoneLinks(),
    resumeLeads ? [resumeSection, shared, newest] : [newest, h('div', 'pair', resumeSection, shared)],
    added?.length === 0 && !isGuest() && later(async () => (await lazy.browse()).emptyLibrary('No albums yet')),
    lower || later(lowerSections),
  );
}

/** @param {string} order */
const albums = (order) =>
  catalog('List', { type: 'album', order, seed, limit: 10 }).then(
    ({ rows }) => rows,
    () => null,
  );

async function lowerSections() {
  await resume();
  const [people, mixes, charts, random] = await Promise.all([
    hasAccount() && friends().catch(() => null),
    !isGuest() && madeForYou(),
    hasAccount() && popular().catch(() => null),
    albums('random'),
  ]);
  const different = random?.length === 10 && shelf('Something different', random, '/library/albums?order=random');
  return [people, mixes, charts, different];
}

/**
 * A part whose buttons play or queue, depending on the room. They take no tap until the room is known.
 * @param {Promise<void>} resumed
 * @param {() => HTMLElement | false} build
 */
function forRoom(resumed, build) {
  const element = build();
  if (!element) return null;

  const rights = () => `${visit.isJam} ${mayAdd()} ${mayAdd('now')}`;
  const assumed = rights();
  const buttons = element.querySelectorAll('button');
  for (const control of buttons) control.inert = true;
  resumed.then(() => {
    for (const control of buttons) control.inert = false;
    if (rights() !== assumed) element.replaceWith(build() || '');
  });
  return element;
}

/** @param {boolean} hasAlbums */
function greeting(hasAlbums) {
  const hour = new Date().getHours();
  return heading(
    `Good ${hour < 5 || hour >= 18 ? 'evening' : hour < 12 ? 'morning' : 'afternoon'}`,
    hasAlbums && mayAdd('now') && button('Shuffle all', shuffleLibrary, { glyph: 'shuffle' }),
  );
}

function phoneLinks() {
  const labels = {
    '/playlist/likes': 'Liked songs',
    '/podcasts': 'Podcasts',
    '/stations': 'Stations',
    ...(hasAccount() && { '/people': 'Friends' }),
    '/history': 'History',
    '/stats': 'Statistics',
  };
  return h('div', 'phone', chips(labels, ''));
}

/** The wish list is here because guests of these rooms fill it. @param {RoomSummary[]} rooms @param {HTMLElement | null} wishes */
function roomSection(rooms, wishes) {
  const actions = h(
    'div',
    'actions',
    button('Join', joinByCode, { id: 'join-room', className: 'plain' }),
    !isGuest() && button('New room', newRoom, { id: 'new-room', glyph: 'add' }),
  );
  const about = isGuest()
    ? 'Open the link that you were given.'
    : 'In a room, everybody hears the same music at the same instant.';
  const tiles = rooms.sort((a, b) => Number(b.playing) - Number(a.playing)).map(roomTile);
  const content =
    tiles.length > 0 || wishes ? h('div', { id: 'rooms', className: 'tiles' }, tiles, wishes) : h('p', 'quiet', about);
  return section('Rooms', actions, content);
}

/** The first request of a day makes the mixes. If that takes long, the page shows without waiting for them. */
async function madeForYou() {
  const root = h('div', { id: 'mixes', className: 'contents' });
  const loaded = mixShelf().then(
    (mixes) => fill(root, mixes),
    () => {},
  );
  await Promise.race([loaded, new Promise((done) => setTimeout(done, MIXES_WAIT_MS))]);
  return root;
}

async function recentTiles() {
  const [{ plays }, shows] = await Promise.all([rpc('Plays/Recent', { limit: 100 }), startedTiles()]);
  const played = new Map(plays.map(({ song }) => [song.album_id, song]));
  const tiles = [...played].flatMap(([id, song]) =>
    id && !shows.has(id)
      ? [link(pathOf({ type: 'album', id }), 'tile', cover(song), lines(song.album, song.artist))]
      : [],
  );
  return [...shows.values(), ...tiles];
}

/** @param {string} code @param {import('../../api.js').Entry} entry */
function resumeTile(code, entry) {
  const onclick = async () => {
    if (visit.code !== code) visit.open(code);
    sound.listen();
    await visit.ready;
    if (!visit.isPlaying) control('play');
  };
  return h(
    'button',
    { className: 'tile', onclick },
    cover(asRow(entry)),
    lines(entry.title, 'Where you left off'),
    icon('play'),
  );
}

/** @param {RoomSummary} room */
const roomTile = ({ room, name, owner, playing, live, current }) =>
  link(
    `/j/${room}`,
    'tile',
    cover(current && !live ? asRow(current) : { type: 'room', id: '', title: name }),
    lines(name, owner?.name, live ?? current?.title),
    playing && h('span', 'badge', 'Live'),
  );

/** Followed people come first. */
async function friends() {
  const { people } = await rpc('Plays/ListeningNow');
  const others = people
    .filter(({ person }) => person !== nodes.person?.id)
    .slice(0, 500)
    .map((it) => ({ ...it, id: `person-${it.person}` }));
  if (others.length === 0) return null;
  const { ids } = await rpc('Playlists/Liked', { ids: others.map(({ id }) => id) });
  others.sort((a, b) => Number(ids.includes(b.id)) - Number(ids.includes(a.id)));
  return section(
    'Friends listening now',
    link('/people', 'quiet small', 'Show all'),
    h(
      'ul',
      { id: 'friends', className: 'tiles' },
      others
        .slice(0, 9)
        .map(({ id, name, song }) =>
          h(
            'li',
            'row',
            h(
              'button',
              { className: 'main', onclick: (event) => song && openMenu(event, song) },
              avatar(name),
              lines(name, song?.title, song?.artist),
            ),
            likeButton({ type: 'person', id, title: name }),
          ),
        ),
    ),
  );
}

function newRoom() {
  let [session, searches] = [randomHex(16), true];
  const fields = [
    field('Name', 'name', { required: false, placeholder: `${userName()}’s jam`, maxLength: 100 }),
    toggle('Guests may search the library', 'guests-search', searches, (isOn) => {
      searches = isOn;
      return true;
    }),
  ];
  ask('New room', 'Create', fields, async ({ name }) => {
    player.listen();
    keep('listens', 'yes');
    await createRoom(name.trim() || `${userName()}’s jam`, session).catch((failure) => {
      if (failure.outcome === 'refused') session = randomHex(16);
      throw failure;
    });
    if (searches) await rpc('Library/ChangeRoom', { room: visit.code, guests_search: true });
    go('/search');
  });
}

function joinByCode() {
  ask('Join a room', 'Join', [field('Code or link', 'code', { placeholder: 'ABCD-EFGH-JKMN' })], ({ code }) => {
    const [typed, secret] = code
      .trim()
      .replace(/^.*\/j\//, '')
      .split('#');
    if (roomCode(typed).length !== 14) throw new Error('a code has 12 letters and digits');
    go(`/j/${roomCode(typed)}${secret ? `#${secret}` : ''}`);
  });
}
