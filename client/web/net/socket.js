// A socket to whichever node answers. It says hello, notices silence, and dials the next node by itself.
//
// Each dial begins with a WebSocket. If that fails or is late, the same node is polled too, until the WebSocket answers.

import { parseWorded } from '../phrases.js';
import { openWebSocket } from './early-sockets.js';
import { UNANSWERED, needsToken } from './failure.js';
import { PolledSocket } from './polling.js';

/** @import {Failure} from '../api.js' */

const VERSION = 1;
/** `WebSocket.OPEN` */
const OPEN = 1;
/** On both sockets something comes every second. */
const SILENCE_TIMEOUT_MS = 3_500;
/** Each dial that fails doubles the wait, up to the second of these. */
const REDIAL_MS = { first: 50, max: 2_000 };
/** Only a connection that has worked this long resets the wait. A node may accept the page and reject its next message. */
const STABLE_MS = 5_000;
/** After so many dials without a message, a proxy may be the cause. */
const FAILURES_SUSPICIOUS = 3;
/** Safari can leave a WebSocket connecting for ever, without any event. */
const POLL_AFTER_MS = 1_000;
/** After so many WebSockets in a row were welcomed and never became stable, the page only polls. */
const STALLS_MAX = 2;

/** @typedef {WebSocket | PolledSocket} Transport */

/**
 * @typedef {object} Handlers
 * @property {(message: any, cameNs: number) => void} message Also for `welcome`, with which each connection begins.
 * @property {() => void} lost The connection is gone, and another one is dialled.
 * @property {(failure: Failure) => void} refused No node would take this page. Nothing is dialled any more.
 */

export class Socket {
  /** Those of this dial that have not closed. @type {Set<Transport>} */
  #transports = new Set();
  /** The one that messages come by. @type {Transport | null} */
  #socket = null;
  #hasPolled = false;
  #pollTimer = 0;
  #pollAfterMs = POLL_AFTER_MS;
  #origin = '';
  #moves = 0;
  #timer = 0;
  #isClosed = false;
  #waitMs = REDIAL_MS.first;
  #welcomedMs = 0;
  #isStable = false;
  /** Dials that have failed since the last message. */
  #failures = 0;
  #stalls = 0;
  #nodes;
  #path;
  #hello;
  #handlers;
  /** Whether a node has welcomed it. */
  isOpen = false;

  /**
   * @param {import('./nodes.js').Nodes} nodes
   * @param {string} path
   * @param {{room: string, user: string, changes?: boolean}} hello
   * @param {Handlers} handlers
   */
  constructor(nodes, path, hello, handlers) {
    this.#nodes = nodes;
    this.#path = path;
    this.#hello = hello;
    this.#handlers = handlers;
    this.#dial();
  }

  get isPolling() {
    return this.isOpen && this.#socket instanceof PolledSocket;
  }

  /**
   * Does nothing without a connection.
   * @template {import('../wire.js').Outgoing} Given
   * @param {import('../calls.js').OneOf<Given, import('../wire.js').Outgoing>} message
   */
  send(message) {
    if (this.isOpen) this.#socket?.send(JSON.stringify(message));
  }

