// The songs that wait, and those that were played.

import { changes, isGuest, nodes, watch } from '../../state/app.js';
import { asRow } from '../../state/catalog.js';
import { command, shuffle } from '../../state/commands.js';
import { clear, remove, upcoming, upcomingCount } from '../../state/queue.js';
import { changeRoom, isAutomatic, watchRoomLibrary } from '../../state/radio.js';
import { visit } from '../../state/visit.js';
import { cover } from '../../ui/cover.js';
import { button, fill, h, iconButton, lines, link, live, section } from '../../ui/dom.js';
import { grip, swipe } from '../../ui/drag.js';
import { counted, minutes } from '../../ui/format.js';
import { ask, field, toggle } from '../../ui/forms.js';
import { icon } from '../../ui/icons.js';
import { VirtualList } from '../../ui/list.js';
import { attempt, menu, toast } from '../../ui/overlays.js';
import { empty } from '../../ui/states.js';
import { newPlaylist } from '../library/menu.js';
import { openMenu, songRow } from '../library/rows.js';
import { roomTabs } from './status.js';

/** @import {Entry} from '../../api.js' */

/** @param {import('../../types.js').Context} context */
export const queueView = async ({ signal }) =>
  h('div', 'view', h('h1', 'unseen', 'Queue'), roomTabs(''), await queue(signal));

/** Also the content of the side panel. @param {AbortSignal} signal */
export async function queue(signal) {
  /** A row depends on the user's rights too. @type {import('../../types.js').Source<Entry>} */
  const source = async (offset, limit) => {
    const { rows, total } = await upcoming(offset, limit);
    return { rows: rows.map((entry) => ({ ...entry, rights: [visit.room?.you?.may, visit.isJam] })), total };
  };
  /** @type {VirtualList<Entry>} */
  const list = await new VirtualList({ signal, source, row: (entry, index) => entryRow(list, entry, index) }).start();
  list.element.id = 'queue';
  const isNew = changes();
  watch(signal, () => isNew([visit.state?.revision, visit.current?.entry, visit.room?.you]) && list.refresh());
  const head = live(
    signal,
    () => [upcomingCount(), visit.room?.you],
    () => [
      h('h2', '', 'Up next ', upcomingCount() > 0 && h('span', 'quiet small', upcomingCount().toLocaleString('en'))),
      visit.may('add') && Object.assign(link('/search', 'button', icon('add'), 'Add songs'), { id: 'open-add' }),
      (visit.may('move') || !isGuest()) && iconButton('more', 'More about the queue', queueMenu, { id: 'queue-menu' }),
    ],
    h('div', 'heading'),
  );
  const library = watchRoomLibrary(signal, () => [
    visit.current?.entry,
    visit.isDj ? upcomingCount() : upcomingCount() > 0,
  ]);
  const none = live(
    signal,
    () => [upcomingCount() === 0, !visit.current, library()?.autoplay],
    () =>
      upcomingCount() === 0 &&
      empty(
        'queue',
        'Nothing is queued',
        visit.current && !library()?.autoplay
          ? 'The music stops after this song.'
          : 'Songs that are added appear here.',
      ),
  );
  return [
    live(signal, () => [visit.current, visit.isJam], nowPlaying),
    h(
      'section',
      '',
      head,
      live(
        signal,
        () => [library(), visit.room?.you],
        () => continuation(library()),
      ),
      list.element,
      none,
    ),
  ];
}

function nowPlaying() {
  const { current } = visit;
  if (!current) return null;
  const root = h('div', 'now-card');
  const addedBy = visit.isJam && `added by ${visit.nameOf(current.added_by)}`;
  fill(
    root,
    cover(asRow(current), 'medium', root),
    h(
      'div',
      'lines',
      h('span', 'eyebrow', 'Now playing'),
      lines(current.title, current.artist),
      h('span', 'quiet small wraps', current.note || addedBy || current.album),
    ),
  );
  return root;
}

/** @param {MouseEvent} event */
function queueMenu(event) {
  menu(event, 'Queue', [
    visit.may('move') && ['shuffle', 'Shuffle', shuffle],
    !isGuest() && ['add', 'Save as a playlist', () => newPlaylist({ room: visit.code })],
    visit.isDj && ['close', 'Clear', clear],
  ]);
}

