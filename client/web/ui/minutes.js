// A position in a song as text. The first view needs none of format.js.

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

/**
 * Formats a length or a position as `3:07` or `1:03:07`.
 * @param {number} ms
 */
export function minutes(ms) {
  const twoDigits = (/** @type {number} */ unitMs) => `${Math.floor(ms / unitMs) % 60}`.padStart(2, '0');
  const seconds = twoDigits(1000);
  if (ms < HOUR_MS) return `${Math.floor(ms / MINUTE_MS)}:${seconds}`;
  return `${Math.floor(ms / HOUR_MS)}:${twoDigits(MINUTE_MS)}:${seconds}`;
}
