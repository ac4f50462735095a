// The address bar. Navigation never loads a document, so it never interrupts the sound.

import { BASE } from '../net/base.js';
import { events } from './app.js';

/** The path within the app, without a trailing slash. */
export const currentPath = () => location.pathname.slice(BASE.length).replace(/\/+$/, '') || '/';

/** Builds the current view again. */
export function reload() {
  events.dispatchEvent(new Event('navigate'));
}

/**
 * @param {string} path
 * @param {{replace?: boolean}} options
 */
export function go(path, { replace = false } = {}) {
  const isSame = BASE + path === location.pathname + location.search;
  history[replace || isSame ? 'replaceState' : 'pushState']({ key: Math.random() }, '', BASE + path);
  reload();
}

/**
 * Records a view's state in the address, without adding a history entry.
 * @param {Record<string, string>} values
 */
export function setQuery(values) {
  const query = `${new URLSearchParams(Object.entries(values).filter(([, value]) => value))}`;
  history.replaceState(history.state, '', location.pathname + (query && `?${query}`));
}

/**
 * The secret in a link. Chat programs append punctuation, which is ignored.
 * @param {string} prefix
 */
export const linkSecret = (prefix = '') =>
  location.hash.match(new RegExp(`^#${prefix}([0-9a-f]{32})(?![0-9a-f])`, 'i'))?.[1].toLowerCase() ?? '';

/**
 * Normalizes a typed room code to the form that nodes use.
 * @param {string} typed
 */
export const roomCode = (typed) =>
  typed
    .toUpperCase()
    .replace(/[^0-9A-Z]/g, '')
    .replace(/(.{4})(?=.)/g, '$1-');
