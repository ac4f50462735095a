// Sends a playlist file to a node, which answers with what importing it would save.

import { withText } from '../phrases.js';
import { t } from '../ui/language.js';
import { failureOf, UNANSWERED } from './failure.js';

/** @import {Failure} from '../api.js' */
/** @import {ImportPreview} from '../calls.js' */
/** @import {Nodes} from './nodes.js' */

const FILE_BYTES_MAX = 64 << 20;
/** The node's limits on waiting, receiving and matching, and a margin. */
const TIMEOUT_MS = 190_000;
const TRIES = 3;

/**
 * Changes nothing, so it tries other nodes too. Rejects with a failure.
 * @param {Nodes} nodes
 * @param {File} file
 * @param {string} path The file's name, after the folders that were dropped with it.
 * @param {string} user The name of somebody without a login.
 * @returns {Promise<ImportPreview>}
 */
export async function previewImport(nodes, file, path, user) {
  if (/\.zip$/i.test(path)) throw new Error(t('It is a ZIP archive; unpack it, and import the files in it.'));
  if (file.size > FILE_BYTES_MAX)
    throw new Error(t('It is larger than {{limit}} MiB; split it.', { limit: FILE_BYTES_MAX >> 20 }));
  // A file that has changed since it was chosen can't be read, which `fetch` would report as a network error.
  await file.slice(0, 1).arrayBuffer().catch(unreadable);

  for (let tries = 1; ; tries += 1) {
    const { origin } = nodes;
    try {
      const headers = { ...nodes.headers(), 'jam-file-name': encodeURIComponent(path) };
      return await post(`${origin}/web/import?user=${encodeURIComponent(user)}`, headers, file);
    } catch (caught) {
      const failure = /** @type {Failure} */ (caught);
      const isFinal = failure.outcome === 'refused' && failure.code !== 'token_expired';
      if (isFinal || tries === TRIES) throw await withText(failure);
      await nodes.recover(origin, failure);
      await new Promise((resolve) => setTimeout(resolve, failure.wait_ms ?? 0));
    }
  }
}

/**
 * @param {string} url
 * @param {Record<string, string>} headers
 * @param {File} body
 */
async function post(url, headers, body) {
  const unanswered = () => Promise.reject(UNANSWERED);
  const request = { method: 'POST', headers, body, signal: AbortSignal.timeout(TIMEOUT_MS) };
  const answer = await fetch(url, request).catch(unanswered);
  if (answer.ok) return answer.json().catch(unanswered);
  throw failureOf(answer.status, (name) => answer.headers.get(name), await answer.text().catch(unanswered));
}

function unreadable() {
  throw new Error(t('It cannot be read; choose it again.'));
}
