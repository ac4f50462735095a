// The player's buttons for an episode's speed and for the sleep timer.

import { local, SPEEDS } from '../../local/deck.js';
import { player } from '../../state/app.js';
import { currentEpisode, isEpisode } from '../../state/current.js';
import { deck, decks } from '../../state/deck.js';
import { playEpisodeHere } from '../../state/episodes.js';
import { controlled, remoteAction } from '../../state/remote.js';
import { setSleep, sleep } from '../../state/sleep.js';
import { sound } from '../../state/sound.js';
import { visit } from '../../state/visit.js';
import { speakerName } from '../../texts.js';
import { button, h, iconButton, live } from '../../ui/dom.js';
import { duration } from '../../ui/format.js';
import { attempt, dialog, toast } from '../../ui/overlays.js';

const SLEEP_MINUTES = [5, 10, 15, 20, 30, 45, 60, 90];

export function speedButton() {
  const label = () => !deck().isShared && isEpisode() && `${deck().rate}×`;
  return live(undefined, label, () => {
    const text = label();
    return text && button(text, chooseSpeed, { id: 'speed', className: 'plain', ariaLabel: `Speed: ${text}` });
  });
}

function chooseSpeed() {
  const choose = (/** @type {number} */ speed) => {
    const episode = currentEpisode().value;
    local.setSpeed(speed);
    if (!decks.local && episode && speed !== 1) attempt(() => playEpisodeHere(episode, deck().positionMs));
  };
  dialog('Speed', ({ close }) => [
    h('p', 'quiet', decks.local ? 'For podcasts and audiobooks.' : 'At another speed, it plays on this device only.'),
    h(
      'div',
      'presets',
      SPEEDS.map((it) => button(`${it}×`, () => [close(), choose(it)], { ariaPressed: `${it === deck().rate}` })),
    ),
  ]);
}

/** @param {ReturnType<typeof remoteAction>} action */
function effectOf(action) {
  if (action !== 'mute') return action || !deck().isShared ? 'Pauses' : 'Mutes this device';
  const speakers = controlled();
  return `Mutes ${speakers.length === 1 ? speakerName(speakers[0].name) : 'your speakers'}`;
}

/** @param {number | 'song'} leftMs */
const timeOf = (leftMs) =>
  leftMs === 'song'
    ? `at the end of this ${isEpisode() ? 'episode' : 'song'}`
    : `in ${duration(Math.max(60_000, leftMs))}`;

function sleepState() {
  const { until } = sleep;
  if (until) {
    const action = remoteAction();
    const when = timeOf(until === 'song' ? until : until - Date.now());
    return `${effectOf(action)} ${when}${action ? ', if this page stays open' : ''}`;
  }
  const kept = sound.speaker?.sleep;
  if (!kept) return '';
  if (kept.room !== visit.code) return 'It is set for another room';
  const nowNs = player.nowNs();
  const effect = effectOf(kept.mutes ? 'mute' : 'pause');
  if (kept.after_song) return `${effect} ${timeOf('song')}`;
  return nowNs === null ? `${effect} later` : `${effect} ${timeOf(kept.at_ms - nowNs / 1e6)}`;
}

function aboutSleep() {
  const action = remoteAction();
  const closed = action && sound.speaker ? ' You can close this page meanwhile.' : '';
  if (action === 'pause' && deck().isShared) return `Pauses the music for everybody in the room.${closed}`;
  if (!deck().isShared && action !== 'mute') return `Pauses what is playing.${closed}`;
  return `${effectOf(action)}. The jam goes on for the others.${closed}`;
}

export const sleepButton = () =>
  live(undefined, sleepState, () =>
    iconButton('moon', ['Sleep timer', sleepState()].filter(Boolean).join(': '), chooseSleep, {
      id: 'sleep',
      ariaPressed: `${!!sleepState()}`,
    }),
  );

function chooseSleep() {
  const about = () => sleepState() || aboutSleep();
  /** @param {Parameters<typeof setSleep>[0]} value */
  const set = async (value) => {
    await setSleep(value);
    toast(sleepState() || 'The sleep timer is off');
  };
  dialog('Sleep timer', ({ close, signal }) => {
    /** @param {string} label @param {Parameters<typeof setSleep>[0]} value */
    const choice = (label, value, className = '') =>
      button(label, () => [close(), attempt(() => set(value))], { className });
    return [
      live(signal, about, about, h('p', 'quiet')),
      h(
        'div',
        'presets',
        SLEEP_MINUTES.map((minutes) => choice(`${minutes} min`, minutes)),
        !deck().live && choice(`End of this ${isEpisode() ? 'episode' : 'song'}`, 'song', 'whole'),
        !!sleepState() && choice('Turn off', null, 'whole danger'),
      ),
    ];
  });
}
