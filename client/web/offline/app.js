// What the rest of the app calls: the start without a node, the download dialog, and the end of a login.

import { keep, recall } from '../kept.js';
import { BASE } from '../net/base.js';
import { go } from '../state/address.js';
import { events, nodes, rpc } from '../state/app.js';
import { h } from '../ui/dom.js';
import { ask, select } from '../ui/forms.js';
import { toast, toasts } from '../ui/overlays.js';
import { add, exclusively, progress, update } from './downloads.js';
import { currentSong, placeBar, stop } from './player.js';
import { sendPlays } from './plays.js';
import { removeShell, saveShell } from './shell-copy.js';
import { transact } from './store.js';
import { playsOpus } from './transfer.js';
import { downloadsView, isSupported, UNSUPPORTED } from './view.js';

export { downloadsView };

const START_TIMEOUT_MS = 2_000;
const RECONNECT_MS = 3_000;
const CHECK_IN_MS = 60_000;
/** The owner of downloads that were made without a login. */
const NOBODY = 'nobody';
const QUALITIES = {
  0: 'Original',
  24: 'Low (24 kbit/s)',
  96: 'Normal (96 kbit/s)',
  160: 'High (160 kbit/s)',
  320: 'Very high (320 kbit/s)',
};

let timer = 0;

/** @param {number} ms */
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** Shows the downloads alone until a node answers, and then starts the app. @param {() => void} startApp */
export async function startWithDownloads(startApp) {
  const [connected, life] = [connect(), new AbortController()];
  if (!(await Promise.race([connected, sleep(navigator.onLine ? START_TIMEOUT_MS : 0)]))) {
    const notice = h('p', { id: 'offline', className: 'notice' }, 'No connection. Your downloads play without one.');
    notice.style.marginTop = 'max(12px, env(safe-area-inset-top))';
    const outlet = h('main', { id: 'view', className: 'scroller' }, notice, await downloadsView(life));
    document.body.replaceChildren(h('div', { id: 'app' }, h('div', { id: 'center' }, outlet), toasts));
    await connected;
    life.abort();
  }
  if (currentSong()) history.replaceState(null, '', `${BASE}/downloads`);
  startApp();
  placeBar();
  await startCheckIns();
  if (!recall('downloads')) return;
  const { connection } = /** @type {{connection?: {type?: string, saveData?: boolean}}} */ (navigator);
  if (connection?.type !== 'cellular' && !connection?.saveData) update();
  // The earlier copy stays, and the next start tries again.
  saveShell().catch(() => {});
}

async function connect() {
  for (;;) {
    const [{ status }] = await Promise.allSettled([nodes.renew()]);
    if (status === 'fulfilled') return true;
    await sleep(RECONNECT_MS);
  }
}

function startCheckIns() {
  clearInterval(timer);
  timer = setInterval(checkIn, CHECK_IN_MS);
  addEventListener('online', checkIn);
  events.addEventListener('download-played', checkIn);
  return checkIn();
}

/** Reports plays and resumes an update, or removes the downloads if their login has ended. */
async function checkIn() {
  const owner = recall('downloads');
  // A guest's login returns if it was the server's date that was wrong.
  if (!owner || nodes.isLapsed) return;
  if (owner !== NOBODY && owner !== nodes.person?.id) return forgetDownloads();
  try {
    await rpc('Offline/Lease');
    await sendPlays();
    if (progress.isInterrupted) update();
  } catch (failure) {
    // After any other failure, the next check-in tries again.
    if (/** @type {{code?: string}} */ (failure).code === 'logged_out') await forgetDownloads();
  }
}

/** @param {{id: string, title: string}} row */
export function askToDownload({ id, title }) {
  if (!isSupported()) return toast(UNSUPPORTED);
  const qualities = playsOpus() ? QUALITIES : { 0: QUALITIES[0] };
  const quality = select(qualities, recall('download-quality') ?? '160', { name: 'kbps', id: 'download-quality' });
  ask(`Download ${title}`, 'Download', [h('label', 'field', 'Quality', quality)], async ({ kbps }) => {
    await checkIn();
    await saveShell();
    keep('download-quality', kbps);
    keep('downloads', nodes.person?.id ?? NOBODY);
    // Without this, a browser that is short of space may delete them.
    navigator.storage?.persist();
    await add(id, Number(kbps));
    startCheckIns();
    go('/downloads');
  });
}

/** Reports the last plays, ends the login, and removes the downloads. @param {() => unknown} end */
export async function endWithDownloads(end) {
  await stop();
  await checkIn();
  await end();
  await forgetDownloads();
}

async function forgetDownloads() {
  await stop();
  await exclusively(() => transact((tables) => Object.values(tables).map((table) => table.clear())));
  await removeShell();
  keep('downloads', '');
}
