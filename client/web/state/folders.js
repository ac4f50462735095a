// Finds the songs among dropped files and folders, and puts them in album order.

import { findBeside } from './beside.js';
import { discNumber, isAudioExtension, isCompanion, isLitter, sortKey } from './file-names.js';

/** @import {Uploaded} from '../net/upload.js' */
/** @typedef {{file: File, path: string, folder: string, disc: number, cover?: File, lyrics?: File}} Found `folder` is the album's. `disc` is 0 outside a disc folder. */

/** By folder, then by name. A file chosen by itself is kept, so that the node says what is wrong with it. @param {(File | FileSystemEntry)[]} dropped */
export async function findSongs(dropped) {
  const keyOf = (/** @type {string} */ path) => path.split('/').map(sortKey).join('');
  const all = (await Promise.all(dropped.map(walk)))
    .flat()
    .map((song) => ({ song, key: `${keyOf(song.folder)}\0${keyOf(song.path)}` }))
    .sort((a, b) => Number(a.key > b.key) - Number(a.key < b.key))
    .map(({ song }) => song);
  const songs = all.filter(({ file: { name }, folder, disc }) =>
    folder || disc
      ? isAudioExtension(name.split('.').slice(1).pop() ?? '')
      : all.length === 1 || !(isLitter(name) || isCompanion(name)),
  );
  const beside = findBeside(all);
  return songs.map((song) => ({ ...song, ...beside.get(song.file) }));
}

/** @param {File} file @param {string} path @returns {Found[]} */
function found(file, path) {
  const folders = path.split('/').slice(0, -1);
  const disc = discNumber(folders.at(-1) ?? '');
  return [{ file, path, disc, folder: (disc ? folders.slice(0, -1) : folders).join('/') }];
}

/** Leaves out the litter below an entry. @param {File | FileSystemEntry} entry @returns {Promise<Found[]>} */
async function walk(entry) {
  if (entry instanceof File) {
    const path = entry.webkitRelativePath || entry.name;
    return path.split('/').slice(1).some(isLitter) ? [] : found(entry, path);
  }
  if (entry.isFile)
    return found(
      await new Promise((...settle) => /** @type {FileSystemFileEntry} */ (entry).file(...settle)),
      entry.fullPath,
    );
  const [reader, all] = [/** @type {FileSystemDirectoryEntry} */ (entry).createReader(), /** @type {Found[][]} */ ([])];
  for (;;) {
    /** A reader gives a part of its folder at a time. @type {FileSystemEntry[]} */
    const entries = await new Promise((...settle) => reader.readEntries(...settle));
    if (entries.length === 0) return all.flat();
    all.push(...(await Promise.all(entries.filter(({ name }) => !isLitter(name)).map(walk))));
  }
}

/** Orders one folder. Tags are known only after the upload, so a song waits until those before it have arrived. */
export class AlbumOrder {
  /** @type {Uploaded[]} */
  #waiting = [];
  /** @type {Uploaded | null} */
  #last = null;

  /** Returns the songs that can be queued now. @param {Uploaded} song */
  push(song) {
    if (!song.number && !song.album) return [song];
    this.#waiting.push(song);
    const ready = [];
    for (;;) {
      const last = this.#last;
      const next = this.#waiting.findIndex(
        ({ album, disc, number }) =>
          (disc || 1) === 1 && number === (last?.number ?? 0) + 1 && album === (last?.album ?? album),
      );
      if (next < 0) return ready;
      [this.#last] = this.#waiting.splice(next, 1);
      ready.push(this.#last);
    }
  }

  /** The folder is done. Returns the rest. */
  finish() {
    const albums = [this.#last?.album, ...this.#waiting.map(({ album }) => album)];
    this.#last = null;
    return this.#waiting
      .splice(0)
      .sort(
        (a, b) =>
          albums.indexOf(a.album) - albums.indexOf(b.album) ||
          (a.disc || 1) - (b.disc || 1) ||
          (a.number || 1e9) - (b.number || 1e9),
      );
  }
}
