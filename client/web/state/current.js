// The current entry's lyrics, and its chapters if it is an episode. Each is fetched when it is first read.

import { changed, isGuest, rpc } from './app.js';
import { deck } from './deck.js';
import { visit } from './visit.js';

/** @import {Episode, Lyrics} from '../types.js' */

const RETRY_MS = 5_000;

/**
 * Returns a getter for something about the current song. While that loads, the result has no value and no failure.
 * @template Value
 * @param {(id: string) => Promise<Value>} load
 */
function ofCurrent(load) {
  /** @type {{key: string, retryMs: number, value?: Value, failure?: unknown}} */
  let found = { key: '', retryMs: 0 };
  return () => {
    const { song, key } = deck();
    if (key !== found.key) found = { key, retryMs: 0 };

    const result = found;
    if (song && result.retryMs <= performance.now()) {
      result.retryMs = Infinity;
      load(song.id)
        .then(
          (value) => Object.assign(result, { value, failure: undefined }),
          (failure) => Object.assign(result, { failure, retryMs: performance.now() + RETRY_MS }),
        )
        .then(changed);
    }
    return result;
  };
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

export const currentLyrics = ofCurrent(loadLyrics);
export const currentEpisode = ofCurrent(loadEpisode);

/** A room does not know this, because an episode may be private. So the library is asked, as this user. */
export const isEpisode = () => !!(deck().isEpisode ?? currentEpisode().value);