/** What the room keeps taking songs from: albums, playlists, a radio and autoplay. @param {import('../../types.js').RoomLibrary | null} library */
function continuation(library) {
  if (!library) return null;
  const cursors = library.cursors.map(({ cursor, title, shuffle }) =>
    h(
      'p',
      'setting quiet small',
      h('span', '', `${shuffle ? 'Shuffling' : 'More follows from'} `, h('bdi', '', title)),
      visit.isDj && button('Stop', () => attempt(() => changeRoom({ stop_cursor: cursor })), { className: 'plain' }),
    ),
  );
  const autoplay = visit.may('manage')
    ? toggle('Autoplay when the queue ends', 'autoplay', library.autoplay, (autoplay) =>
        attempt(() => changeRoom({ autoplay })),
      )
    : library.autoplay && h('p', 'setting', 'Autoplay is on. People’s songs go first.');
  return h('div', 'continuation quiet small', autoplay, cursors);
}

/** @param {VirtualList<Entry>} list @param {Entry} item @param {number} index */
function entryRow(list, item, index) {
  const [{ entry, title }, isOwn, mayRemove] = [item, visit.room?.isYou(item.added_by), visit.may('remove', item)];
  const follower = async () => (await list.at(index + 1))?.entry ?? 0;
  const drop = () => attempt(async () => remove(item, await follower()));
  /** @param {number} before @param {number} to */
  const move = async (before, to) => {
    /** @type {import('../../wire.js').Command} */
    const back = { kind: 'move', entry, before: await follower() };
    if (await command({ kind: 'move', entry, before })) toast(`${title} is number ${to + 1} now`, () => command(back));
  };
  const note = () =>
    ask(
      'Note for everybody',
      'Save',
      [field(title, 'text', { value: item.note ?? '', maxLength: 140, required: false })],
      ({ text }) => visit.room?.send({ kind: 'note', entry, text }),
    );
  const more = (/** @type {MouseEvent} */ event) =>
    openMenu(event, asRow(item), {
      queueing: [
        visit.isDj && ['play', 'Play now', () => command({ kind: 'jump', entry })],
        visit.may('move') && index > 0 && ['skip', 'Play next', () => move(visit.entries[1].entry, 0)],
        isOwn && visit.isJam && ['edit', 'Write a note', note],
        !isOwn &&
          visit.isDj &&
          !isAutomatic(item) &&
          item.note && ['edit', 'Delete the note', () => command({ kind: 'note', entry, text: '' })],
        mayRemove && ['close', 'Remove from the queue', drop],
      ],
    });
  const who = (visit.isJam || isAutomatic(item)) && h('span', 'who', visit.nameOf(item.added_by));
  const names = lines(title, who, item.artist);
  if (item.note) names.append(h('small', { className: 'quiet', title: item.note }, h('bdi', '', item.note)));
  const row = h(
    'li',
    { className: 'row', oncontextmenu: more },
    h('div', 'main', cover(asRow(item)), names),
    h('span', 'album quiet', item.album),
    h('span', 'length quiet', minutes(item.length_ms)),
    mayRemove && !visit.may('move') && iconButton('close', `Remove ${title}`, drop, { className: 'remove' }),
    iconButton('more', `More about ${title}`, more, { id: `more-${entry}`, className: 'more' }),
    visit.may('move') && grip(list, { index, id: `move-${entry}`, title }, move),
  );
  if (mayRemove) swipe(list, index, row, drop);
  return row;
}

export async function playedView() {
  const { entries } = await nodes.post('/web/queue', { room: visit.code, history: true });
  const save = !isGuest() && button('Save as a playlist', () => newPlaylist({ room: visit.code, evening: true }));
  const rows = entries.map((entry) => songRow(asRow(entry), { detail: `added by ${visit.nameOf(entry.added_by)}` }));
  return h(
    'div',
    'view',
    h('h1', 'unseen', 'Played'),
    roomTabs('/played'),
    rows.length > 0
      ? section(`Last ${counted(rows.length, 'song')}`, save, h('ul', '', rows))
      : empty(
          'history',
          'Nothing has been played yet',
          'Finished songs appear here.',
          link('/search', 'button', 'Find songs'),
        ),
  );
}
