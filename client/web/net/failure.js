// Why something did not happen, as the node says it or as this page found it.

/** @import {Failure} from '../api.js' */

/** A request that may have arrived, and got no answer. @type {Failure} */
export const UNANSWERED = { code: 'unreachable', message: 'no node answers', outcome: 'unknown', wait_ms: null };

/** The codes after which a new access token helps. @param {Failure} failure */
export const needsToken = ({ code }) => code === 'token_expired';

/**
 * The failure that an answer over HTTP tells of. One without a code comes from a proxy, or from a node that is not ready.
 * @param {number} status
 * @param {(name: string) => string | null} header
 * @param {string} body
 * @returns {Failure}
 */
export function failureOf(status, header, body) {
  const [code, waitMs] = [header('jam-error'), header('jam-wait-ms')];
  if (!code && (status === 0 || status >= 500)) return UNANSWERED;
  const outcome = status === 504 ? 'unknown' : status === 503 || status === 429 ? 'later' : 'refused';
  return { code: code ?? 'invalid', message: body.trim(), outcome, wait_ms: waitMs ? Number(waitMs) : null };
}
