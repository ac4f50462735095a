// The player's parts for lyrics and episodes. They are added after the first sound.

import { currentPath, go } from '../../state/address.js';
import { startSavingPositions } from '../../state/bookmarks.js';
import { currentEpisode, currentLyrics, isEpisode } from '../../state/current.js';
import { deck } from '../../state/deck.js';
import { JUMP_SECS } from '../../state/lock-screen.js';
import { visit } from '../../state/visit.js';
import { button, h, iconButton, link, live, write } from '../../ui/dom.js';
import { chapterTitle } from '../podcasts/details.js';
import { followCues, liveScope } from './cues.js';
import { isExpanded, slots } from './player.js';

export function startCaptions() {
  startSavingPositions();
  const showsEpisode = () => !visit.isWall && isEpisode();
  const isOpen = () => currentPath() === '/lyrics' && !isExpanded();
  let returnPath = '/';
  const toggle = () => {
    if (currentPath() !== '/lyrics') returnPath = currentPath() + (isExpanded() ? '' : location.search);
    go(isOpen() ? returnPath : '/lyrics');
  };
  live(
    undefined,
    () => [showsEpisode(), isOpen()],
    () =>
      iconButton('lyrics', showsEpisode() ? 'Chapters and notes' : 'Lyrics', toggle, {
        id: 'open-lyrics',
        ariaPressed: `${isOpen()}`,
      }),
    slots.lyrics,
  );
  const jumps = () => showsEpisode() && deck().may('seek');
  live(undefined, jumps, () => jumps() && jumpButton('rewind', `−${JUMP_SECS.back}`, -JUMP_SECS.back), slots.rewind);
  live(
    undefined,
    jumps,
    () => jumps() && jumpButton('forward', `+${JUMP_SECS.forward}`, JUMP_SECS.forward),
    slots.forward,
  );
  const key = () => isExpanded() && [currentLyrics().key, !currentLyrics().value, !currentEpisode().value];
  liveScope(undefined, key, (signal) => isExpanded() && caption(signal), slots.caption);
}

/** @param {string} id @param {string} text @param {number} secs */
const jumpButton = (id, text, secs) =>
  button(text, () => deck().seek(deck().positionMs + 1000 * secs), {
    id,
    className: 'round',
    ariaLabel: `${text} seconds`,
  });

/** The current line or chapter, which leads to all of them. @param {AbortSignal} signal */
function caption(signal) {
  const lyrics = currentLyrics().value;
  const chapters = currentEpisode().value?.chapters.map((it, at) => ({ ...it, text: chapterTitle(it, at) }));
  const cues = chapters ?? (lyrics?.synced ? lyrics.lines : []);
  if (cues.length === 0) return null;
  const text = h('bdi', '');
  followCues(signal, cues, (first, end) => write(text, (end > 0 && cues[first].text) || '♪'));
  return link('/lyrics', 'caption strong', text);
}
