// Fetches one song into the store, from where an earlier attempt stopped.

import { failureOf, needsToken, UNANSWERED } from '../net/failure.js';
import { playsOpus } from '../sound/media-formats.js';
import { nodes } from '../state/app.js';
import { t } from '../ui/language.js';
import { append, removeFiles, stored, urlOf } from './store.js';

/** @import {Failure} from '../api.js' */
/** @import {FileInfo, Song} from './store.js' */
/** @typedef {{song: Song, kbps: number, bytesMax: number, signal: AbortSignal}} Wanted */

const PART_BYTES = 1 << 19;
/** A node encodes all of a song before it answers. */
const TIMEOUT_MS = { answer: 600_000, idle: 20_000, probe: 3_000 };
const TRIES = 4;
const RETRY_MS = 500;
/** The bitrate to which an original is converted if this browser can't play it. */
const CONVERTED_KBPS = 320;
const PARTIAL_CONTENT = 206;

export const FULL = {
  outcome: 'refused',
  message: t('The next song does not fit into the size limit. Raise it, choose a lower quality, or remove a download.'),
};

/**
 * Rejects with a failure.
 * @param {Wanted} wanted
 */
export async function fetchSong(wanted) {
  let info = await retrying(wanted, stored.files.get(wanted.song.file)?.isConverted ?? false);
  if (await isUnplayable(info)) {
    await removeFiles([info.name]);
    if (!playsOpus()) throw { outcome: 'refused', message: t('This browser cannot play its format.') };
    info = await retrying(wanted, true);
  }
  await append({ ...info, isComplete: true });
}

/**
 * @param {Wanted} wanted
 * @param {boolean} isConverted
 */
async function retrying(wanted, isConverted) {
  for (let tries = 1; ; tries += 1) {
    const { origin } = nodes;
    const attempt = new AbortController();
    wanted.signal.throwIfAborted();
    wanted.signal.addEventListener('abort', () => attempt.abort(), { signal: attempt.signal });

    try {
      return await transfer(wanted, isConverted, attempt);
    } catch (caught) {
      const failure = /** @type {Failure} */ (caught);
      const isFinal = caught instanceof Error || (failure.outcome === 'refused' && !needsToken(failure));
      if (isFinal || tries === TRIES || wanted.signal.aborted) throw failure;
      await nodes.recover(origin, failure);
      await new Promise((resolve) => setTimeout(resolve, Math.max(RETRY_MS, failure.wait_ms ?? 0)));
    } finally {
      attempt.abort();
    }
  }
}

/**
 * @param {Wanted} wanted
 * @param {boolean} isConverted
 * @param {AbortController} attempt
 */
async function transfer({ song, kbps, bytesMax }, isConverted, attempt) {
  let info = stored.files.get(song.file);
  if (info && info.stored === info.bytes) return info;

  const query = isConverted ? `kbps=${kbps || CONVERTED_KBPS}&format=opus` : `kbps=${kbps}`;
  // With a range, browsers ask for no compression, so a proxy leaves the length in the answer.
  const range = `bytes=${info?.stored ?? 0}-`;
  const headers = { ...nodes.headers(), range, ...(info && { 'if-range': info.etag }) };
  const asked = fetch(`${nodes.origin}/web/sound/${song.id}?${query}`, { headers, signal: attempt.signal });
  const answer = await within(TIMEOUT_MS.answer, attempt, asked);
  if (!answer) throw UNANSWERED;

  const header = (/** @type {string} */ name) => answer.headers.get(name) ?? '';
  if (!answer.ok) throw failureOf(answer.status, header, await answer.text());

  // Unless the node has resumed the stored file, the download starts over.
  if (!info || answer.status !== PARTIAL_CONTENT) {
    const etag = header('etag');
    const type = header('content-type');
    const bytes = Number(header('content-length'));
    if (!bytes) {
      throw { outcome: 'refused', message: t('A proxy has removed its length. Ask the host not to compress audio.') };
    }
    info = { name: song.file, etag, type, bytes, stored: 0, isConverted, isComplete: false };
  }
  if (info.bytes > bytesMax) throw FULL;

  const reader = answer.body?.getReader();
  while (info.stored < info.bytes) {
    const part = reader && (await readPart(reader, attempt));
    if (!part?.size) throw UNANSWERED;
    info = await append(info, part);
  }
  return info;
}

/**
 * Reads the next part, which is short or empty if the transfer has ended.
 * @param {ReadableStreamDefaultReader<Uint8Array<ArrayBuffer>>} reader
 * @param {AbortController} attempt
 */
async function readPart(reader, attempt) {
  const chunks = [];
  let bytes = 0;
  while (bytes < PART_BYTES) {
    const read = await within(TIMEOUT_MS.idle, attempt, reader.read());
    const chunk = read?.value;
    if (!chunk) break;
    chunks.push(chunk);
    bytes += chunk.length;
  }
  return new Blob(chunks);
}

/**
 * Null if the network fails or takes too long.
 * @template T
 * @param {number} ms
 * @param {AbortController} attempt
 * @param {Promise<T>} step
 */
function within(ms, attempt, step) {
  const timer = setTimeout(() => attempt.abort(), ms);
  return step.catch(() => null).finally(() => clearTimeout(timer));
}

/**
 * Some browsers load nothing without a tap. The song then counts as playable.
 * @param {FileInfo} info
 */
async function isUnplayable(info) {
  const probe = new Audio(await urlOf(info));
  await new Promise((resolve) => {
    probe.onloadedmetadata = resolve;
    probe.onerror = resolve;
    setTimeout(resolve, TIMEOUT_MS.probe);
  });

  const { error, src } = probe;
  probe.removeAttribute('src');
  probe.load();
  URL.revokeObjectURL(src);
  return !!error;
}
