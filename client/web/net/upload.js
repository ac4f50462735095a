// Sends a file to the cluster. Only XMLHttpRequest tells how far an upload has come.

import { failureOf, needsToken } from './failure.js';

/** The same bytes are the same song, so a repeat is harmless. */
const TRIES = 3;
/** Without progress. A node may let an upload wait a minute for its turn, and decodes all of a song before it answers. */
const TIMEOUT_MS = { sending: 70_000, checking: 180_000 };
/** A file's name may have 300 bytes, and a character has up to four. */
const NAME_CHARS_MAX = 75;

/**
 * Resolves with the track when a majority of the nodes has it. Rejects with a failure.
 * @param {import('./nodes.js').Nodes} nodes
 * @param {File} file
 * @param {(share: number) => void} progress From 0 to 1.
 * @returns {Promise<{track: string, title: string}>}
 */
export async function upload(nodes, file, progress) {
  /** The nodes that have no space for the file. @type {Set<string>} */
  const full = new Set();
  for (let tries = 1; ; tries += 1) {
    const { origin } = nodes;
    const request = new XMLHttpRequest();
    request.open('POST', `${origin}/web/songs`);
    const name = encodeURIComponent([...file.name].slice(-NAME_CHARS_MAX).join(''));
    for (const [key, value] of Object.entries({ ...nodes.headers(), 'jam-file-name': name })) {
      request.setRequestHeader(key, value);
    }
    let timer = setTimeout(() => request.abort(), TIMEOUT_MS.sending);
    request.upload.onprogress = ({ loaded, total }) => {
      clearTimeout(timer);
      timer = setTimeout(() => request.abort(), TIMEOUT_MS[loaded < total ? 'sending' : 'checking']);
      progress(loaded / total);
    };
    await new Promise((resolve) => {
      request.onloadend = resolve;
      request.send(file);
    });
    clearTimeout(timer);
    if (request.status === 200) return JSON.parse(request.responseText);
    const failure = failureOf(request.status, (name) => request.getResponseHeader(name), request.responseText);
    if (failure.code === 'disk_full' && !full.has(origin)) {
      full.add(origin);
      nodes.leave(origin);
      if (!full.has(nodes.origin)) continue;
    }
    if (tries >= TRIES + full.size || (failure.outcome === 'refused' && !needsToken(failure))) throw failure;
    await nodes.recover(origin, failure);
  }
}
