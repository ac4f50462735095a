// Fetches segments from the HTTP cache that the nodes name. client/listener/src/songs/cdn.rs explains the rules and the
// numbers.

import { blake3 } from './blake3.js';

/** @import {Progress} from '../net/nodes.js' */
/** @import {Rendition} from './rendition.js' */

const TIMEOUT_MS = { least: 800, most: 4_000 };
const POLL_MS = 100;
const BACKOFF_MS = 30_000;
/** The size of a frame of PCM. Opus takes less, except in a segment of a few frames. */
const FRAME_BYTES = 4;
const OVERHEAD_BYTES = 65_536;

export class Cdn {
  /** This is 0 except between a failure and the next success. */
  #retryAtMs = 0;
  /** Renditions whose signature may have expired. @type {WeakSet<Rendition>} */
  #stale = new WeakSet();
  #nodes;
  #bufferedMs;

  /**
   * @param {import('../net/nodes.js').Nodes} nodes
   * @param {() => number} bufferedMs How much of the current song is buffered.
   */
  constructor(nodes, bufferedMs) {
    this.#nodes = nodes;
    this.#bufferedMs = bufferedMs;
  }

  /**
   * A verified segment with a node's headers, or null if a node has to be asked.
   * @param {Rendition} rendition
   * @param {number} index
   * @param {AbortSignal} [signal] Rejects with its reason, which is not held against the cache.
   * @param {Progress} [onProgress]
   */
  async segment(rendition, index, signal, onProgress) {
    const beganMs = performance.now();
    const abort = new AbortController();
    const isAvoided = this.#retryAtMs > 0 && (beganMs < this.#retryAtMs || this.#isUrgent());
    if (isAvoided || !rendition.headers.has('jam-cdn')) return null;

    signal?.addEventListener('abort', () => abort.abort());
    const timer = setInterval(() => {
      if (performance.now() - beganMs >= this.#timeoutMs()) abort.abort();
    }, POLL_MS);
    /** @type {Promise<null>} */
    const late = new Promise((resolve) => abort.signal.addEventListener('abort', () => resolve(null)));

    const download = this.#download(rendition, index, abort.signal, onProgress);
    const both = Promise.all([download, this.#hash(rendition, index)]);
    const verified = both.then(([bytes, hash]) => (bytes && blake3(bytes) === hash ? bytes : null));
    let hasNodeFailed = false;
    const bytes = await Promise.race([verified, late]).catch((failure) => {
      // Only a node's failure has an outcome.
      hasNodeFailed = 'outcome' in failure;
    });

    const backoffMs = abort.signal.aborted && this.#isUrgent() ? 0 : BACKOFF_MS;
    clearInterval(timer);
    abort.abort();
    signal?.throwIfAborted();

    if (bytes) {
      if (this.#retryAtMs <= performance.now()) this.#retryAtMs = 0;
      return { bytes: bytes.buffer, headers: rendition.headers };
    }

    if (!hasNodeFailed) this.#retryAtMs = Math.max(this.#retryAtMs, performance.now() + backoffMs);
    // A refusal without CORS headers looks like any other failure.
    this.#stale.add(rendition);
    return null;
  }

  #timeoutMs() {
    return Math.min(Math.max(this.#bufferedMs() / 2, TIMEOUT_MS.least), TIMEOUT_MS.most);
  }

  #isUrgent() {
    return this.#timeoutMs() === TIMEOUT_MS.least;
  }

  /**
   * @param {Rendition} rendition
   * @param {number} index
   * @param {AbortSignal} signal
   * @param {Progress} [onProgress]
   */
  async #download(rendition, index, signal, onProgress) {
    let answer = this.#stale.delete(rendition) ? null : await request(rendition, index, signal);
    if (!answer || answer.status === 401 || answer.status === 403) {
      rendition.headers = (await this.#nodes.get(`${rendition.path}/manifest.json`)).headers;
      answer = await request(rendition, index, signal);
    }
    if (answer?.status !== 200 || !answer.body) return null;

    const bytes = new Uint8Array(rendition.manifest.segments[index].frames * FRAME_BYTES + OVERHEAD_BYTES);
    const reader = answer.body.getReader();
    let length = 0;
    for (;;) {
      const { value } = await reader.read();
      if (!value) return bytes.slice(0, length);
      if (length + value.length > bytes.length) return null;
      bytes.set(value, length);
      length += value.length;
      onProgress?.(length, Number(answer.headers.get('content-length')));
    }
  }

  /**
   * @param {Rendition} rendition
   * @param {number} index
   */
  async #hash(rendition, index) {
    if (!rendition.isPcm) return rendition.manifest.segments[index].hash;
    return new TextDecoder().decode((await this.#nodes.get(`${rendition.pathOf(index)}/hash`)).bytes);
  }
}

/**
 * Asks the cache. The request has no custom headers, so it needs no preflight.
 * @param {Rendition} rendition
 * @param {number} index
 * @param {AbortSignal} signal
 */
function request(rendition, index, signal) {
  const url = rendition.headers.get('jam-cdn')?.replace(/\/audio\/\w+(?=\?)/, rendition.pathOf(index));
  return url ? fetch(url, { signal, credentials: 'omit', redirect: 'error', referrerPolicy: 'no-referrer' }) : null;
}
