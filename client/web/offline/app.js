// The entry points of downloads: starting without a node, the download dialog, and the end of a login.

import { keep, recall } from '../kept.js';
import { local } from '../local/deck.js';
import { BASE } from '../net/base.js';
import { playsOpus } from '../sound/media-formats.js';
import { currentPath, go } from '../state/address.js';
import { events, nodes, offline, rpc } from '../state/app.js';
import { h } from '../ui/dom.js';
import { ask, select } from '../ui/forms.js';
import { t, tIn } from '../ui/language.js';
import { retryForever, stayOfflineUntil, watchConnection } from './connection.js';
import { add, exclusively, progress, update } from './downloads.js';
import { sendPlays } from './plays.js';
import { exchangePositions, forgetPositions } from './positions.js';
import { removeShell, saveShell } from './shell-copy.js';
import { load, stored, transact } from './store.js';
import { downloadsView } from './view.js';

export { downloadsView };

const START_TIMEOUT_MS = 2_000;
const CHECK_IN_MS = 60_000;
/** The owner of downloads that were made without a login. */
const NOBODY = 'nobody';
const QUALITIES = {
  0: tIn('quality', 'Original'),
  24: t('Low (24 kbit/s)'),
  96: t('Normal (96 kbit/s)'),
  160: t('High (160 kbit/s)'),
  320: t('Very high (320 kbit/s)'),
};

let timer = 0;

/** @param {number} ms */
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Without a node, the app starts as the owner of the downloads, with them as its library.
 * @param {() => Promise<void>} startApp
 */
export async function startWithDownloads(startApp) {
  const view = currentPath() === '/downloads' && new URLSearchParams(location.search).get('view');
  if (view) history.replaceState(null, '', `${location.origin}${BASE}/${view}`);

  const connected = retryForever(() => nodes.renew());
  // The Downloads view reports a store that does not open.
  await load().catch(() => {});
  watchConnection();

  const timeout = sleep(navigator.onLine ? START_TIMEOUT_MS : 0);
  const isConnected = await Promise.race([connected, timeout]);
  if (isConnected) await startApp();
  else await startOffline(startApp, connected);
  await startCheckIns();

  if (!recall('downloads')) return;
  const { connection } = /** @type {{connection?: {type?: string, saveData?: boolean}}} */ (navigator);
  if (connection?.type !== 'cellular' && !connection?.saveData) update();
  // If this fails, the earlier copy stays, and the next start tries again.
  saveShell().catch(() => {});
}

/**
 * @param {() => Promise<void>} startApp
 * @param {Promise<unknown>} connected
 */
async function startOffline(startApp, connected) {
  const id = recall('downloads');
  if (id === NOBODY) nodes.needsLogin = false;
  else nodes.person = { id, name: recall('downloads-name') || t('You') };

  const renewed = connected.then(() => {
    if (!nodes.token) nodes.person = null;
  });
  const backOnline = stayOfflineUntil(renewed, true);

  await startApp();
  await backOnline;
}

function startCheckIns() {
  clearInterval(timer);
  timer = setInterval(checkIn, CHECK_IN_MS);
  for (const type of ['connection', 'download-played']) events.addEventListener(type, checkIn);
  return checkIn();
}

/** Reports plays and positions and resumes an update, or removes the downloads if their login has ended. */
async function checkIn() {
  const owner = recall('downloads');
  // A guest's lapsed login becomes valid again if the server's date was wrong.
  if (!owner || nodes.isLapsed || offline.isOn) return;
  if (owner !== NOBODY && owner !== nodes.person?.id) return forgetDownloads();

  keep('downloads-name', nodes.person?.name ?? '');
  try {
    await rpc('Offline/Lease');
    await sendPlays();
    await exchangePositions(stored.lists);
    if (progress.isInterrupted) update();
  } catch (failure) {
    // After any other failure, the next check-in tries again.
    if (/** @type {{code?: string}} */ (failure).code === 'logged_out') await forgetDownloads();
  }
}

/** @param {{id: string, title: string}} row */
export function askToDownload({ id, title }) {
  const qualities = playsOpus() ? QUALITIES : { 0: QUALITIES[0] };
  const quality = select(qualities, recall('download-quality') ?? '160', { name: 'kbps', id: 'download-quality' });

  ask(
    t('Download {{title}}', { title }),
    t('Download'),
    [h('label', 'field', t('Quality'), quality)],
    async ({ kbps }) => {
      await checkIn();
      await saveShell();
      keep('download-quality', kbps);
      keep('downloads', nodes.person?.id ?? NOBODY);
      // Without this, a browser that is short of space may delete them.
      navigator.storage?.persist();
      await add(id, Number(kbps));

      watchConnection();
      startCheckIns();
      go('/downloads');
    },
  );
}

/**
 * Reports the last plays, ends the login, and removes the downloads.
 * @param {() => unknown} end
 */
export async function endWithDownloads(end) {
  await local.stop();
  await checkIn();
  await end();
  await forgetDownloads();
}

async function forgetDownloads() {
  await local.stop();
  await exclusively(() =>
    transact((tables) => {
      for (const table of Object.values(tables)) table.clear();
    }),
  );
  forgetPositions();
  await removeShell();
  keep('downloads', '');
  keep('downloads-name', '');
}
