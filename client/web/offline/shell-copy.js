// A copy of the app's own files, with which worker.js starts it while no node answers.

import { BASE } from '../net/base.js';
import { FILES_URL, INDEX_PATH } from '../net/version.js';
import { t } from '../ui/language.js';

const CACHE = `jam${BASE}`;
const DOCUMENT_PATH = `${BASE}/downloads`;

/** Whether this page can keep downloads. */
export const isSupported = () => 'serviceWorker' in navigator && 'locks' in navigator;

/** Fetches what a new version or another language needs. A failure leaves the earlier copy whole. */
export async function saveShell() {
  await navigator.serviceWorker.register(`${BASE}/web/app/offline/worker.js`, { scope: `${BASE}/` });
  const cache = await caches.open(CACHE);

  // The document is saved each time, because its policy names the nodes, which may have changed.
  const [page, index] = await Promise.all([fetch(DOCUMENT_PATH), fetch(INDEX_PATH)]);
  /** @type {{version: string, names: string[]}} */
  const { version, names } = await index.clone().json();
  const isSameVersion = (await page.clone().text()).includes(`web/app/${version}/`);
  if (!isSameVersion) throw new Error(t('The server is being upgraded; try again.'));

  const paths = [...names, ...ownLanguage(version)].map((name) => `${BASE}/web/app/${name}`);
  const savedIndex = await cache.match(INDEX_PATH, { ignoreVary: true });
  const saved = await savedIndex?.json();
  const savedPaths = (await cache.keys()).map(({ url }) => new URL(url).pathname);
  await cache.addAll(saved?.version === version ? paths.filter((path) => !savedPaths.includes(path)) : paths);
  await cache.put(DOCUMENT_PATH, page);
  await cache.put(INDEX_PATH, index);

  await removeOthers(cache, [DOCUMENT_PATH, INDEX_PATH, ...paths]);
  await navigator.serviceWorker.ready;
}

/**
 * The index lists no language, because a visitor needs only one.
 * @param {string} version
 */
function ownLanguage(version) {
  /** @type {import('../ui/language.js').Language} */
  const { tag } = Reflect.get(globalThis, 'jamLanguage');
  return tag === 'en' ? [] : [`${version}/languages/${tag}.js`];
}

/**
 * This page's own files stay too, since it may be older than the node.
 * @param {Cache} cache
 * @param {string[]} paths
 */
async function removeOthers(cache, paths) {
  for (const { url } of await cache.keys()) {
    const isNeeded = paths.includes(new URL(url).pathname) || url.startsWith(FILES_URL);
    if (!isNeeded) await cache.delete(url, { ignoreVary: true });
  }
}

export async function removeShell() {
  await caches.delete(CACHE);
  const registration = await navigator.serviceWorker.getRegistration(`${BASE}/`);
  await registration?.unregister();
}
