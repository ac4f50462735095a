// What the current entry has besides its tags: lyrics, or an episode's chapters. Each is fetched when it is first read.

import { changed, isGuest, rpc } from './app.js';
import { deck } from './deck.js';
import { visit } from './visit.js';

/** @import {Episode, Lyrics} from '../types.js' */

const RETRY_MS = 5_000;

/**
 * While it loads, the result has neither a value nor a failure.
 * @template Value
 * @param {(id: string) => Promise<Value>} load
 */
function ofCurrent(load) {
  /** @type {{key: string, retryMs: number, value?: Value, failure?: unknown}} */
  let found = { key: '', retryMs: 0 };
  return () => {
    const { song, key } = deck();
    if (key !== found.key) found = { key, retryMs: 0 };
    const own = found;
    if (song && own.retryMs <= performance.now()) {
      own.retryMs = Infinity;
      load(song.id)
        .then(
          (value) => Object.assign(own, { value, failure: undefined }),
          (failure) => Object.assign(own, { failure, retryMs: performance.now() + RETRY_MS }),
        )
        .then(changed);
    }
    return own;
  };
}

/** @param {string} id @returns {Promise<Lyrics>} */
export const loadLyrics = (id) => rpc('Lyrics/Get', { id, room: isGuest() ? visit.code : '' });

/** Null if it is music. @param {string} id @returns {Promise<Episode | null>} */
export const loadEpisode = async (id) => (await rpc('Podcasts/List', { id })).episodes[0] ?? null;

export const currentLyrics = ofCurrent(loadLyrics);
export const currentEpisode = ofCurrent(loadEpisode);

/** A room does not know, because an episode may be private. The library answers for this user. */
export const isEpisode = () => !!(deck().isEpisode ?? currentEpisode().value);
