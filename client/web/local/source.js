// Where the media element gets a song: from its download, or in ranges from a node.

import { failureOf, UNANSWERED } from '../net/failure.js';
import { downloadOf, urlOf } from '../offline/store.js';
import { playsOpus } from '../sound/opus.js';
import { nodes } from '../state/app.js';
import { loadEpisode } from '../state/current.js';
import { sound } from '../state/sound.js';

/** @typedef {{url: string, origin: string, file?: string, isEpisode: boolean, startMs: number}} Source `file` names a download. */

const PROBE_TIMEOUT_MS = 5_000;
/** As the lowest rendition. */
const SAVER_KBPS = 24;

/**
 * Rejects with a failure.
 * @param {import('./queue.js').Item} item
 * @param {boolean} isConverted For an original that this browser can't play.
 * @returns {Promise<Source>}
 */
export async function openSource({ song, isEpisode = false }, isConverted = false) {
  const file = downloadOf(song.id);
  const episode = file ? isEpisode && (await loadEpisode(song.id).catch(() => null)) : await loadEpisode(song.id);
  const about = { isEpisode: isEpisode || !!episode, startMs: episode && !episode.finished ? episode.position_ms : 0 };
  if (file) return { ...about, url: await urlOf(file), origin: '', file: file.name };
  const { ticket } = await nodes.post('/web/ticket', { song: song.id });
  const query = new URLSearchParams({ ...(ticket && { ticket }), ...(isConverted && { format: 'opus' }) });
  if (sound.savesData && playsOpus()) query.set('kbps', `${SAVER_KBPS}`);
  return { ...about, url: `${nodes.origin}/web/sound/${song.id}?${query}`, origin: nodes.origin };
}

/** @param {Source | null | undefined} source */
export function closeSource(source) {
  if (source?.file) URL.revokeObjectURL(source.url);
}

/** A media element does not say why a stream has failed. Null: the node does send it. @param {Source} source */
export async function diagnose({ url, origin }) {
  const failure = await fetch(url, { headers: { range: 'bytes=0-0' }, signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) })
    .then(async (it) => (it.ok ? null : failureOf(it.status, (name) => it.headers.get(name), await it.text())))
    .catch(() => UNANSWERED);
  if (failure) await nodes.recover(origin, failure);
  return failure;
}
