// The position in one downloaded episode, on this device and as the cluster last knew it. If both have moved, the
// further one wins, unless the other is a later rewind. That is a guess, so both are kept for the user to choose from.
// The terminal has the same rules in `offline/position.rs`.

/**
 * @typedef {object} Position
 * @property {number} hereMs
 * @property {number} knownMs The cluster's at the last exchange.
 * @property {number} [movedUnix] When the player last changed `hereMs`, by this device's clock.
 * @property {number} [sentMs] What the cluster may have stored without an answer.
 * @property {boolean} [isRefused] Whether the cluster has refused `hereMs`. It is offered again once it is listed.
 * @property {Conflict} [conflict]
 */
/** @typedef {{hereMs: number, elsewhereMs: number}} Conflict Where two devices stopped without knowing of each other. */
/** @typedef {{song: {length_ms?: number}, position_ms: number, finished: boolean}} Stored */

/** Positions that are closer are no conflict, and a shorter step back is no rewind. */
const NEAR_MS = 30_000;

/** @param {Stored} stored */
export const msOf = ({ song, finished, position_ms: positionMs }) => (finished ? (song.length_ms ?? 0) : positionMs);

/**
 * The cluster's position, if another device has set it since the last exchange.
 * @param {Position} position
 * @param {Stored} stored
 */
export function rivalIn({ knownMs, sentMs }, stored) {
  const storedMs = msOf(stored);
  // The cluster counts a position in the last seconds as the end.
  const isStored = (/** @type {number} */ ms) => ms === storedMs || (stored.finished && ms + NEAR_MS >= storedMs);
  return isStored(knownMs) || isStored(sentMs ?? knownMs) ? undefined : storedMs;
}

/**
 * Whether another device's position, which was saved at `rivalUnix`, wins over this one.
 * @param {Position} position
 * @param {number} rivalMs
 * @param {number} rivalUnix
 */
export function yieldsTo({ hereMs, knownMs, movedUnix = 0 }, rivalMs, rivalUnix) {
  const isRewind = (/** @type {number} */ ms) => ms + NEAR_MS < knownMs;
  if (rivalMs < hereMs) return isRewind(rivalMs) && rivalUnix >= movedUnix;
  return !(isRewind(hereMs) && movedUnix >= rivalUnix);
}

/**
 * The change that keeps two positions, unless they are near each other.
 * @param {number} hereMs
 * @param {number} elsewhereMs
 * @returns {Partial<Position>}
 */
export const conflictOf = (hereMs, elsewhereMs) =>
  Math.abs(hereMs - elsewhereMs) > NEAR_MS ? { conflict: { hereMs, elsewhereMs } } : {};
