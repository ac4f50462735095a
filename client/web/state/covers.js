// Loads covers. They need the token, so they are fetched and shown as blobs. They yield to the sound, with which they
// share the browser's six connections.

import { events, hooks, isGuest, nodes, player } from './app.js';
import { resolve } from './catalog.js';
import { visit } from './visit.js';

/** The sizes of a node's thumbnails, from cluster/features/src/library/sources/covers.rs. */
const SIDES = [64, 96, 128, 192, 256, 384, 512, 768, 1024];
const PARALLEL = 2;
const CACHED_MAX = 600;
const TIMEOUT_MS = 15_000;

/** Blob URLs, least recently used first. An empty URL means that there is no such cover. @type {Map<string, string>} */
const cache = new Map();
/** @type {{key: string, isWanted: () => boolean, done: (url: string) => void}[]} */
const waiting = [];
/** @type {Set<string>} */
const loading = new Set();

/**
 * @param {string | undefined} cover
 * @param {number} size
 */
const keyOf = (cover, size) => `${encodeURIComponent(cover ?? '')}?size=${size}`;

/** @param {string | undefined} cover */
const largestCachedSide = (cover) => SIDES.findLast((side) => cache.has(keyOf(cover, side))) ?? 0;

/**
 * The URL of the largest cached picture, or an empty string.
 * @param {import('../types.js').Row} row
 */
export const cachedCover = ({ cover }) => cache.get(keyOf(cover, largestCachedSide(cover))) ?? '';

/**
 * Resolves with a URL, or with an empty string.
 * @param {import('../types.js').Row} row
 * @param {number} size In pixels. A larger picture is used if one is cached.
 * @param {() => boolean} isWanted Rows that have scrolled away cost no request.
 * @returns {Promise<string>}
 */
export async function coverUrl(row, size, isWanted = () => true) {
  const cover = row.cover || (await resolve(row)).cover;
  if (!cover) return '';

  const wanted = SIDES.find((side) => side >= size) ?? Math.max(...SIDES);
  const key = keyOf(cover, Math.max(wanted, largestCachedSide(cover)));
  return new Promise((done) => {
    waiting.push({ key, isWanted, done });
    advance();
  });
}

/** Answers the waiting jobs from the cache, and starts as many fetches as are allowed. */
function advance() {
  const isTuningIn = player.state === 'joining' && !!visit.room;
  for (const job of waiting.splice(0)) {
    const url = cache.get(job.key);
    if (url !== undefined) remember(job.key, url);

    if (url !== undefined || !job.isWanted()) job.done(url ?? '');
    else if (isTuningIn || loading.size >= PARALLEL || loading.has(job.key)) waiting.push(job);
    else load(job.key).then(job.done);
  }
}
events.addEventListener('tick', advance);

/**
 * A slow cover does not show that a node has failed, so this causes no failover.
 * @param {string} key
 */
async function load(key) {
  loading.add(key);
  try {
    const url = `${nodes.origin}/web/covers/${key}${isGuest() ? `&room=${visit.code}` : ''}`;
    const answer =
      (await hooks.cover?.(key)) ??
      (await fetch(url, { headers: nodes.headers(), signal: AbortSignal.timeout(TIMEOUT_MS) }));
    if (answer.ok) remember(key, URL.createObjectURL(await answer.blob()));
    else if (answer.status === 404) remember(key, '');
  } catch {
    // The placeholder stays, and the next view asks again.
  }

  loading.delete(key);
  queueMicrotask(advance);
  return cache.get(key) ?? '';
}

/**
 * @param {string} key
 * @param {string} url
 */
function remember(key, url) {
  cache.delete(key);
  cache.set(key, url);
  if (cache.size <= CACHED_MAX) return;

  const [[oldest, oldUrl]] = cache;
  cache.delete(oldest);
  URL.revokeObjectURL(oldUrl);
}
