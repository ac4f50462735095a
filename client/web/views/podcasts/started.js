// Home's tiles for started episodes. This module imports none of the podcast views, because that would delay Home.

import { rpc } from '../../state/app.js';
import { cover } from '../../ui/cover.js';
import { episodeTitle } from '../../ui/default-names.js';
import { lines, link } from '../../ui/dom.js';
import { duration } from '../../ui/format.js';
import { t, tIn } from '../../ui/language.js';
import { pathOf } from '../library/rows.js';

/** @import {Episode} from '../../types.js' */

const MINUTE_MS = 60_000;
const TILES_MAX = 2;
const EPISODES_FETCHED = 6;

/**
 * How much of an episode is left, in words.
 * @param {Episode} episode
 */
export function remaining({ song, finished, position_ms: positionMs }) {
  if (finished) return tIn('episode', 'Played');
  const left = duration(Math.max(MINUTE_MS, (song.length_ms ?? 0) - positionMs));
  return positionMs > 0 ? t('{{duration}} left', { duration: left }) : left;
}

/**
 * For each of the shows that were heard last, a tile with its latest started episode. They are keyed by the show's id.
 */
export async function startedTiles() {
  const { episodes } = await rpc('Podcasts/List', { id: 'started', offset: 0, limit: EPISODES_FETCHED });

  /** @type {Map<string | undefined, HTMLElement>} */
  const tiles = new Map();
  for (const episode of episodes) {
    const { song } = episode;
    if (tiles.size === TILES_MAX || tiles.has(song.album_id)) continue;
    const parts = [cover({ ...song, type: 'podcasts' }), lines(episodeTitle(song), remaining(episode), song.album)];
    tiles.set(song.album_id, link(pathOf({ type: 'episode', id: song.id }), 'tile', parts));
  }
  return tiles;
}
