// Keeps the inbox current, and shows its unread count in the header.
//
// It polls, because a long poll would hold one of the six connections that all tabs share on plain HTTP.

import { changed, changes, hasAccount, nodes, offline, rpc } from '../../state/app.js';
import { h, link, live } from '../../ui/dom.js';
import { icon } from '../../ui/icons.js';
import { plural, t } from '../../ui/language.js';

const POLL_MS = 10_000;
const BADGE_COUNT_MAX = 99;

/** `page` is null until it has loaded. @type {{page: import('../../wire.js').InboxPage | null}} */
export const inbox = { page: null };
// Requests are numbered, so that a late response does not replace a newer one.
let latestRequest = 0;
let shownRequest = 0;

/** @param {string} [version] Lets the node answer that nothing has changed. */
export async function loadInbox(version = '') {
  const thisRequest = ++latestRequest;
  const page = await rpc('Social/Inbox', { version });
  if (thisRequest < shownRequest || page.version === version) return;

  inbox.page = page;
  shownRequest = thisRequest;
  changed();
}

let isPolling = false;

async function poll() {
  if (isPolling || document.hidden || offline.isOn || !hasAccount()) return;
  isPolling = true;
  // The inbox's own view reports errors.
  await loadInbox(inbox.page?.version).catch(() => {});
  isPolling = false;
}

function bell() {
  const count = inbox.page?.unread ?? 0;
  const text = count > BADGE_COUNT_MAX ? `${BADGE_COUNT_MAX}+` : `${count}`;
  const badge = count > 0 && h('span', { id: 'unread', className: 'badge' }, text);
  return Object.assign(link('/inbox', 'button round', icon('bell'), badge), {
    id: 'open-inbox',
    ariaLabel: count > 0 ? plural(count, 'Inbox, {{count}} unread', 'Inbox, {{count}} unread') : t('Inbox'),
  });
}

const isOtherPerson = changes();
let isStarted = false;

/** Starts the polling and shows the bell. It may be called again, for example after another login. */
export function startInbox() {
  if (isOtherPerson(nodes.person?.id)) inbox.page = null;
  poll();
  if (isStarted) return;

  isStarted = true;
  setInterval(poll, POLL_MS);
  document.addEventListener('visibilitychange', poll);
  addEventListener('focus', poll);

  const key = () => [hasAccount(), inbox.page?.unread];
  document.getElementById('inbox-slot')?.append(live(undefined, key, () => hasAccount() && bell()));
}
