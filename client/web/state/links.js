// Links for other people: their address, and the guest link of a wall screen.

import { keep, recall } from '../kept.js';
import { BASE } from '../net/base.js';
import { randomHex } from '../net/random.js';
import { nodes } from './app.js';
import { visit } from './visit.js';

/** @param {string} url */
export const isLoopback = (url) => /^(localhost|127\.[\d.]+|\[::1\])$/.test(new URL(url).hostname);

/** The URL of a path at a node that is running, preferring one that other machines can reach. @param {string} path */
export async function publicLink(path) {
  const { public_url: url, origins } = await nodes.post('/web/address', {});
  const reachable = [nodes.origin, ...origins].find((origin) => !isLoopback(origin));
  return (url ?? reachable ?? nodes.origin) + path;
}

/**
 * @param {string} invite
 * @returns {Promise<import('../types.js').Preview>}
 */
export const preview = (invite) => nodes.post('/web/preview', { invite });

/** Reuses a link while it works, since a person may have only so many. @type {Map<string, string>} */
const secrets = new Map();

/**
 * An invite to the current room.
 * @param {string} role
 * @param {number} uses
 * @param {number} hours
 */
export async function roomInvite(role, uses, hours) {
  const key = [visit.code, role, uses, hours].join();
  let secret = uses > 1 ? secrets.get(key) : '';
  const known = secret && (await preview(secret)).invite;
  if (secret && known) return { secret, uses: known.uses_left, expiresUnix: known.expires_unix };
  secret = randomHex(16);
  const made = await nodes.post('/web/invites', { room: visit.code, role, secret, uses, lifetime_secs: hours * 3600 });
  secrets.set(key, secret);
  return { secret, uses, expiresUnix: /** @type {number} */ (made.expires_unix) };
}

/**
 * The guest link that `jam host` and the walls show too. If it exists already, it keeps its terms.
 * @param {number} uses
 * @param {number} hours
 */
export async function sharedInvite(uses, hours) {
  const asked = { room: visit.code, role: 'guest', secret: '', uses, lifetime_secs: hours * 3600 };
  const made = await nodes.post('/web/invites', asked);
  const secret = /** @type {string} */ (made.secret);
  const known = (await preview(secret)).invite;
  return { secret, uses: known?.uses_left ?? uses, expiresUnix: /** @type {number} */ (made.expires_unix) };
}

/** What this browser shares with the walls that it set up for the current room. */
export const wallKey = () => recall(`wall.${visit.code}`);

/**
 * The secret that the wall shows, or null.
 * @param {string} key
 * @returns {Promise<string | null>}
 */
export const wallSecret = async (key, create = false) =>
  (await nodes.post('/web/wall', { room: visit.code, key, create })).secret;

/**
 * What a wall needs: an invite as a listener, and the key of its guest link.
 * @param {number} uses
 * @param {number} hours
 */
export async function wallAccess(uses, hours) {
  const key = wallKey() || randomHex(32);
  await wallSecret(key, true);
  keep(`wall.${visit.code}`, key);
  return { key, invite: (await roomInvite('listener', uses, hours)).secret };
}

/** The address of a wall screen. */
export async function wallLink() {
  const { key, invite } = await wallAccess(5, 24);
  const path = `/j/${visit.code}/screen#${invite}&wall=${key}`;
  return { here: BASE + path, elsewhere: await publicLink(path) };
}
