// Where the user stopped in downloaded episodes, and the exchange of that with the cluster.

import { keep, recall } from '../kept.js';
import { rpc } from '../state/app.js';
import { setPosition } from '../state/bookmarks.js';
import { readList } from './lists.js';
import { openOwner, storageOf } from './owners.js';
import { conflictOf, msOf, rivalIn, yieldsTo } from './position.js';

/** @import {Row} from '../types.js' */
/** @import {Position} from './position.js' */
/** @typedef {{position_ms: number, finished: boolean}} Progress */

/** An episode that was left this close to its end is finished. */
const END_MS = 2_000;

/**
 * By the episode's id. Music has none. They are not in the database, because a page that closes cannot wait for a
 * transaction.
 * @returns {Record<string, Position | undefined>}
 */
const read = () => JSON.parse((openOwner() && recall(storageOf().positions)) || '{}');

/** @param {(all: ReturnType<typeof read>) => void} change */
function edit(change) {
  if (!openOwner()) return;
  const all = read();
  change(all);
  keep(storageOf().positions, JSON.stringify(all));
}

/** @param {Position | undefined} position */
const isUnreported = (position) => position?.hereMs !== position?.knownMs;

/**
 * @param {Row} song
 * @param {Position | undefined} position
 */
const isFinished = (song, position) => !!position && position.hereMs + END_MS >= (song.length_ms || Infinity);

/**
 * Where a downloaded episode resumes. Undefined for any other song.
 * @param {Row} song
 */
export function resumeMs(song) {
  const position = read()[song.id];
  return isFinished(song, position) ? 0 : position?.hereMs;
}

/**
 * The index of the first song that is not a finished episode, or else 0.
 * @param {Row[]} songs
 */
export function firstUnfinished(songs) {
  const all = read();
  const index = songs.findIndex((song) => !isFinished(song, all[song.id]));
  return Math.max(0, index);
}

/**
 * The last time that this device and another one have disagreed about each of these songs.
 * @param {Row[]} songs
 */
export function conflictsIn(songs) {
  const all = read();
  return songs.flatMap((song) => {
    const conflict = all[song.id]?.conflict;
    return conflict ? [{ song, ...conflict }] : [];
  });
}

/**
 * Takes the cluster's positions, except where this device has one to report.
 * @param {{song: Row, progress: Progress | null}[]} listed
 */
export const learnPositions = (listed) =>
  edit((all) => {
    for (const { song, progress } of listed) {
      if (!progress) continue;
      const old = all[song.id];
      const knownMs = msOf({ ...progress, song });
      if (old && isUnreported(old)) old.isRefused = false;
      else all[song.id] = { hereMs: knownMs, knownMs, conflict: old?.conflict };
    }
  });

/**
 * Does nothing unless the episode is downloaded.
 * @param {string} id
 * @param {Partial<Position>} change
 */
export function notePosition(id, change) {
  if (read()[id]) edit((all) => Object.assign(all[id] ?? {}, change));
}

/**
 * Records that the player has gone from one position to another.
 * @param {Row} song
 * @param {number | undefined} fromMs What the player recorded last, if anything.
 * @param {number} hereMs
 */
export function noteMove(song, fromMs, hereMs) {
  const old = read()[song.id];
  if (!old) return;

  const moved = { ...old, hereMs, movedUnix: Math.floor(Date.now() / 1000), isRefused: false };
  // The player may not know of a position that has come from another device.
  if (fromMs !== undefined && fromMs !== old.hereMs) Object.assign(moved, conflictOf(hereMs, old.hereMs));
  else if (isFinished(song, moved)) moved.conflict = undefined;
  notePosition(song.id, moved);
}

/**
 * Sends the position of the player, which wins because it sounds. For a download, it first keeps a position of another
 * device that this one has not seen. Rejects with a failure.
 * @param {string} id
 * @param {number} positionMs
 */
export const sendPlaying = (id, positionMs) =>
  setPosition(id, { position_ms: positionMs }, async () => {
    if (!read()[id]) return;
    await compare(id);
    notePosition(id, { sentMs: positionMs });
  }).then(() => notePosition(id, { knownMs: positionMs }));

/**
 * Sends the positions that have changed on this device, and takes those that have changed elsewhere. Rejects with a
 * failure.
 * @param {{id: string, songs: Row[]}[]} lists The downloads.
 */
export async function exchangePositions(lists) {
  for (const [id, position] of Object.entries(read())) {
    if (!isUnreported(position) || position?.isRefused) continue;
    // An episode that is gone must not hold up the others.
    await report(id).catch((failure) =>
      failure.outcome === 'refused' ? notePosition(id, { isRefused: true }) : Promise.reject(failure),
    );
  }

  const before = read();
  for (const { id } of lists.filter(({ songs }) => songs.some((song) => before[song.id]))) {
    // An update of the downloads reports why a list cannot be read.
    const listed = await readList(id).catch(() => null);
    // The player may have saved a newer position meanwhile.
    const now = read();
    learnPositions(listed?.songs.filter(({ song }) => now[song.id]?.hereMs === before[song.id]?.hereMs) ?? []);
  }
}

/**
 * Reads the cluster's position, and keeps it if it conflicts with this device's. Resolves with it if it wins.
 * @param {string} id
 */
async function compare(id) {
  const [episode] = (await rpc('Podcasts/List', { id })).episodes;
  const position = read()[id];
  const rivalMs = episode && position && rivalIn(position, episode);
  if (!position || rivalMs === undefined) return undefined;

  notePosition(id, conflictOf(position.hereMs, rivalMs));
  return yieldsTo(position, rivalMs, episode.heard_unix) ? rivalMs : undefined;
}

/**
 * Gives the cluster a position, unless that of another device wins.
 * @param {string} id
 */
async function report(id) {
  const winnerMs = await compare(id);
  const hereMs = read()[id]?.hereMs;
  if (winnerMs !== undefined) return notePosition(id, { hereMs: winnerMs, knownMs: winnerMs, sentMs: undefined });
  if (hereMs === undefined) return;

  notePosition(id, { sentMs: hereMs });
  await setPosition(id, { position_ms: hereMs });
  notePosition(id, { knownMs: hereMs });
}
