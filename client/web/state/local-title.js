// Tells the account's other pages what this one plays outside any room, and pauses that when one of them asks.

import { shownTitle } from '../texts.js';
import { events, rpc } from './app.js';
import { decks } from './deck.js';
import { sound } from './sound.js';

/** A title has 300 bytes at most. */
const TITLE_CHARS_MAX = 75;
/** After a failure. */
const RETRY_MS = { later: 2_000, refused: 600_000 };

export function reportLocalTitle() {
  let dueMs = 0;
  events.addEventListener('tick', async () => {
    const { speaker } = sound;
    const row = speaker?.list.find(({ id }) => id === speaker.id);
    if (!speaker || !row || performance.now() < dueMs) return;

    if (row.is_asked_to_stop_local && decks.local?.isPlaying) decks.local.toggle();
    const title = currentTitle();
    if (title === row.local_title) return;

    dueMs = Infinity;
    try {
      await rpc('Speakers/Adjust', { speaker: row.id, local_title: title });
      await speaker.refresh();
      dueMs = 0;
    } catch (failure) {
      const isRefused = /** @type {import('../api.js').Failure} */ (failure).outcome === 'refused';
      dueMs = performance.now() + (isRefused ? RETRY_MS.refused : RETRY_MS.later);
    }
  });
}

function currentTitle() {
  const song = decks.local?.isPlaying && decks.local.song;
  if (!song) return '';
  return [...shownTitle(song).replace(/\p{Cc}/gu, ' ')].slice(0, TITLE_CHARS_MAX).join('').trim();
}
