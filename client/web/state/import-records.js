// The songs that imports in this browser have brought into each playlist. With them, a second import brings back no
// song that the person has removed. The rule is that of `Plan` in proto/shared/import.

import { keep, recall } from '../kept.js';

/** @typedef {{playlist: string, songs: string[]}} ImportRecord */

/** The records share the browser's storage with the login, so the oldest make way. */
const SONGS_MAX = 50_000;

/**
 * The songs of `lacking` that no import has brought before.
 * @param {string} playlist
 * @param {string[]} listed The ids of the file's songs.
 * @param {string[]} lacking Those of them that the playlist lacks.
 */
export function songsToAdd(playlist, listed, lacking) {
  const newInFile = without(listed, importedInto(playlist));
  const removed = without(lacking, newInFile);
  return without(lacking, removed);
}

/**
 * @param {string} playlist
 * @param {string[]} listed The ids of the file's songs.
 */
export function recordImport(playlist, listed) {
  const imported = importedInto(playlist);
  const songs = [...imported, ...without(listed, imported)];
  const others = records().filter((record) => record.playlist !== playlist);

  const kept = [];
  let count = 0;
  for (const record of [{ playlist, songs }, ...others]) {
    count += record.songs.length;
    if (count > SONGS_MAX) break;
    kept.push(record);
  }
  keep('imports', JSON.stringify(kept));
}

/** @returns {ImportRecord[]} The newest first. */
const records = () => JSON.parse(recall('imports') || '[]');

/** @param {string} playlist */
const importedInto = (playlist) => records().find((record) => record.playlist === playlist)?.songs ?? [];

/**
 * The songs that `known` lacks, or has less often.
 * @param {string[]} songs
 * @param {string[]} known
 */
function without(songs, known) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const id of known) counts.set(id, (counts.get(id) ?? 0) + 1);

  return songs.filter((id) => {
    const left = counts.get(id) ?? 0;
    counts.set(id, left - 1);
    return left <= 0;
  });
}
