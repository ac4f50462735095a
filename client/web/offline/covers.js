// One cover for each album that has a downloaded song.

import { BASE } from '../net/base.js';
import { nodes } from '../state/app.js';
import { stored } from './store.js';

const CACHE = `jam${BASE} covers`;
const TIMEOUT_MS = 15_000;

/** @param {string} name As in a URL. */
const keyOf = (name) => `${location.origin}${BASE}/web/covers/${name}`;
const needed = () =>
  new Set(stored.lists.flatMap(({ songs }) => songs.flatMap(({ cover }) => (cover ? encodeURIComponent(cover) : []))));

/** @param {string} request A cover's name and query. */
export const savedCover = (request) => caches.match(keyOf(request.split('?')[0]), { cacheName: CACHE });

/** Without its cover a song still plays, and the next update tries again. @param {string} [cover] */
export async function saveCover(cover) {
  const name = encodeURIComponent(cover ?? '');
  if (!name || (await savedCover(name))) return;
  const request = { headers: nodes.headers(), signal: AbortSignal.timeout(TIMEOUT_MS) };
  const picture = await fetch(`${nodes.origin}/web/covers/${name}?size=600`, request)
    .then((answer) => (answer.ok ? answer.blob() : null))
    .catch(() => null);
  if (picture) await (await caches.open(CACHE)).put(keyOf(name), new Response(picture));
}

export async function pruneCovers() {
  const keys = new Set([...needed()].map(keyOf));
  if (keys.size === 0) return void (await caches.delete(CACHE));
  const cache = await caches.open(CACHE);
  for (const { url } of await cache.keys()) if (!keys.has(url)) await cache.delete(url);
}
