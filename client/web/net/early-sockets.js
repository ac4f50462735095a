// WebSockets that are opened before the page may enter a room. A handshake takes two round trips, and browsers make
// one at a time, so these overlap with the form and the login instead of delaying the sound.

const PATHS = ['/web/room', '/web/time'];
/** A node closes a connection that has not authenticated within 10 s. */
const KEPT_MS = 7_000;

/** By URL. @type {Map<string, {socket: WebSocket, timer: number}>} */
const waiting = new Map();

/**
 * @param {string} origin
 * @param {string} path
 */
const urlOf = (origin, path) => origin.replace(/^http/, 'ws') + path;

/** @param {string} origin */
export function dialEarly(origin) {
  for (const url of PATHS.map((path) => urlOf(origin, path))) {
    if (waiting.has(url)) continue;
    try {
      const socket = new WebSocket(url);
      socket.onclose = () => take(url);
      waiting.set(url, { socket, timer: setTimeout(() => take(url)?.close(), KEPT_MS) });
    } catch {
      // The real dial fails too, and polls.
    }
  }
}

/**
 * The early WebSocket, which may be open already, or else a new one.
 * @param {string} origin
 * @param {string} path
 */
export function openWebSocket(origin, path) {
  const url = urlOf(origin, path);
  return take(url) ?? new WebSocket(url);
}

/** @param {string} url */
function take(url) {
  const early = waiting.get(url);
  if (!early) return null;

  waiting.delete(url);
  clearTimeout(early.timer);
  early.socket.onclose = null;
  return early.socket;
}
