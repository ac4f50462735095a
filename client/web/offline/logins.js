// What a login and its end do to downloads. Only a logout of this very device and the deletion of the account remove
// them. Any other end locks them, with their unreported plays and positions, until the same person logs in.

import { keep } from '../kept.js';
import { local } from '../local/deck.js';
import { nodes } from '../state/app.js';
import { exclusively, pause } from './downloads.js';
import { lock, NOBODY, openOwner, owners, removeOwner, unlock } from './owners.js';
import { removeShell } from './shell-copy.js';
import { load } from './store.js';

/** The token of a login that a node has called ended. The page keeps showing its person. @type {string | null} */
let endedToken = null;

/** @param {string} token */
export function noteLoginEnd(token) {
  endedToken = token;
}

/** Opens the downloads of the person who is logged in, and locks any others. */
export async function followLogin() {
  const previous = openOwner();
  if (previous && previous !== entitledOwner()) {
    pause();
    // This stores the last play and position for their owner.
    await local.stop();
    lock();
  }

  const owner = entitledOwner();
  if (owner) unlock(owner);
  keep('downloads-name', (owner && nodes.person?.name) || '');
  // The Downloads view reports a store that does not open.
  if (owner !== previous) await load().catch(() => {});
}

function entitledOwner() {
  const all = owners();
  const person = nodes.token === endedToken ? undefined : nodes.person?.id;
  return [person, NOBODY].find((id) => id && all[id]) ?? '';
}

/** Asks why the logins of the locked downloads have ended, and removes those that should go. */
export async function removeUnwanted() {
  for (const [person, { device }] of Object.entries(owners())) {
    if (person === openOwner() || person === NOBODY) continue;
    // Without an answer they stay locked, and the next check-in asks again.
    const end = await nodes.post('/web/api/Offline/LoginEnd', { person, device }).catch(() => null);
    const isSameLogin = owners()[person]?.device === device;
    if (isSameLogin && (end?.device_logged_out || end?.account_deleted)) await removeDownloads(person);
  }
}

/** @param {string} owner */
export async function removeDownloads(owner) {
  await exclusively(() => removeOwner(owner));
  if (Object.keys(owners()).length > 0) return;

  await removeShell();
  keep('downloads-name', '');
}
