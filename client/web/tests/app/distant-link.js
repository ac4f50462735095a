// A TCP relay that is as slow and as far away as a phone's link. It delays WebSockets and handshakes like all other traffic.

import { once } from 'node:events';
import { connect, createServer } from 'node:net';

const PAYLOAD_BYTES = 1_448;
/** The size of the IP and TCP headers in each packet. */
const HEADER_BYTES = 52;

/** One direction, which all connections share packet by packet. */
class Direction {
  #freeAtMs = 0;
  /** Packets on their way, in the order of their arrival. */
  #flying = [];
  #link;

  constructor(link) {
    this.#link = link;
  }

  send(bytes, socket) {
    for (let at = 0; at < bytes.length; at += PAYLOAD_BYTES) {
      const packet = bytes.subarray(at, at + PAYLOAD_BYTES);
      this.#carry(packet.length, () => socket.destroyed || socket.write(packet));
    }
  }

  end(socket) {
    this.#carry(0, () => socket.end());
  }

  /** Drops the packets in flight. */
  clear() {
    this.#flying = [];
    this.#freeAtMs = 0;
  }

  #carry(bytes, deliver) {
    const { kbps, rttMs } = this.#link;
    this.#freeAtMs = Math.max(this.#freeAtMs, performance.now()) + (8 * (bytes + HEADER_BYTES)) / kbps;
    this.#flying.push({ dueMs: this.#freeAtMs + rttMs / 2, deliver });
    if (this.#flying.length === 1) this.#deliver();
  }

  #deliver() {
    while (this.#flying[0]?.dueMs <= performance.now()) this.#flying.shift().deliver();
    if (this.#flying.length > 0) setTimeout(() => this.#deliver(), this.#flying[0].dueMs - performance.now());
  }
}

export class DistantLink {
  /** The rate of each direction. */
  kbps = Infinity;
  rttMs = 0;
  #up = new Direction(this);
  #down = new Direction(this);
  #sockets = new Set();
  #relay;

  /** Relays to a port on loopback, and resolves with its own port. */
  async listen(port) {
    this.#relay = createServer({ noDelay: true }, (browser) => this.#accept(browser, port)).listen(0, '127.0.0.1');
    await once(this.#relay, 'listening');
    return this.#relay.address().port;
  }

  /** Ends all connections, as the time between two visits does. */
  disconnect() {
    for (const socket of this.#sockets) socket.destroy();
    this.#up.clear();
    this.#down.clear();
  }

  close() {
    this.disconnect();
    this.#relay?.close();
  }

  #accept(browser, port) {
    const node = connect({ host: '127.0.0.1', port, noDelay: true });
    // The kernel has completed the handshake at once, so the first bytes wait for its round trip here.
    setTimeout(() => this.#forward(browser, node, this.#up), this.rttMs);
    this.#forward(node, browser, this.#down);
    for (const socket of [browser, node]) {
      this.#sockets.add(socket);
      socket.on('close', () => this.#sockets.delete(socket));
      socket.on('error', () => [browser.destroy(), node.destroy()]);
    }
  }

  #forward(from, to, direction) {
    from.on('data', (bytes) => direction.send(bytes, to));
    from.on('end', () => direction.end(to));
  }
}
