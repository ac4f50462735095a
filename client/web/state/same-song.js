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
  const isAsLong = Math.abs((one.length_ms ?? 0) - (other.length_ms ?? 0)) <= LENGTH_TOLERANCE_MS;
  return one.title === other.title && one.artist === other.artist && isAsLong;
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
