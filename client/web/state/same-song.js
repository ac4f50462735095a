// Tells recordings of one title apart, where ids can't: a row has no track hash before its song is first queued, and a
// queue entry has no id of the library. Pure.

/** @typedef {Partial<import('../types.js').Row>} Song */

/** Encodings of one recording differ by their padding, and a header's length may be rounded. */
const LENGTH_TOLERANCE_MS = 2_000;

/**
 * Whether two songs sound the same, even if they are on different albums.
 * @param {Song} one
 * @param {Song} other
 */
export function isSameRecording(one, other) {
  if (one.track && one.track === other.track) return true;
  // Without an artist, a title such as "Track 01" means something only within its album.
  if (one.album === other.album ? areOtherPositions(one, other) : !one.artist) return false;

  const isAsLong = Math.abs((one.length_ms ?? 0) - (other.length_ms ?? 0)) <= LENGTH_TOLERANCE_MS;
  return one.title === other.title && one.artist === other.artist && isAsLong;
}

/**
 * Whether two songs of one album are known to have different places on it, as movements with one title do.
 * @param {Song} one
 * @param {Song} other
 */
function areOtherPositions(one, other) {
  if (!one.number || !other.number) return false;
  return one.number !== other.number || (one.disc || 1) !== (other.disc || 1);
}

/**
 * Whether two songs are the same file.
 * @param {Song} one
 * @param {Song} other
 */
export function isSameFile(one, other) {
  if (one.track && other.track) return one.track === other.track;
  return one.album === other.album && isSameRecording(one, other);
}

/**
 * The row that a queue entry most likely stands for. An entry has no track number, so several rows may fit it.
 * @param {(Song | undefined)[]} rows
 * @param {Song} entry
 */
export function likeliestRow(rows, entry) {
  const distance = (/** @type {Song} */ row) =>
    row.track && row.track === entry.track ? -1 : Math.abs((row.length_ms ?? 0) - (entry.length_ms ?? 0));
  const candidates = rows.flatMap((row) => (row && isSameFile(row, entry) ? row : []));
  return candidates.sort((one, other) => distance(one) - distance(other)).at(0);
}
