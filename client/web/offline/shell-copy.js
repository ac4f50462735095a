// A copy of the app's own files, with which worker.js starts it while no node answers.

import { BASE } from '../net/base.js';

const CACHE = `jam${BASE}`;
const INDEX = `${BASE}/web/app/files.json`;

/** Whether this page can keep downloads. */
export const isSupported = () => 'serviceWorker' in navigator && 'locks' in navigator;

/** Fetches all files if the node has another version. A failure leaves the earlier copy whole. */
export async function saveShell() {
  await navigator.serviceWorker.register(`${BASE}/web/app/offline/worker.js`, { scope: `${BASE}/` });
  const cache = await caches.open(CACHE);
  /** @type {{version: string, names: string[]}} */
  const { version, names } = await (await fetch(INDEX)).json();
  const isCurrent = (await (await cache.match(INDEX, { ignoreVary: true }))?.json())?.version === version;
  const files = isCurrent ? [] : [INDEX, ...names.map((name) => `${BASE}/web/app/${name}`)];
  // The document's policy names the nodes, which may have changed.
  await cache.addAll([`${BASE}/downloads`, ...files]);
  await navigator.serviceWorker.ready;
}

export async function removeShell() {
  await caches.delete(CACHE);
  await (await navigator.serviceWorker.getRegistration(`${BASE}/`))?.unregister();
}
