// Whose downloads this browser keeps. Each owner has storage of their own, and a page opens that of one at most. The
// downloads of all others are locked.

import { keep, recall } from '../kept.js';
import { BASE } from '../net/base.js';

/** @typedef {{suffix: string, device: string}} Owner `suffix` ends the names of their storage. `device` is their last login. */

/** The owner of downloads that were made without a login. */
export const NOBODY = 'nobody';
const OWNERS = 'download-owners';
/** Names the owner whose downloads a page opens if it starts without a node. */
const UNLOCKED = 'downloads';

/**
 * By the person's id.
 * @returns {Record<string, Owner>}
 */
export function owners() {
  const all = JSON.parse(recall(OWNERS) || '{}');
  // Earlier releases kept only this id.
  const unlocked = recall(UNLOCKED);
  if (unlocked) all[unlocked] ??= { suffix: '', device: '' };
  return all;
}

/** @param {ReturnType<typeof owners>} all */
const save = (all) => keep(OWNERS, Object.keys(all).length > 0 ? JSON.stringify(all) : '');

let opened = recall(UNLOCKED) ?? '';
/** It outlasts a lock, so that a write that is under way reaches the right storage. */
let openedSuffix = owners()[opened]?.suffix ?? '';

/** The owner whose downloads this page has open. Empty if it has none. */
export const openOwner = () => opened;

/** The names of an owner's storage: by default, of the one that is open. */
export const storageOf = (suffix = openedSuffix) => ({
  database: `jam${BASE}${suffix}`,
  covers: `jam${BASE} covers${suffix}`,
  positions: `download-positions${suffix}`,
});

/** @param {string} id */
export function unlock(id) {
  const all = owners();
  save(all);
  keep(UNLOCKED, id);
  opened = id;
  openedSuffix = all[id].suffix;
}

/**
 * Records the login that the open downloads belong to. A node must just have confirmed it, because another tab may have
 * a newer one.
 * @param {string} token Its access token.
 */
export function noteLogin(token) {
  const all = owners();
  const [, payload] = token.split('.');
  if (!payload || !all[opened]) return;

  all[opened].device = JSON.parse(atob(payload.replaceAll('-', '+').replaceAll('_', '/'))).dev;
  save(all);
}

export function lock() {
  save(owners());
  // Another tab may have opened somebody else's meanwhile.
  if (recall(UNLOCKED) === opened) keep(UNLOCKED, '');
  opened = '';
}

/**
 * Gives a person storage for downloads: that of those without a login, or else an empty one.
 * @param {string} id
 */
export async function addOwner(id) {
  const all = owners();
  if (all[id]) return;

  const isFirstFree = Object.values(all).every(({ suffix }) => suffix);
  const owner = all[NOBODY] ?? { suffix: isFirstFree ? '' : ` ${id}`, device: '' };
  // A tab that had not learned of the previous owner's logout may have written to it.
  if (!all[NOBODY]) await erase(owner);
  forget(NOBODY);
  save({ ...owners(), [id]: owner });
}

/**
 * Deletes an owner's downloads, with their unreported plays and positions.
 * @param {string} id
 */
export async function removeOwner(id) {
  const owner = owners()[id];
  if (id === opened) lock();
  if (owner) await erase(owner);
  forget(id);
}

/** @param {string} id */
function forget(id) {
  const all = owners();
  delete all[id];
  if (recall(UNLOCKED) === id) keep(UNLOCKED, '');
  save(all);
}

/** @param {Owner} owner */
async function erase({ suffix }) {
  const { database, covers, positions } = storageOf(suffix);
  await new Promise((resolve, reject) => {
    const deleting = indexedDB.deleteDatabase(database);
    deleting.onsuccess = resolve;
    deleting.onerror = () => reject(deleting.error);
  });
  await caches.delete(covers);
  keep(positions, '');
}
