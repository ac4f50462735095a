// A socket over plain HTTP requests, with the few members of a WebSocket that socket.js uses.
//
// Each side numbers its messages and repeats them until they are acknowledged, so a lost or repeated request is
// harmless.

import { failureOf } from './failure.js';

/** @import {Outgoing} from '../wire.js' */
/** @typedef {{socket: string, received: number, first: number, messages: object[]}} Batch */

/** After this many failed requests in a row, the socket closes. Its owner notices requests that hang. */
const FAILURES_MAX = 3;

export class PolledSocket {
  /** @type {((event: {data: string}) => void) | null} */
  onmessage = null;
  /** @type {(() => void) | null} */
  onclose = null;
  #id = '';
  /** The messages that the node has not acknowledged. @type {Outgoing[]} */
  #outbox = [];
  #acknowledged = 0;
  #received = 0;
  #failures = 0;
  #expectsMessage = true;
  /** Whether a request is waiting for the node's next message. */
  #isWaiting = false;
  #lifetime = new AbortController();
  /**
   * Only the room's socket gets unsolicited messages. The clock's socket leaves its connection free, because a browser
   * has only six to a host.
   */
  #alwaysWaits;
  #nodes;
  #origin;

  /**
   * @param {import('./nodes.js').Nodes} nodes
   * @param {string} origin
   * @param {string} path
   * @param {Outgoing} hello
   */
  constructor(nodes, origin, path, hello) {
    this.#nodes = nodes;
    this.#origin = origin;
    this.#alwaysWaits = path === '/web/room';
    addEventListener('pagehide', () => this.close(), { signal: this.#lifetime.signal });
    this.#exchange(path, hello, true);
  }

  /** @param {string} text */
  send(text) {
    const message = JSON.parse(text);
    this.#outbox.push(message);
    this.#expectsMessage ||= message.type !== 'report';
    this.#poll();
  }

  close() {
    if (this.#lifetime.signal.aborted) return;
    this.#lifetime.abort();
    // If this request is lost, the node closes the socket after a period of silence.
    if (this.#id) this.#post('/web/poll', { socket: this.#id, close: true }, { keepalive: true }).catch(() => {});
  }

  /** A probe waits for its own reply, so that its round trip is one request. */
  #poll() {
    const wait = this.#expectsMessage && !this.#isWaiting;
    const batch = { socket: this.#id, received: this.#received, first: this.#acknowledged, messages: this.#outbox };
    this.#exchange('/web/poll', { ...batch, wait }, wait);
  }

  /**
   * @param {string} path
   * @param {object} request
   * @param {boolean} waits
   */
  async #exchange(path, request, waits) {
    const { signal } = this.#lifetime;
    this.#isWaiting ||= waits;
    // A failed request is counted below, and repeated.
    const reply = await this.#post(path, request, { signal }).catch(() => null);
    if (signal.aborted) return;

    if (waits) this.#isWaiting = false;
    if (reply && 'error' in reply) return this.#deliver({ type: 'bye', error: reply.error });
    this.#failures = reply ? 0 : this.#failures + 1;
    if (reply) this.#take(reply);
    if (!this.#id || this.#failures >= FAILURES_MAX) return this.onclose?.();

    const mustRepeat = !reply && this.#outbox.length > 0;
    if (!signal.aborted && (mustRepeat || (this.#expectsMessage && !this.#isWaiting))) this.#poll();
  }

  /** @param {Batch} batch */
  #take({ socket, received, first, messages }) {
    this.#id = socket;
    if (received > this.#acknowledged) {
      this.#outbox = this.#outbox.slice(received - this.#acknowledged);
      this.#acknowledged = received;
    }

    for (const message of messages.slice(this.#received - first)) {
      this.#received += 1;
      this.#expectsMessage = this.#alwaysWaits;
      this.#deliver(message);
    }
  }

  /** @param {object} message */
  #deliver(message) {
    this.onmessage?.({ data: JSON.stringify(message) });
  }

  /**
   * Resolves with the node's answer or refusal, and rejects with anything else, such as a proxy's page.
   * @param {string} path
   * @param {object} request
   * @param {RequestInit} options
   * @returns {Promise<Batch | {error: import('../api.js').Failure}>}
   */
  async #post(path, request, options) {
    // Without the token, the node would limit and close the connection as an unauthenticated one.
    const headers = { ...this.#nodes.headers(), 'content-type': 'application/json' };
    const body = JSON.stringify(request);
    const response = await fetch(this.#origin + path, { method: 'POST', headers, body, ...options });
    const text = await response.text();

    const header = (/** @type {string} */ name) => response.headers.get(name);
    if (header('jam-error')) return { error: failureOf(response.status, header, text) };
    const batch = JSON.parse(text);
    if (!Array.isArray(batch.messages)) throw new Error('this answer is not from a node');
    return batch;
  }
}
