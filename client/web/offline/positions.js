// Where the user stopped in downloaded episodes, on this device and as the cluster last knew it. If both have moved on,
// the further position wins. That needs no clock, and loses no progress.

import { keep, recall } from '../kept.js';
import { rpc } from '../state/app.js';
import { setPosition } from '../state/bookmarks.js';

/** @import {Row} from '../types.js' */
/** @typedef {{position_ms: number, finished: boolean}} Progress */
/** @typedef {{hereMs: number, knownMs: number}} Position `knownMs` is the cluster's at the last exchange. */

/** They are not in the database, because a page that closes cannot wait for a transaction. */
const KEY = 'download-positions';
/** An episode that was left this close to its end is finished. */
const END_MS = 2_000;

/**
 * By the episode's id. Music has none.
 * @returns {Record<string, Position | undefined>}
 */
const read = () => JSON.parse(recall(KEY) || '{}');

/** @param {(all: ReturnType<typeof read>) => void} change */
function edit(change) {
  const all = read();
  change(all);
  keep(KEY, JSON.stringify(all));
}

/** @param {Position | undefined} position */
const isUnreported = (position) => position?.hereMs !== position?.knownMs;

/**
 * @param {Row} song
 * @param {Progress} progress
 */
const msOf = (song, progress) => (progress.finished ? (song.length_ms ?? 0) : progress.position_ms);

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
 * Takes the cluster's positions, except where this device has one to report.
 * @param {{song: Row, progress: Progress | null}[]} listed
 */
export const learnPositions = (listed) =>
  edit((all) => {
    for (const { song, progress } of listed) {
      if (!progress || isUnreported(all[song.id])) continue;
      const knownMs = msOf(song, progress);
      all[song.id] = { hereMs: knownMs, knownMs };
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

/** Sends the positions that have changed on this device. Rejects with a failure. */
export async function sendPositions() {
  for (const [id, sent] of Object.entries(read())) {
    if (!sent || !isUnreported(sent)) continue;

    // An episode that is gone must not hold up the others.
    const agreedMs = await exchange(id, sent).catch((failure) =>
      failure.outcome === 'refused' ? sent.hereMs : Promise.reject(failure),
    );
    // The player may have moved on meanwhile.
    const hasMoved = read()[id]?.hereMs !== sent.hereMs;
    notePosition(id, hasMoved ? { knownMs: agreedMs } : { knownMs: agreedMs, hereMs: agreedMs });
  }
}

/**
 * Gives the cluster a position, unless another device has gone further. Resolves with the one that it has afterwards.
 * @param {string} id
 * @param {Position} position
 */
async function exchange(id, { hereMs, knownMs }) {
  const [episode] = (await rpc('Podcasts/List', { id })).episodes;
  if (!episode) return hereMs;
  const storedMs = msOf(episode.song, episode);
  if (storedMs !== knownMs && storedMs >= hereMs) return storedMs;

  await setPosition(id, { position_ms: hereMs });
  return hereMs;
}

export const forgetPositions = () => keep(KEY, '');
