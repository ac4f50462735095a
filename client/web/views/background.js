// What runs beside the views, and loads the rest of the app while the sound can spare the link.

import { PlayReporter } from '../net/plays.js';
import { isOutdated } from '../net/version.js';
import { events, nodes, player, userName } from '../state/app.js';
import { queuePath } from '../state/deck.js';
import { whenLinkIsSpare } from '../state/priority.js';
import { visit } from '../state/visit.js';
import { button, isFramed } from '../ui/dom.js';
import { toast } from '../ui/overlays.js';
import { lazy, loadersForRole } from './lazy.js';
import { notices } from './room/status.js';

/** Parts of the shell that are in no view. */
const PARTS = [
  async () => (await lazy.shortcuts()).startShortcuts(),
  async () => (await lazy.party()).startParty(),
  async () => (await lazy.extras()).startExtras(),
  async () => (await lazy.invite()).watchWall(),
];

export function startBackgroundWork() {
  const plays = new PlayReporter(nodes, player, () => (nodes.person ? '' : userName()));
  plays.onNotice = toast;
  events.addEventListener('room', () => plays.enter(visit.code || null));

  once(
    () => !!queuePath() && player.state !== 'joining',
    () => lazy.lockScreen().then(({ startLockScreen }) => startLockScreen(), noteFailure),
  );
  once(isFramed, async () => {
    await loadInTurn(PARTS);
    await loadViews();
  });
}

/** Modules come only from the page's own node, so they are loaded while it is still up. */
async function loadViews() {
  const kind = nodes.person?.kind;
  await loadInTurn(loadersForRole());
  // A guest may log in to an account.
  once(() => isFramed() && nodes.person?.kind !== kind, loadViews);
}

/** @param {(() => Promise<unknown>)[]} loaders */
async function loadInTurn(loaders) {
  for (const load of loaders) {
    if (reloadNotice.isConnected) return;
    await whenLinkIsSpare();
    await load().catch(noteFailure);
  }
}

/** The page does not reload by itself, because that would stop the music. */
const reloadNotice = button('Jam has been updated. Tap to reload', () => location.reload(), {
  id: 'outdated',
  className: 'notice',
});

/**
 * A view that has not loaded is tried again when it is opened.
 * @param {unknown} failure
 */
function noteFailure(failure) {
  if (isOutdated(failure)) notices.append(reloadNotice);
  else console.error(failure);
}

/**
 * @param {() => boolean} isDue
 * @param {() => unknown} run
 */
function once(isDue, run) {
  const check = () => {
    if (!isDue()) return;
    events.removeEventListener('tick', check);
    run();
  };
  events.addEventListener('tick', check);
}
