// The current song in the tab's title and on the lock screen, and the buttons there and on a headset.

import { attempt } from '../ui/overlays.js';
import { changed, changes, events, player } from './app.js';
import { control } from './commands.js';
import { coverUrl } from './covers.js';
import { currentEpisode } from './current.js';
import { deck, decks } from './deck.js';
import { sound } from './sound.js';
import { visit } from './visit.js';

export const JUMP_SECS = { back: 15, forward: 30 };

/** Alone it pauses the music, and in a jam it mutes this device. Android also sends it when headphones are unplugged. */
export async function pauseForMe() {
  if (decks.local) return void (decks.local.isPlaying && decks.local.toggle());
  if (visit.isJam || (visit.isPlaying && !(await control('pause')))) {
    sound.mute(true);
    // The page then offers to turn the sound back on.
    sound.isInterrupted = true;
  }
  // While the element plays, the system ignores `playbackState`, and its button sends another pause.
  player.release();
}

function resume() {
  const isMutedJam = visit.isJam && sound.isMuted;
  sound.mute(false);
  if (deck().isPlaying) return;
  if (decks.local) decks.local.toggle();
  // Unlike `control`, this waits for the socket, which a sleeping phone has lost.
  else if (visit.may('pause') && !isMutedJam)
    attempt(() => visit.room?.send({ kind: 'play', entry: visit.current?.entry ?? 0 }));
}

export function startLockScreen() {
  const [isNewSong, isNewText, isNewState, isNewPosition, areNewActions] = Array.from({ length: 5 }, changes);
  let cover = '';
  events.addEventListener('tick', () => {
    const { live, isPlaying, isShared, positionMs, rate } = deck();
    const song = live ?? deck().song;
    const [isHere, sounds] = [player.state !== 'remote', isPlaying && !!song && !sound.isMuted];
    const title = [song?.title, (!decks.local && visit.state?.name) || 'Jam'].filter(Boolean).join(' · ');
    if (document.title !== title) document.title = title;
    if (isNewState([isHere, sounds, isPlaying]) && isHere) {
      if (sounds) player.wake();
      // In a jam the page stays awake, since somebody else may resume.
      else if (!isPlaying && !isShared) player.release();
    }
    const session = navigator.mediaSession;
    if (!session) return;
    if (isNewSong(song?.id ?? '')) {
      cover = '';
      if (song && !live)
        coverUrl(song, 600).then((url) => {
          if (deck().song?.id === song.id) cover = url;
          changed();
        });
    }
    const [album, artwork] = [isShared ? visit.state?.name : song?.album, cover ? [{ src: cover }] : []];
    const text = { title: song?.title ?? 'Nothing is playing', artist: song?.artist, album, artwork };
    if (isNewText(text)) session.metadata = new MediaMetadata(text);
    session.playbackState = sounds ? 'playing' : 'paused';
    // The system advances the position by itself, so it is told only of jumps.
    const anchorSecs = Math.round((positionMs - (sounds ? performance.now() * rate : 0)) / 1000);
    if (isNewPosition([anchorSecs, song?.length_ms, rate, isHere])) {
      const duration = (song?.length_ms ?? 0) / 1000;
      const position = Math.max(0, Math.min(duration, positionMs / 1000));
      session.setPositionState?.(duration ? { duration, position, playbackRate: rate } : undefined);
    }
    const handlers = Object.entries(actions());
    if (!areNewActions([isHere, handlers.map(([, handler]) => !handler)])) return;
    for (const [action, handler] of handlers)
      session.setActionHandler(/** @type {MediaSessionAction} */ (action), handler || null);
  });
  changed();
}

/** False hides a button. @returns {Partial<Record<MediaSessionAction, MediaSessionActionHandler | false>>} */
function actions() {
  // A thumb in a pocket must not seek for a whole party.
  const seeks = deck().may('seek') && !deck().isShared;
  const jumps = seeks && !!(deck().isEpisode ?? currentEpisode().value);
  const jump = (/** @type {number} */ secs) => deck().seek(deck().positionMs + 1000 * secs);
  return {
    play: resume,
    pause: pauseForMe,
    nexttrack: deck().may('skip') && (() => deck().skip()),
    previoustrack: deck().may('back') && !deck().live && (() => deck().back()),
    seekto: seeks && (({ seekTime = 0 }) => deck().seek(1000 * seekTime)),
    seekbackward: jumps && (({ seekOffset = JUMP_SECS.back }) => jump(-seekOffset)),
    seekforward: jumps && (({ seekOffset = JUMP_SECS.forward }) => jump(seekOffset)),
  };
}
