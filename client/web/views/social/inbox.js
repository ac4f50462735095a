// The inbox: invitations, other people's edits of playlists, and new songs of followed artists.

import { go } from '../../state/address.js';
import { events, hasAccount, isGuest, rpc, watch } from '../../state/app.js';
import { cover } from '../../ui/cover.js';
import { artistOf } from '../../ui/default-names.js';
import { avatar, button, h, heading, iconButton, lines, link, live } from '../../ui/dom.js';
import { dateTime } from '../../ui/format.js';
import { icon } from '../../ui/icons.js';
import { plural, t } from '../../ui/language.js';
import { attempt, toast } from '../../ui/overlays.js';
import { empty } from '../../ui/states.js';
import { pathOf } from '../library/rows.js';
import { needsAccount, personLink } from './person.js';
import { inbox, loadInbox } from './unread.js';
import { sentence } from './wording.js';

/** @import {InboxItem, Link, Row} from '../../wire.js' */

/** An item with more rows than this shows the rest only on request. */
const FOLDED_ROWS = 4;

/** @param {import('../../types.js').Context} context */
export async function inboxView({ signal }) {
  if (!hasAccount()) return needsAccount();
  await loadInbox();

  /**
   * The ids of the items that were unread while this view was open. They keep their "New" badge.
   * @type {Set<string>}
   */
  const newIds = new Set();
  let markedVersion = '';
  watch(signal, () => {
    const { page } = inbox;
    if (!page?.unread || page.version === markedVersion || signal.aborted || document.hidden) return;
    markedVersion = page.version;
    for (const { id, unread } of page.items) {
      if (unread) newIds.add(id);
    }
    attempt(() => rpc('Social/MarkRead', page.position).then(() => loadInbox()));
  });

  const items = () => (inbox.page?.items ?? []).map((item) => ({ ...item, unread: newIds.has(item.id) }));
  const about = t('New songs of artists that you follow, invitations, and edits of shared playlists show up here.');
  const key = () => [items(), isGuest()];
  const build = () => {
    const rows = items().map(inboxRow);
    return rows.length > 0 ? h('ul', { id: 'inbox' }, rows) : empty('bell', t('Nothing new'), about);
  };
  return h(
    'div',
    'view narrow',
    heading(t('Inbox'), link('/people', 'button', icon('people'), t('Find people'))),
    live(signal, key, build),
  );
}

/** @param {InboxItem} item */
function inboxRow(item) {
  const isMusic = item.kind === 'arrivals';
  const senderLink = (/** @type {Link} */ sender) =>
    isMusic ? link(pathOf({ type: 'artist', id: sender.id }), 'strong', h('bdi', '', sender.name)) : personLink(sender);
  const words = sentence(item).map((part) => (typeof part === 'string' ? part : senderLink(part)));

  const dismiss = async () => {
    await answer(item, 'dismiss');
    document.getElementById('view')?.focus({ preventScroll: true });
    toast(t('Dismissed'), () => answer(item, 'restore'));
  };

  return h(
    'li',
    '',
    isMusic ? h('span', 'avatar', icon('album')) : avatar(item.from[0].name),
    h(
      'div',
      '',
      h('p', '', words),
      h('p', 'quiet small', item.unread && h('span', 'badge', t('New')), dateTime(item.at_unix)),
    ),
    iconButton('close', t('Dismiss {{title}}', { title: item.rows[0]?.title ?? '' }), () => attempt(dismiss), {
      id: `dismiss-${item.id}`,
    }),
    h('div', 'subject', item.kind === 'invitation' ? invitation(item) : subjects(item)),
  );
}

/** @param {Row} row */
const summary = (row) => [
  cover(row),
  lines(
    row.title,
    row.type === 'room' ? t('Party') : artistOf(row),
    row.songs > 0 && plural(row.songs, '{{count}} song', '{{count}} songs'),
  ),
];

/**
 * The albums or playlists that an item is about.
 * @param {InboxItem} item
 */
function subjects({ rows, rows_total: total }) {
  const tiles = rows.map((row) => link(pathOf(row), 'tile', summary(row)));
  const rest = total > rows.length && link('/library/albums?order=added', 'button', t('All recently added albums'));
  const more = h('summary', 'quiet small', plural(total - FOLDED_ROWS, '{{count}} more', '{{count}} more'));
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

  // The button is disabled during the request, and enabled again only if that fails.
  const onclick = async () => {
    acceptButton.disabled = true;
    const isAccepted = await attempt(accept);
    acceptButton.disabled = isAccepted;
  };
  const acceptButton = button(t('Accept'), onclick, {
    id: `accept-${item.id}`,
    className: 'primary',
    ariaLabel: t('Accept {{title}}', { title: row.title }),
  });
  return h('div', 'tile', summary(row), acceptButton);
}

/**
 * @param {InboxItem} item
 * @param {'accept' | 'dismiss' | 'restore'} action
 */
async function answer({ id, serial }, action) {
  try {
    await rpc('Social/Answer', { id, serial, action });
  } catch (failure) {
    const hasEnded = /** @type {import('../../api.js').Failure} */ (failure).code === 'invite_void';
    throw hasEnded ? new Error(t('This invitation has ended; ask for a new one.')) : failure;
  } finally {
    // If this fails, the next poll catches up.
    await loadInbox().catch(() => {});
  }
}
