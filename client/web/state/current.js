// The current entry's lyrics, and its chapters if it is an episode. Each is fetched when it is first read.

import { changed, isGuest, rpc } from './app.js';
import { deck } from './deck.js';
import { visit } from './visit.js';

/** @import {Episode, Lyrics} from '../types.js' */

const RETRY_MS = 5_000;
/** The waits before a pending answer is asked for again, which double. */
const PENDING_MS = { first: 1_000, max: 30_000 };

/**
 * Returns a getter for something about the current song. While that loads, the result has no value and no failure.
 * @template Value
 * @param {(id: string) => Promise<Value>} load
 * @param {(value: Value) => boolean} [isPending] Whether a later answer may differ.
 */
function ofCurrent(load, isPending) {
  /** @type {{key: string, retryMs: number, waitMs?: number, value?: Value, failure?: unknown}} */
  let found = { key: '', retryMs: 0 };
  return () => {
    const { song, key } = deck();
    if (key !== found.key) found = { key, retryMs: 0 };

    const result = found;
    if (song && result.retryMs <= performance.now()) {
      result.retryMs = Infinity;
      const onLoaded = (/** @type {Value} */ value) => {
        Object.assign(result, { value, failure: undefined });
        if (!isPending?.(value)) return;

        result.waitMs = Math.min(result.waitMs ? 2 * result.waitMs : PENDING_MS.first, PENDING_MS.max);
        setTimeout(() => expire(result), result.waitMs);
      };
      load(song.id)
        .then(onLoaded, (failure) => Object.assign(result, { failure, retryMs: performance.now() + RETRY_MS }))
        .then(changed);
    }
    return result;
  };
}

/**
 * Makes a getter's result load again when it is next read.
 * @param {{retryMs: number}} result
 */
export function expire(result) {
  result.retryMs = 0;
  changed();
}

/**
 * @param {string} id
 * @returns {Promise<Lyrics>}
 */
export const loadLyrics = (id) => rpc('Lyrics/Get', { id, room: isGuest() ? visit.code : '' });

/**
 * Resolves with null for music.
 * @param {string} id
 * @returns {Promise<Episode | null>}
 */
export const loadEpisode = async (id) => (await rpc('Podcasts/List', { id })).episodes[0] ?? null;

export const currentLyrics = ofCurrent(loadLyrics, (lyrics) => lyrics.pending);
export const currentEpisode = ofCurrent(loadEpisode);

/** A room does not know this, because an episode may be private. So the library is asked, as this user. */
export const isEpisode = () => !!(deck().isEpisode ?? currentEpisode().value);
