// The rows of the queue: a section's heading, or a waiting song with its controls.

import { command } from '../../state/commands.js';
import { editOrder, showOrder, waitOf } from '../../state/order.js';
import { move, play, remove, shuffle, titleOf } from '../../state/queue.js';
import { removeGroup } from '../../state/queueing.js';
import { headings, songCount } from '../../state/sections.js';
import { sound } from '../../state/sound.js';
import { visit } from '../../state/visit.js';
import { cover } from '../../ui/cover.js';
import { button, dotted, h, iconButton, lines } from '../../ui/dom.js';
import { grip, swipe } from '../../ui/drag.js';
import { counted, minutes } from '../../ui/format.js';
import { ask, field } from '../../ui/forms.js';
import { attempt, menu } from '../../ui/overlays.js';
import { albumLink, artistLinks, openMenu } from '../library/rows.js';

/** @import {Waiting} from '../../state/order.js' */
/** @import {Heading} from '../../state/sections.js' */
/** @typedef {import('../../ui/list.js').VirtualList<Heading | Waiting>} List */

/** @param {Heading} heading */
export function headingRow({ section, title, count }) {
  const isShuffled = section === 'list' && !!visit.state?.list?.shuffle;
  const hasTurns = section === 'request' && visit.state?.settings['fair-turns'] === 'on';
  const details = dotted([counted(count, 'song'), isShuffled && 'shuffled', hasTurns && 'people take turns']);
  return h(
    'li',
    'row part',
    h('div', 'lines', h('h3', { title }, title), h('span', 'quiet', details)),
    section === 'list' &&
      visit.may('move') &&
      iconButton('shuffle', 'Shuffle', () => attempt(shuffle), { id: 'shuffle-list', ariaPressed: `${isShuffled}` }),
  );
}

/** @param {List} list @param {Waiting} item @param {number} index @param {boolean} isWhole Of the order. */
export function waitingRow(list, item, index, isWhole) {
  const [{ song, section, own }, title] = [item, titleOf(item)];
  const mayRemove = item.announcement ? visit.isDj : visit.may('remove') || (own && visit.may('edit_own'));
  const mayMove = visit.may('move') && !item.announcement;
  const follower = () => songAt(list, index + 1);
  const drop = () => attempt(async () => remove(item, await follower()));
  const playNow = () => [sound.listenIfAlone(), attempt(() => play(item))];
  const moveBefore = async (/** @type {number} */ before) =>
    move(item, await target(list, item, before), await follower());
  const more = (/** @type {MouseEvent} */ event) => {
    const uploadedAlbum = isWhole && section === 'request' && song.id.startsWith('track-') && song.album;
    const group = item.group > 0 ? item.group_title || 'this request' : uploadedAlbum;
    /** @type {import('../../ui/overlays.js').MenuItem[]} */
    const queueing = [
      visit.isDj && ['play', 'Play now', playNow],
      mayMove && item.at > 0 && ['skip', 'Play next', () => moveBefore(0)],
      noteItem(item),
      mayRemove && ['close', 'Remove from the queue', drop],
      mayRemove && group && ['close', `Remove all of ${group}`, () => removeGroup(item.row, group)],
    ];
    event.preventDefault();
    if (song.id) openMenu(event, song, { queueing });
    else menu(event, title, queueing);
  };
  const isShared = visit.isJam && section === 'request';
  const names = lines(
    title,
    (isShared || section === 'pick' || item.announcement) && h('span', 'who', own ? 'you' : item.by),
    song.artist && h('span', 'credit', artistLinks(song)),
  );
  const remarks = dotted([isShared && item.after_ms !== null && h('span', 'wait', waitOf(item)), item.note]);
  if (remarks.length > 0) names.append(h('small', { className: 'quiet', title: item.note }, remarks));
  const row = h(
    'li',
    // Dragging a link would interrupt the swipe.
    { className: 'row', oncontextmenu: more, ondragstart: () => false },
    h('div', 'main', cover(song), names),
    h('span', 'album quiet', albumLink(song)),
    h('span', 'length quiet', minutes(song.length_ms ?? 0)),
    h('span', 'upvotes', isShared && isWhole && !item.announcement && upvoteButton(item)),
    mayRemove && !mayMove && iconButton('close', `Remove ${title}`, drop, { className: 'remove' }),
    (!!song.id || mayRemove) &&
      iconButton('more', `More about ${title}`, more, { id: `more-${item.row}`, className: 'more' }),
    // Any move makes a request of a pick, so it only has *Play next*.
    mayMove && !(isWhole && section === 'pick') && grip(list, { index, id: `move-${item.row}`, title }, moveBefore),
  );
  if (visit.isDj) row.ondblclick = (event) => /** @type {Element} */ (event.target).closest('button, a') || playNow();
  if (mayRemove) swipe(list, index, row, drop);
  return row;
}

/** @param {List} list @param {number} index */
async function songAt(list, index) {
  const item = await list.at(index);
  return item && 'row' in item ? item : undefined;
}

/** Where a song goes that is dropped before an index. It can leave its section only upwards. @param {List} list @param {Waiting} item @param {number} index */
async function target(list, item, index) {
  const [order, before] = [await showOrder(), await list.at(index)];
  const end = headings(order).find(({ at }) => at > item.at)?.at ?? songCount(order);
  if (index === 0) return order.rows[0] ?? item;
  if (!before || before.at >= end) return { row: '', at: end, section: item.section };
  return 'row' in before ? before : ((await songAt(list, index - 1)) ?? item);
}

/** @param {Waiting} item */
function upvoteButton(item) {
  const { row, own, upvotes, upvoted } = item;
  const disabled = own || !visit.may('vote');
  if (disabled && upvotes === 0) return null;
  return button(`${upvotes || ''}`, () => attempt(() => editOrder(upvoted ? 'withdraw_upvote' : 'upvote', row)), {
    id: `upvote-${row}`,
    className: 'upvote',
    glyph: 'upvote',
    disabled,
    ariaLabel: `Upvote ${titleOf(item)}, ${counted(upvotes, 'upvote')}`,
    ariaPressed: `${upvoted}`,
  });
}

/** A note belongs to an entry. @param {Waiting} item @returns {import('../../ui/overlays.js').MenuItem} */
function noteItem({ entry, own, note, section, song }) {
  const write = () =>
    ask(
      'Note for everybody',
      'Save',
      [field(song.title, 'text', { value: note, maxLength: 140, required: false })],
      ({ text }) => visit.room?.send({ kind: 'note', entry, text }),
    );
  if (!entry || section === 'pick') return null;
  if (own) return visit.isJam && ['edit', 'Write a note', write];
  return visit.isDj && note && ['edit', 'Delete the note', () => command({ kind: 'note', entry, text: '' })];
}
