// Stores downloads in IndexedDB. A song is stored in parts, so that an interrupted transfer keeps what has arrived.

import { changed } from '../state/app.js';
import { locale } from '../ui/language.js';
import { openOwner, storageOf } from './owners.js';

/**
 * The file `previous` plays until `file` is complete.
 * @typedef {import('../types.js').Row & {state: string, file: string, previous?: string}} Song
 */

/**
 * @typedef {object} FileInfo
 * @property {string} name
 * @property {string} etag
 * @property {string} type
 * @property {number} bytes The size of the whole file.
 * @property {number} stored How many bytes are stored so far.
 * @property {boolean} isConverted
 * @property {boolean} isComplete
 */

/**
 * @typedef {{id: string, title: string, kbps: number, songs: Song[], playlist?: import('../types.js').Playlist}} List
 */
/** @typedef {Record<'lists' | 'files' | 'parts' | 'plays', IDBObjectStore>} Tables */

/** Each table's key path. */
const TABLES = { lists: 'id', files: 'name', parts: null, plays: null };

/** The stored lists and files, as of the last `load` and this page's own changes. */
export const stored = {
  /** @type {List[]} */
  lists: [],
  /** @type {Map<string, FileInfo>} */
  files: new Map(),
};

/** By id. Lists may hold a song in several qualities. @type {Map<string, Song[]>} */
const songs = new Map();

/**
 * @template T
 * @param {IDBRequest<T>} request
 * @returns {Promise<T>}
 */
export const result = (request) =>
  new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });

/**
 * Resolves when the transaction is committed.
 * @template T
 * @param {(tables: Tables) => T} work
 */
export async function transact(work) {
  // Safari closes the connections of a page in the background, so none is kept.
  const opening = indexedDB.open(storageOf().database, 1);
  opening.onupgradeneeded = () => {
    for (const [name, keyPath] of Object.entries(TABLES)) opening.result.createObjectStore(name, { keyPath });
  };

  const database = await result(opening);
  const names = Object.keys(TABLES);
  const transaction = database.transaction(names, 'readwrite', { durability: 'strict' });
  const committed = new Promise((resolve, reject) => {
    transaction.oncomplete = resolve;
    transaction.onabort = () => reject(transaction.error);
  }).finally(() => database.close());

  const tables = /** @type {Tables} */ (Object.fromEntries(names.map((name) => [name, transaction.objectStore(name)])));
  const [outcome] = await Promise.all([work(tables), committed]);
  return outcome;
}

/** Reads the downloads that are open. While all are locked, there are none. */
export async function load() {
  const owner = openOwner();
  /** @type {[List[], FileInfo[]]} */
  const [lists, files] = owner
    ? await transact((tables) => Promise.all([result(tables.lists.getAll()), result(tables.files.getAll())]))
    : [[], []];
  // The change of the owner has started a load of its own.
  if (owner !== openOwner()) return;

  stored.lists = lists.sort((a, b) => a.title.localeCompare(b.title, locale));
  songs.clear();
  for (const song of lists.flatMap((list) => list.songs)) {
    // Earlier releases stored no type.
    song.type = 'song';
    songs.set(song.id, [...(songs.get(song.id) ?? []), song]);
  }

  stored.files = new Map(files.map((info) => [info.name, info]));
  changed();
}

/**
 * The file to play, if one is complete.
 * @param {Song} song
 */
export const playable = (song) =>
  [song.file, song.previous ?? ''].map((name) => stored.files.get(name)).find((info) => info?.isComplete);

/**
 * The file of a song, if one is complete.
 * @param {string} id
 */
export const downloadOf = (id) => songs.get(id)?.map(playable).find(Boolean);

/** The lists, with only those songs that play without a node. */
export const offlineLists = () => stored.lists.map((list) => ({ ...list, songs: list.songs.filter(playable) }));

export const usedBytes = () => [...stored.files.values()].reduce((sum, info) => sum + info.stored, 0);

/** @param {string} name */
const partsOf = (name) => IDBKeyRange.bound([name, 0], [name, Infinity]);

/**
 * Saves a file's info with its next part. Its first part replaces all earlier ones.
 * @param {FileInfo} before
 * @param {Blob} [part]
 */
export async function append(before, part) {
  const info = { ...before, stored: before.stored + (part?.size ?? 0) };
  await transact(({ files, parts }) => {
    if (before.stored === 0) parts.delete(partsOf(info.name));
    if (part?.size) parts.put(part, [info.name, before.stored]);
    files.put(info);
  });

  stored.files.set(info.name, info);
  changed();
  return info;
}

/**
 * The caller revokes the URL.
 * @param {FileInfo} info
 */
export async function urlOf({ name, type }) {
  const blobs = await transact(({ parts }) => result(parts.getAll(partsOf(name))));
  return URL.createObjectURL(new Blob(blobs, { type }));
}

/** @param {string[]} names */
export function removeFiles(names) {
  changed();
  return transact(({ files, parts }) => {
    for (const name of names) {
      files.delete(name);
      parts.delete(partsOf(name));
      stored.files.delete(name);
    }
  });
}

/** Deletes the files that no list needs. */
export async function prune() {
  await load();
  const listed = stored.lists.flatMap((list) => list.songs);
  const needed = new Set(listed.flatMap((song) => [song.file, playable(song)?.name]));
  const unneeded = [...stored.files.keys()].filter((name) => !needed.has(name));
  if (unneeded.length > 0) await removeFiles(unneeded);
}
