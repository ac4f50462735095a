// Why something did not happen, as the node says it or as this page found it.

/** @import {Failure} from '../api.js' */

/** A request that may have arrived, and got no answer. @type {Failure} */
export const UNANSWERED = { code: 'unreachable', message: 'no node answers', outcome: 'unknown', wait_ms: null };

/** A proxy's basic authentication needs the header that carries the access token. @type {Failure} */
export const PROXY_LOGIN = {
  code: 'proxy_login',
  message: 'A proxy in front of the server asks for its own password, which blocks the music. Ask the host to turn its basic authentication off',
  outcome: 'later',
  wait_ms: null,
};

const TOO_LARGE = 'this is larger than the server or its proxy accepts; ask the host to raise the limit on request bodies';

/** The codes after which a new access token helps. @param {Failure} failure */
export const needsToken = ({ code }) => code === 'token_expired';

/** Other refusals have the same code, so this goes by the message. @param {{message?: string}} failure */
export const needsOperator = ({ message = '' }) => message.includes('only an operator may do this');

/**
 * The failure that an answer over HTTP tells of. One without a code comes from a proxy, or from a node that is not ready.
 * @param {number} status
 * @param {(name: string) => string | null} header
 * @param {string} body
 * @returns {Failure}
 */
export function failureOf(status, header, body) {
  const [code, waitMs] = [header('jam-error'), header('jam-wait-ms')];
  if (!code) return codeless(status, body);
  const outcome = status === 504 ? 'unknown' : status === 503 || status === 429 ? 'later' : 'refused';
  return { code, message: body.trim(), outcome, wait_ms: waitMs ? Number(waitMs) : null };
}

/** A proxy's body is not shown, because it is usually HTML. @param {number} status @param {string} body @returns {Failure} */
function codeless(status, body) {
  if (status === 413) return { code: 'too_large', message: TOO_LARGE, outcome: 'refused', wait_ms: null };
  if (status === 401 || status === 407) return PROXY_LOGIN;
  // The node's own checks of the origin and the host name say which flag to set.
  const isFromNode = (status === 403 || status === 421) && /^[^<]*\bjamd\b/.test(body);
  return isFromNode ? { code: 'invalid', message: body.trim(), outcome: 'later', wait_ms: null } : UNANSWERED;
}
