// The terms of the link that replaces those which a ban has ended. Pure.

/** The default of `jam invite`. It replaces a link that had no uses left. */
const DEFAULT_USES = 100;
export const HOUR_SECS = 3600;
/** A link can be valid for at most 90 days. */
export const LINK_HOURS_MAX = 2160;

/**
 * As `jam ban` does, this keeps the role, the remaining uses and the expiry, but leaves an hour to pass the link on.
 * @param {import('../api.js').ClosedLink} closed
 * @param {number} nowUnix
 */
export function termsAfterBan({ role, uses, expires_unix: expiresUnix }, nowUnix) {
  const hoursLeft = (expiresUnix - nowUnix) / HOUR_SECS;
  return { role, uses: uses || DEFAULT_USES, hours: Math.min(Math.max(1, hoursLeft), LINK_HOURS_MAX) };
}
