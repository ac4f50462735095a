// Reads the library. A guest reads it through the room that they are in.

import { batched, events, isGuest, rpc } from './app.js';
import { visit } from './visit.js';

/** @import {Exact, Request} from '../calls.js' */
/** @import {Row} from '../types.js' */

/**
 * @template {'Get' | 'List' | 'Search'} Name
 * @template {Request<`Catalog/${Name}`>} Given
 * @param {Name} method
 * @param {Exact<Given, Request<`Catalog/${Name}`>>} request
 */
export function catalog(method, request) {
  // These variables widen the generic types, which tsc cannot check in a spread.
  /** @type {`Catalog/${'Get' | 'List' | 'Search'}`} */
  const name = `Catalog/${method}`;
  /** @type {object} */
  const fields = request;
  return rpc(name, { room: isGuest() ? visit.code : '', ...fields });
}

/**
 * A queue entry or an upload as a row.
 * @param {Omit<Row, 'id' | 'type'> & {has_cover?: boolean}} song
 * @returns {Row}
 */
export const asRow = ({ title, artist, album, length_ms, track, has_cover }) => ({
  type: 'song',
  id: `track-${track}`,
  title,
  artist,
  album,
  length_ms,
  track,
  cover: has_cover ? `track-${track}` : '',
});

const lookUp = batched((ids) => catalog('Get', { ids }));
/** @type {Map<string, Promise<Row | undefined>>} */
const byTrack = new Map();
events.addEventListener('room', () => byTrack.clear());

/**
 * The library's row for a track. If the user may see none or the lookup fails, it is the given row.
 * @param {Row} song
 */
export async function resolve(song) {
  if (!song.id.startsWith('track-')) return song;

  if (!byTrack.has(song.id)) {
    const found = lookUp(song.id).then(({ rows }) => rows.find((row) => row.track === song.track));
    byTrack.set(
      song.id,
      found.catch(() => undefined),
    );
  }
  return (await byTrack.get(song.id)) ?? song;
}
