// The inbox: invitations, others' edits of playlists, and new songs of followed artists.

import { go } from '../../state/address.js';
import { events, hasAccount, rpc, watch } from '../../state/app.js';
import { cover } from '../../ui/cover.js';
import { avatar, button, h, heading, iconButton, lines, link, live } from '../../ui/dom.js';
import { counted, dateTime } from '../../ui/format.js';
import { icon } from '../../ui/icons.js';
import { attempt, toast } from '../../ui/overlays.js';
import { empty } from '../../ui/states.js';
import { pathOf } from '../library/rows.js';
import { needsAccount, personLink } from './person.js';
import { inbox, loadInbox } from './unread.js';
import { sentence } from './wording.js';

/** @import {InboxItem, Link, Row} from '../../wire.js' */

const FOLDED_ROWS = 4;

/** @param {import('../../types.js').Context} context */
export async function inboxView({ signal }) {
  if (!hasAccount()) return needsAccount();
  await loadInbox();
  /** What was unread during this visit keeps its mark. @type {Set<string>} */
  const fresh = new Set();
  let marked = '';
  watch(signal, () => {
    const { page } = inbox;
    if (!page?.unread || page.version === marked || signal.aborted || document.hidden) return;
    marked = page.version;
    for (const { id, unread } of page.items) if (unread) fresh.add(id);
    attempt(() => rpc('Social/MarkRead', page.position).then(() => loadInbox()));
  });
  const items = () => (inbox.page?.items ?? []).map((item) => ({ ...item, unread: fresh.has(item.id) }));
  const about = 'New songs of artists that you follow, invitations, and edits of shared playlists show up here.';
  return h(
    'div',
    'view narrow',
    heading('Inbox', link('/people', 'button', icon('people'), 'Find people')),
    live(signal, items, () =>
      items().length > 0 ? h('ul', { id: 'inbox' }, items().map(entry)) : empty('bell', 'Nothing new', about),
    ),
  );
}

/** @param {InboxItem} item */
function entry(item) {
  const isMusic = item.kind === 'arrivals';
  const named = (/** @type {Link} */ it) =>
    isMusic ? link(pathOf({ type: 'artist', id: it.id }), 'strong', h('bdi', '', it.name)) : personLink(it);
  const words = sentence(item).map((part) => (typeof part === 'string' ? part : named(part)));
  const dismiss = async () => {
    await answer(item, 'dismiss');
    document.getElementById('view')?.focus({ preventScroll: true });
    toast('Dismissed', () => answer(item, 'restore'));
  };
  return h(
    'li',
    '',
    isMusic ? h('span', 'avatar', icon('album')) : avatar(item.from[0].name),
    h(
      'div',
      '',
      h('p', '', words),
      h('p', 'quiet small', item.unread && h('span', 'badge', 'New'), dateTime(item.at_unix)),
    ),
    iconButton('close', `Dismiss ${item.rows[0]?.title ?? ''}`, () => attempt(dismiss), { id: `dismiss-${item.id}` }),
    h('div', 'subject', item.kind === 'invitation' ? invitation(item) : subjects(item)),
  );
}

/** @param {Row} row */
const summary = (row) => [
  cover(row),
  lines(row.title, row.type === 'room' ? 'Jam' : row.artist, row.songs > 0 && counted(row.songs, 'song')),
];

/** @param {InboxItem} item */
function subjects({ rows, rows_total: total }) {
  const tiles = rows.map((row) => link(pathOf(row), 'tile', summary(row)));
  const rest = total > rows.length && link('/library/albums?order=added', 'button', 'All recently added albums');
  const more = h('summary', 'quiet small', `${(total - FOLDED_ROWS).toLocaleString('en')} more`);
  return [
    h('div', 'tiles', tiles.slice(0, FOLDED_ROWS)),
    total > FOLDED_ROWS && h('details', '', more, h('div', 'tiles', tiles.slice(FOLDED_ROWS), rest)),
  ];
}

/** @param {InboxItem} item */
function invitation(item) {
  const [row] = item.rows;
  const accept = async () => {
    await answer(item, 'accept');
    events.dispatchEvent(new Event('playlists'));
    go(row.type === 'room' ? `/j/${row.id}` : pathOf(row));
  };
  const yes = button(
    'Accept',
    async () => {
      yes.disabled = true;
      yes.disabled = await attempt(accept);
    },
    { id: `accept-${item.id}`, className: 'primary', ariaLabel: `Accept ${row.title}` },
  );
  return h('div', 'tile', summary(row), yes);
}

/** @param {InboxItem} item @param {'accept' | 'dismiss' | 'restore'} action */
async function answer({ id, serial }, action) {
  try {
    await rpc('Social/Answer', { id, serial, action });
  } catch (failure) {
    const hasEnded = /** @type {import('../../api.js').Failure} */ (failure).code === 'invite_void';
    throw hasEnded ? new Error('this invitation has ended; ask for a new one') : failure;
  } finally {
    // If this fails, the next poll catches up.
    await loadInbox().catch(() => {});
  }
}
