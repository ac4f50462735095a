// An episode's chapters and notes.

import { mayAdd } from '../../state/adding.js';
import { deck } from '../../state/deck.js';
import { isCurrent, playEpisode } from '../../state/episodes.js';
import { visit } from '../../state/visit.js';
import { h, lines, live, section } from '../../ui/dom.js';
import { t, tIn } from '../../ui/language.js';
import { minutes } from '../../ui/minutes.js';
import { attempt } from '../../ui/overlays.js';
import { followCues, markCurrent } from '../player/cues.js';

/** @import {Chapter, Episode} from '../../types.js' */

/**
 * @param {Chapter} chapter
 * @param {number} index
 */
export const chapterTitle = ({ title }, index) => title || t('Chapter {{number}}', { number: index + 1 });

/**
 * @param {AbortSignal} signal
 * @param {Episode} episode
 */
export function episodeDetails(signal, episode) {
  const { chapters, notes } = episode;
  const mayJump = () => (isCurrent(episode) ? deck().may('seek') : !visit.isParty && mayAdd('now'));
  const build = (/** @type {AbortSignal} */ signal) => {
    const rows = chapters.map((chapter, index) => {
      const onclick = () => attempt(() => playEpisode(episode, chapter.start_ms));
      const parts = [lines(chapterTitle(chapter, index)), h('span', 'number quiet', minutes(chapter.start_ms))];
      return h('li', 'row', mayJump() ? h('button', { className: 'main', onclick }, parts) : parts);
    });
    if (isCurrent(episode)) followCues(signal, chapters, (first, end) => markCurrent(rows, first, end));
    return rows;
  };

  const key = () => [isCurrent(episode), mayJump()];
  return [
    chapters.length > 0 && section(t('Chapters'), null, live(signal, key, build, h('ol', { id: 'chapters' }))),
    notes && section(tIn('episode', 'Notes'), null, h('p', { id: 'notes', className: 'prose', dir: 'auto' }, notes)),
    chapters.length === 0 && !notes && h('p', 'quiet', t('This episode has no chapters.')),
  ];
}
