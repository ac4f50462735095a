// What Home shows of podcasts. It imports none of their views, which would delay Home.

import { rpc } from '../../state/app.js';
import { cover } from '../../ui/cover.js';
import { lines, link } from '../../ui/dom.js';
import { duration } from '../../ui/format.js';
import { pathOf } from '../library/rows.js';

/** @import {Episode} from '../../types.js' */

/** @param {Episode} episode */
export function remaining({ song, finished, position_ms: positionMs }) {
  const left = duration(Math.max(60_000, (song.length_ms ?? 0) - positionMs));
  return finished ? 'Played' : positionMs > 0 ? `${left} left` : left;
}

/** The episode that was heard last of each of two shows, by the show's id. */
export async function startedTiles() {
  /** @type {Map<string | undefined, HTMLElement>} */
  const tiles = new Map();
  for (const episode of (await rpc('Podcasts/List', { id: 'started', offset: 0, limit: 6 })).episodes) {
    const { song } = episode;
    if (tiles.size === 2 || tiles.has(song.album_id)) continue;
    const parts = [cover({ ...song, type: 'podcasts' }), lines(song.title, remaining(episode), song.album)];
    tiles.set(song.album_id, link(pathOf({ type: 'episode', id: song.id }), 'tile', parts));
  }
  return tiles;
}
