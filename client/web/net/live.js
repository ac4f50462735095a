// Fetches the chunks of live sound. A page buffers too little of it to wait until a node counts as dead. So when a
// chunk is overdue, other nodes are asked as well, and the first one that has it is used.

/** Chunk n is due at n times this, in shared time. */
export const CHUNK_NS = 500e6;
const PACKETS = 25;
const PCM_BYTES = 96_000;
/** A chunk comes every 0.5 s, and PCM takes a while to arrive. After this time, the next node is asked. */
const PATIENCE_MS = { opus: 700, pcm: 1_500 };
/** A page that holds more sound waits for this share of it, because a station's chunks may come in bursts. */
const PATIENCE_SHARE = 0.25;
/** How many nodes are asked at once. */
const NODES_MAX = 3;
/** If no node has the chunk after this much more time, a new round asks the failed nodes and others. */
const ROUND_MS = 2_000;
/** The least time between two requests to a node that has no chunk. */
const RETRY_MS = 250;
/** A node that was faster than the page's own is asked first for this long, and second from then on. */
const DETOUR_MS = 10_000;
/** No sender is further ahead than this, which is the longest delay plus ten seconds. */
const AHEAD_NS = 30e9;

/** @typedef {'opus' | 'pcm'} Format */
/**
 * `parts` are its Opus packets, or its 16-bit stereo samples.
 * @typedef {{number: number, title: string, parts: Uint8Array[]}} Chunk
 */
/**
 * `path` is `/web/live/ROOM/STREAM/EPOCH`.
 * @typedef {{path: string, format: Format}} Stream
 */

/** @param {number} ns */
export const chunkAt = (ns) => Math.floor(ns / CHUNK_NS);

/**
 * Parses the format of `write_for_page` in proto/src/live/chunk.rs. Throws a `RangeError` unless the bytes are whole
 * chunks.
 * @param {ArrayBuffer} bytes
 * @param {Format} format
 * @returns {Chunk[]}
 */
export function parseChunks(bytes, format) {
  const view = new DataView(bytes);
  let at = 0;
  const part = () => {
    const found = new Uint8Array(bytes, at + 4, view.getUint32(at, true));
    at += 4 + found.length;
    return found;
  };

  const chunks = [];
  while (at < bytes.byteLength) {
    const number = Number(view.getBigInt64(at, true));
    at += 8;
    const title = new TextDecoder().decode(part());
    const parts = Array.from({ length: format === 'opus' ? PACKETS : 1 }, part);
    if (format === 'pcm' && parts[0].length !== PCM_BYTES) throw new RangeError('a chunk is not half a second');
    chunks.push({ number, title, parts });
  }
  return chunks;
}

/** Fetches one stream from the present on, until it is closed. */
export class LiveFeed {
  #nodes;
  #stream;
  #nowNs;
  #isClosed = false;
  #round = new AbortController();
  #failedRounds = 0;
  #detour = { origin: '', untilMs: 0 };

  /**
   * @param {import('./nodes.js').Nodes} nodes
   * @param {Stream} stream
   * @param {() => number | null} nowNs Shared time.
   * @param {(chunks: Chunk[]) => void} take
   */
  constructor(nodes, stream, nowNs, take) {
    this.#nodes = nodes;
    this.#stream = stream;
    this.#nowNs = nowNs;
    this.#run(take);
  }

  close() {
    this.#isClosed = true;
    this.#round.abort();
  }

  /**
   * While nodes answer, this waits for no timer, because a locked phone delays timers.
   * @param {(chunks: Chunk[]) => void} take
   */
  async #run(take) {
    let next = -Infinity;
    while (!this.#isClosed) {
      const beganMs = performance.now();
      const nowNs = this.#nowNs();
      // The chunk before the current one is its preroll.
      if (nowNs !== null) next = Math.max(next, chunkAt(nowNs) - 1);
      const chunks = nowNs === null ? null : await this.#race(next, nowNs);
      if (this.#isClosed) return;

      this.#failedRounds = chunks ? 0 : this.#failedRounds + 1;
      if (chunks) {
        next = Math.max(...chunks.map(({ number }) => number)) + 1;
        take(chunks);
      } else {
        await sleepUntil(beganMs + RETRY_MS);
      }
    }
  }

  /**
   * Asks one more node whenever a node has failed or has taken too long. Resolves with the first chunks that arrive.
   * @param {number} from
   * @param {number} nowNs
   * @returns {Promise<Chunk[] | null>}
   */
  #race(from, nowNs) {
    const patienceMs = Math.max(PATIENCE_MS[this.#stream.format], (PATIENCE_SHARE * (from * CHUNK_NS - nowNs)) / 1e6);
    const unasked = this.#choose();
    const [first] = unasked;
    const round = new AbortController();
    this.#round = round;
    let remaining = unasked.length;
    let timer = 0;

    return new Promise((resolve) => {
      round.signal.onabort = () => {
        clearTimeout(timer);
        resolve(null);
      };

      const askNext = async () => {
        const origin = unasked.shift();
        if (!origin) return;
        clearTimeout(timer);
        timer = unasked.length > 0 ? setTimeout(askNext, patienceMs) : setTimeout(() => round.abort(), this.#roundMs);

        // Whatever has failed, another node may do better. The room's socket reports a lost connection.
        const chunks = await this.#poll(origin, from, nowNs, round.signal).catch(() => null);
        if (round.signal.aborted) return;

        if (chunks && origin !== first) this.#detour = { origin, untilMs: performance.now() + DETOUR_MS };
        if (chunks) resolve(chunks);
        remaining -= 1;
        if (chunks || remaining === 0) round.abort();
        else askNext();
      };
      askNext();
    });
  }

  /** How long a round lasts. It grows with each failure, so that a long answer eventually gets through a slow link. */
  get #roundMs() {
    return (ROUND_MS + PATIENCE_MS[this.#stream.format]) * Math.min(NODES_MAX, 1 + this.#failedRounds);
  }

  /**
   * Polls one node until it has chunks.
   * @param {string} origin
   * @param {number} from
   * @param {number} nowNs
   * @param {AbortSignal} signal
   */
  async #poll(origin, from, nowNs, signal) {
    const { path, format } = this.#stream;
    const last = chunkAt(nowNs + AHEAD_NS);
    while (!signal.aborted) {
      const beganMs = performance.now();
      const { bytes } = await this.#nodes.get(`${path}/${from}/${format}`, signal, origin);
      const chunks = parseChunks(bytes, format);
      if (chunks.length > 0) return chunks.every(({ number }) => from <= number && number <= last) ? chunks : null;
      await sleepUntil(beganMs + RETRY_MS);
    }
    return null;
  }

  /** The nodes for one round: the first choice, and spares that change with each round that fails. */
  #choose() {
    const all = [this.#nodes.origin];
    for (let next = this.#nodes.after(all[0]); !all.includes(next); next = this.#nodes.after(next)) all.push(next);

    const index = all.indexOf(this.#detour.origin);
    if (index > 0) {
      const [detour] = all.splice(index, 1);
      all.splice(performance.now() < this.#detour.untilMs ? 0 : 1, 0, detour);
    }

    const [first, ...spares] = all;
    const turn = (this.#failedRounds * (NODES_MAX - 1)) % spares.length;
    return [first, ...spares.slice(turn), ...spares.slice(0, turn)].slice(0, NODES_MAX);
  }
}

/** @param {number} pageMs */
async function sleepUntil(pageMs) {
  const leftMs = pageMs - performance.now();
  if (leftMs > 0) await new Promise((resolve) => setTimeout(resolve, leftMs));
}
