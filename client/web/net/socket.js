// A WebSocket to whichever node answers. It says hello, notices silence, and dials the next node by itself.

import { UNANSWERED, needsToken } from './failure.js';

/** @import {Failure} from '../api.js' */

const VERSION = 1;
/** On both sockets something comes every second. */
const SILENCE_TIMEOUT_MS = 3_500;
/** Each dial that fails doubles the wait, up to the second of these. */
const REDIAL_MS = { first: 50, max: 2_000 };
/** Only a connection that has worked this long resets the wait. A node may accept the page and reject its next message. */
const STABLE_MS = 5_000;
/** After so many connections without a message, a proxy may be the cause. */
const CLOSES_SUSPICIOUS = 3;

/**
 * @typedef {object} Handlers
 * @property {(message: any, cameNs: number) => void} message Also for `welcome`, with which each connection begins.
 * @property {() => void} lost The connection is gone, and another one is dialled.
 * @property {(failure: Failure) => void} refused No node would take this page. Nothing is dialled any more.
 */

export class Socket {
  /** @type {WebSocket | null} */
  #socket = null;
  #origin = '';
  #moves = 0;
  #timer = 0;
  #isClosed = false;
  #waitMs = REDIAL_MS.first;
  #dialledMs = 0;
  /** Connections that have closed since the last message. */
  #closes = 0;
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
    if (this.#socket) this.#socket.onopen = this.#socket.onmessage = this.#socket.onclose = null;
    this.#socket?.close();
    [this.#socket, this.isOpen] = [null, false];
  }

  #dial() {
    this.#dialledMs = performance.now();
    [this.#origin, this.#moves] = [this.#nodes.origin, this.#nodes.moves];
    try {
      this.#socket = new WebSocket(this.#origin.replace(/^http/, 'ws') + this.#path);
    } catch {
      // The browser forbids this address, as it does plain HTTP to a page that came by HTTPS.
      return void this.redial();
    }
    const socket = this.#socket;
    /** @returns {import('../wire.js').Outgoing} */
    const hello = () => ({ type: 'hello', version: VERSION, token: this.#nodes.token, ...this.#hello });
    socket.onopen = () => socket.send(JSON.stringify(hello()));
    socket.onclose = () => {
      this.#closes += 1;
      if (this.#closes >= CLOSES_SUSPICIOUS) this.#nodes.checkWebSockets(this.#origin, () => this.#closes > 0);
      this.redial();
    };
    socket.onmessage = ({ data }) => this.#take(performance.now() * 1e6, data);
    this.#expectMore();
  }

  /** @param {number} cameNs @param {string} text */
  #take(cameNs, text) {
    const message = JSON.parse(text);
    this.#closes = 0;
    if (message.origins) this.#nodes.learn(message.origins, [...(message.edges ?? []), ...(message.is_edge ? [this.#origin] : [])]);
    if (message.type === 'bye') return void this.redial(message.error);
    this.#expectMore();
    if (message.type === 'welcome') {
      this.isOpen = true;
    } else if (performance.now() - this.#dialledMs >= STABLE_MS) {
      this.#waitMs = REDIAL_MS.first;
    }
    this.#handlers.message(message, cameNs);
    if (this.isOpen && this.#moves !== this.#nodes.moves && this.#origin !== this.#nodes.origin) this.redial();
  }

  #expectMore() {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.redial(), SILENCE_TIMEOUT_MS);
  }
}
