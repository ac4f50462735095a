// Reading the library. A guest reads it through the room that they are in.

import { batched, events, isGuest, rpc } from './app.js';
import { visit } from './visit.js';

/** @import {Exact, Request} from '../calls.js' */
/** @import {Row, Source} from '../types.js' */

/**
 * @template {'Get' | 'List' | 'Search'} Name
 * @template {Request<`Catalog/${Name}`>} Given
 * @param {Name} method
 * @param {Exact<Given, Request<`Catalog/${Name}`>>} request
 */
export function catalog(method, request) {
  /** @type {[`Catalog/${'Get' | 'List' | 'Search'}`, object]} */
  const [name, fields] = [`Catalog/${method}`, request];
  return rpc(name, { room: isGuest() ? visit.code : '', ...fields });
}

/** @param {Request<'Catalog/List'>} request @returns {Source<Row>} */
export const listing = (request) => (offset, limit) => catalog('List', { ...request, offset, limit });

/** A queue entry or an upload as a row. @param {Omit<Row, 'id' | 'type'> & {has_cover?: boolean}} song @returns {Row} */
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

/** The library's row for a track, if the user may see one. Otherwise the given row. @param {Row} song */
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
