// The player's parts for lyrics and episodes. They are added after the first sound.

import { currentPath, go } from '../../state/address.js';
import { startSavingPositions } from '../../state/bookmarks.js';
import { currentEpisode, currentLyrics, isEpisode } from '../../state/current.js';
import { deck } from '../../state/deck.js';
import { JUMP_SECS } from '../../state/lock-screen.js';
import { visit } from '../../state/visit.js';
import { button, h, iconButton, link, live, write } from '../../ui/dom.js';
import { t } from '../../ui/language.js';
import { chapterTitle } from '../podcasts/details.js';
import { followCues } from './cues.js';
import { isExpanded, slots } from './player.js';

const showsEpisode = () => !visit.isWall && isEpisode();

export function startCaptions() {
  startSavingPositions();
  addLyricsButton();
  addJumpButtons();

  const key = () => isExpanded() && [currentLyrics().key, currentLyrics().value?.lines.length, !currentEpisode().value];
  live(undefined, key, (signal) => isExpanded() && caption(signal), slots.caption);
}

/** The button opens the lyrics, and a second tap returns to the previous view. */
function addLyricsButton() {
  const isOpen = () => currentPath() === '/lyrics' && !isExpanded();
  let returnPath = '/';
  const toggle = () => {
    if (currentPath() !== '/lyrics') returnPath = currentPath() + (isExpanded() ? '' : location.search);
    go(isOpen() ? returnPath : '/lyrics');
  };

  const build = () => {
    const label = showsEpisode() ? t('Chapters and notes') : t('Lyrics');
    return iconButton('lyrics', label, toggle, { id: 'open-lyrics', ariaPressed: `${isOpen()}` });
  };
  live(undefined, () => [showsEpisode(), isOpen()], build, slots.lyrics);
}

/** The buttons that jump back and forward in an episode. */
function addJumpButtons() {
  const mayJump = () => showsEpisode() && deck().may('seek');
  const rewind = () => mayJump() && jumpButton('rewind', `−${JUMP_SECS.back}`, -JUMP_SECS.back);
  const forward = () => mayJump() && jumpButton('forward', `+${JUMP_SECS.forward}`, JUMP_SECS.forward);
  live(undefined, mayJump, rewind, slots.rewind);
  live(undefined, mayJump, forward, slots.forward);
}

/**
 * @param {string} id
 * @param {string} text
 * @param {number} secs
 */
const jumpButton = (id, text, secs) =>
  button(text, () => deck().seek(deck().positionMs + 1000 * secs), {
    id,
    className: 'round',
    ariaLabel: t('{{seconds}} seconds', { seconds: text }),
  });

/**
 * The current line of the lyrics or the current chapter, as a link to all of them.
 * @param {AbortSignal} signal
 */
function caption(signal) {
  const lyrics = currentLyrics().value;
  const chapters = currentEpisode().value?.chapters.map((chapter, index) => ({
    ...chapter,
    text: chapterTitle(chapter, index),
  }));
  const cues = chapters ?? (lyrics?.synced ? lyrics.lines : []);
  if (cues.length === 0) return null;

  const text = h('bdi', '');
  followCues(signal, cues, (first, end) => write(text, (end > 0 && cues[first].text) || '♪'));
  return link('/lyrics', 'caption strong', text);
}