  /** Gives this connection up, and dials again. @param {Failure} failure */
  async redial(failure = UNANSWERED) {
    this.#pollAfterMs = this.isPolling ? 0 : POLL_AFTER_MS;
    this.#hangUp();
    if (failure.outcome === 'refused' && !needsToken(failure)) return this.#handlers.refused(failure);
    this.#handlers.lost();
    await this.#nodes.recover(this.#origin, failure);
    if (this.#isClosed) return;
    // With jitter, so that the pages of a lost node don't all come to the next one at once.
    this.#timer = setTimeout(() => this.#dial(), (failure.wait_ms ?? 0) + this.#waitMs * (0.5 + Math.random()));
    this.#waitMs = Math.min(2 * this.#waitMs, REDIAL_MS.max);
  }

  /** For good. */
  close() {
    this.#isClosed = true;
    this.#hangUp();
  }

  #hangUp() {
    clearTimeout(this.#timer);
    clearTimeout(this.#pollTimer);
    for (const transport of this.#transports) this.#drop(transport);
    this.#socket = null;
    this.isOpen = false;
  }

  /** @param {Transport} transport */
  #drop(transport) {
    this.#transports.delete(transport);
    transport.onmessage = transport.onclose = null;
    transport.close();
  }

  #dial() {
    [this.#origin, this.#moves] = [this.#nodes.origin, this.#nodes.moves];
    this.#hasPolled = false;
    this.#expectMore();
    if (this.#stalls >= STALLS_MAX) return this.#poll();
    try {
      const socket = openWebSocket(this.#origin, this.#path);
      this.#listen(socket);
      const greet = () => socket.send(JSON.stringify(this.#greeting()));
      if (socket.readyState === OPEN) greet();
      else socket.onopen = greet;
      this.#pollTimer = setTimeout(() => this.#poll(), this.#pollAfterMs);
    } catch {
      // The browser has no WebSockets, or forbids this one.
      this.#poll();
    }
  }

  #poll() {
    if (this.#hasPolled) return;
    this.#hasPolled = true;
    this.#listen(new PolledSocket(this.#nodes, this.#origin, this.#path, this.#greeting()));
  }

  /** @returns {import('../wire.js').Outgoing} */
  #greeting() {
    return { type: 'hello', version: VERSION, token: this.#nodes.token, ...this.#hello };
  }

  /** @param {Transport} transport */
  #listen(transport) {
    this.#transports.add(transport);
    transport.onclose = () => {
      if (transport === this.#socket) return this.#fail();
      this.#drop(transport);
      this.#poll();
      if (this.#transports.size === 0) this.#fail();
    };
    transport.onmessage = (/** @type {{data: string}} */ { data }) => {
      const cameNs = performance.now() * 1e6;
      if (transport !== this.#socket) this.#use(transport);
      this.#take(cameNs, data);
    };
  }

  /** A WebSocket replaces polling, even if it answers later. @param {Transport} transport */
  #use(transport) {
    this.#socket = transport;
    if (transport instanceof PolledSocket) return;
    clearTimeout(this.#pollTimer);
    for (const other of this.#transports) if (other !== transport) this.#drop(other);
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#handlers.lost();
  }

  /** The connection has closed or fallen silent, and the node has given no reason. */
  #fail() {
    if (!this.isOpen) {
      this.#stalls = 0;
      this.#failures += 1;
      if (this.#failures >= FAILURES_SUSPICIOUS) this.#nodes.checkSockets(this.#origin, () => this.#failures > 0);
    } else if (!this.isPolling) {
      this.#stalls = this.#isStable ? 0 : this.#stalls + 1;
    }
    this.redial();
  }

  /** @param {number} cameNs @param {string} text */
  #take(cameNs, text) {
    const message = parseWorded(text).value;
    this.#failures = 0;
    if (message.origins) this.#nodes.learn(message.origins, [...(message.edges ?? []), ...(message.is_edge ? [this.#origin] : [])]);
    if (message.type === 'bye') return void this.redial(message.error);
    this.#expectMore();
    if (message.type === 'welcome') {
      this.isOpen = true;
      this.#isStable = false;
      this.#welcomedMs = performance.now();
    } else if (performance.now() - this.#welcomedMs >= STABLE_MS) {
      this.#isStable = true;
      this.#waitMs = REDIAL_MS.first;
    }
    this.#handlers.message(message, cameNs);
    if (this.isOpen && this.#moves !== this.#nodes.moves && this.#origin !== this.#nodes.origin) this.redial();
  }

  #expectMore() {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#fail(), SILENCE_TIMEOUT_MS);
  }
}
