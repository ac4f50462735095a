// The version of the app's files. A page keeps the one that it started with, and a node serves only its own.

import { t } from '../ui/language.js';
import { BASE } from './base.js';

const TIMEOUT_MS = 2_000;

/** The folder of this page's files, `…/web/app/VERSION/`. */
export const FILES_URL = new URL('../', import.meta.url).href;
/** This file has the `version` of the node's files, and their `names`. */
export const INDEX_PATH = `${BASE}/web/app/files.json`;

/** The error for a file that has not loaded. Its `code` is `outdated` if only a reload can help. */
export async function loadFailure() {
  const index = await fetch(INDEX_PATH, { signal: AbortSignal.timeout(TIMEOUT_MS) })
    .then((answer) => answer.json())
    .catch(() => null);
  if (!index?.version || FILES_URL.endsWith(`/${index.version}/`)) {
    return new Error(t('Part of the app did not load. Check your connection.'));
  }

  const error = new Error(t('The server has another version of Jam now. Reload the page to open this.'));
  return Object.assign(error, { code: 'outdated' });
}

/** @param {unknown} failure */
export const isOutdated = (failure) => /** @type {{code?: string}} */ (failure).code === 'outdated';
