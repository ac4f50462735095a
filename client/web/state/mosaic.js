// Chooses the songs whose covers stand for a playlist or a mix. Pure.

/** @import {Row, Source} from '../types.js' */

const TILES = 4;
const FIRST_SONGS = 12;
/** Where a playlist that begins with whole albums is sampled, as shares of its length. */
const SAMPLED_SHARES = [0.25, 0.5, 0.75, 1];

/**
 * The first song with a cover from each of the first four albums.
 * @param {Row[]} songs
 */
export function distinctCovers(songs) {
  /** @type {Map<string, Row>} */
  const byAlbum = new Map();
  for (const song of songs) {
    const album = song.album_id || song.cover;
    if (song.cover && album && !byAlbum.has(album)) byAlbum.set(album, song);
  }
  return [...byAlbum.values()].slice(0, TILES);
}

/**
 * Finds up to four covers in a list of any length, with a few small requests.
 * @param {Source<Row>} source
 */
export async function sampleCovers(source) {
  const { rows, total } = await source(0, FIRST_SONGS);
  const songs = [...rows];

  const offsets = new Set(SAMPLED_SHARES.map((share) => Math.floor(share * (total - 1))));
  for (const offset of offsets) {
    if (distinctCovers(songs).length === TILES) break;
    if (offset < FIRST_SONGS) continue;
    const page = await source(offset, 1);
    songs.push(...page.rows);
  }
  return distinctCovers(songs);
}

/**
 * Fills two rows of two tiles. Two or three covers repeat along a diagonal, and a single one stays single.
 * @template Cover
 * @param {Cover[]} covers
 */
export function asTiles(covers) {
  const [first, second, third] = covers;
  if (covers.length === 2) return [first, second, second, first];
  if (covers.length === 3) return [first, second, third, first];
  return covers;
}
