// The addresses of links for other people, and what a link leads to.

import { nodes } from './app.js';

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
