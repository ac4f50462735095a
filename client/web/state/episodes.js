// Plays episodes, either on this device at any speed or in the room.

import { LocalQueue } from '../local/queue.js';
import { isAlone, playHere } from '../local/routing.js';
import { add, mayAdd } from './adding.js';
import { hasAccount, rpc } from './app.js';
import { setPosition } from './bookmarks.js';
import { currentEpisode } from './current.js';
import { deck, decks } from './deck.js';
import { sound } from './sound.js';
import { visit } from './visit.js';

/** @import {Episode} from '../types.js' */

const PAGE_PARTS = 500;

/** @param {Episode} episode */
export const isCurrent = ({ song }) => (decks.local ?? currentEpisode().value)?.song?.id === song.id;

/**
 * Call it inside a tap. For a lone listener the episode plays now, and a book continues with its next part. At a party,
 * it joins the queue.
 * @param {Episode} episode
 * @param {number} [fromMs] Without it, the episode resumes.
 */
export async function playEpisode(episode, fromMs) {
  const { song, book } = episode;
  if (isCurrent(episode)) {
    if (!decks.local) sound.listenIfAlone();
    if (fromMs !== undefined && !(await deck().seek(fromMs))) return;
    if (!deck().isPlaying && deck().may('pause')) await deck().toggle();
    return;
  }

  if (isAlone()) return playEpisodeHere(episode, fromMs);

  if (fromMs !== undefined) await setPosition(song.id, { position_ms: fromMs });
  if (visit.isParty || !mayAdd('now')) await add(song);
  else if (book && song.album_id) await add({ ...song, id: song.album_id }, { when: 'now', first: song.id });
  else await add(song, { when: 'now' });
}

/**
 * Plays on this device, outside any room. Call it inside a tap.
 * @param {Episode} episode
 * @param {number} [fromMs]
 */
export const playEpisodeHere = ({ song, book }, fromMs) =>
  playHere(async () => {
    learnNodes();
    const parts = book && song.album_id ? await partsOf(song.album_id) : [];
    const index = parts.findIndex(({ id }) => id === song.id);
    const items = (index < 0 ? [song] : parts).map((song) => ({ song, isEpisode: true }));
    return new LocalQueue({ id: song.album_id, title: song.album }, items, Math.max(0, index));
  }, fromMs);

/** Opens the personal room if it can. Only a room's socket names the other nodes, which a stream needs for failover. */
async function learnNodes() {
  if (visit.room || !hasAccount()) return;
  const personal = await rpc('Speakers/PersonalRoom').catch(() => null);
  if (personal && !visit.room) await visit.open(personal.room, { isResumed: true });
}

/**
 * All parts of a book.
 * @param {string} id
 */
export async function partsOf(id) {
  /** @type {Episode['song'][]} */
  const parts = [];
  for (;;) {
    const { episodes, total } = await rpc('Podcasts/List', { id, offset: parts.length, limit: PAGE_PARTS });
    parts.push(...episodes.map(({ song }) => song));
    if (episodes.length === 0 || parts.length >= total) return parts;
  }
}
