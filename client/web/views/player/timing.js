// The player's buttons for an episode's speed and for the sleep timer.

import { local, SPEEDS } from '../../local/deck.js';
import { hasAccount, player } from '../../state/app.js';
import { currentEpisode, isEpisode } from '../../state/current.js';
import { deck, decks } from '../../state/deck.js';
import { playEpisodeHere } from '../../state/episodes.js';
import { controlled, remoteAction } from '../../state/remote.js';
import { setSleep, sleep } from '../../state/sleep.js';
import { sound } from '../../state/sound.js';
import { visit } from '../../state/visit.js';
import { speakerName } from '../../texts.js';
import { button, h, iconButton, link, live } from '../../ui/dom.js';
import { duration } from '../../ui/format.js';
import { icon } from '../../ui/icons.js';
import { attempt, dialog, toast } from '../../ui/overlays.js';

const SLEEP_MINUTES = [5, 10, 15, 20, 30, 45, 60, 90];
const MINUTE_MS = 60_000;
const NS_PER_MS = 1e6;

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

  dialog('Speed', ({ close }) => {
    const presets = SPEEDS.map((speed) => {
      const onclick = () => {
        close();
        choose(speed);
      };
      return button(`${speed}×`, onclick, { ariaPressed: `${speed === deck().rate}` });
    });
    const about = decks.local ? 'For podcasts and audiobooks.' : 'At another speed, it plays on this device only.';
    return [h('p', 'quiet', about), h('div', 'presets', presets)];
  });
}

/**
 * Describes the effect of the sleep timer.
 * @param {ReturnType<typeof remoteAction>} action Null unless this page is a remote control.
 */
function effectOf(action) {
  if (action === 'mute') {
    const speakers = controlled();
    return `Mutes ${speakers.length === 1 ? speakerName(speakers[0].name) : 'your speakers'}`;
  }
  return action === 'pause' || !deck().isShared ? 'Pauses' : 'Mutes this device';
}

/**
 * Describes when the sleep timer ends.
 * @param {number | 'song'} leftMs
 */
function timeOf(leftMs) {
  if (leftMs === 'song') return `at the end of this ${isEpisode() ? 'episode' : 'song'}`;
  return `in ${duration(Math.max(MINUTE_MS, leftMs))}`;
}

/** Describes the sleep timer that is running, or returns an empty string if there is none. */
export function sleepState() {
  // This page runs the timer.
  const { until } = sleep;
  if (until) {
    const action = remoteAction();
    const when = timeOf(until === 'song' ? until : until - Date.now());
    return `${effectOf(action)} ${when}${action ? ', if this page stays open' : ''}`;
  }

  // The cluster runs the timer.
  const timer = sound.speaker?.sleep;
  if (!timer) return '';
  if (timer.room !== visit.code) return 'It is set for another room';
  const nowNs = player.nowNs();
  const effect = effectOf(timer.mutes ? 'mute' : 'pause');
  if (timer.after_song) return `${effect} ${timeOf('song')}`;
  return nowNs === null ? `${effect} later` : `${effect} ${timeOf(timer.at_ms - nowNs / NS_PER_MS)}`;
}

/** Describes what a new sleep timer would do. */
function aboutSleep() {
  const action = remoteAction();
  const mayClose = action && sound.speaker ? ' You can close this page meanwhile.' : '';
  if (action === 'pause' && deck().isShared) return `Pauses the music for everybody in the room.${mayClose}`;
  if (!deck().isShared && action !== 'mute') return `Pauses what is playing.${mayClose}`;
  return `${effectOf(action)}. The jam goes on for the others.${mayClose}`;
}

export const sleepButton = () =>
  live(undefined, sleepState, () =>
    iconButton('moon', ['Sleep timer', sleepState()].filter(Boolean).join(': '), chooseSleep, {
      id: 'sleep',
      ariaPressed: `${!!sleepState()}`,
    }),
  );

export function chooseSleep() {
  const about = () => sleepState() || aboutSleep();
  /** @param {Parameters<typeof setSleep>[0]} value */
  const set = async (value) => {
    await setSleep(value);
    toast(sleepState() || 'The sleep timer is off');
  };

  dialog('Sleep timer', ({ close, signal }) => {
    /**
     * @param {string} label
     * @param {Parameters<typeof setSleep>[0]} value
     */
    const choice = (label, value, className = '') => {
      const onclick = () => {
        close();
        attempt(() => set(value));
      };
      return button(label, onclick, { className });
    };
    return [
      live(signal, about, about, h('p', 'quiet')),
      h(
        'div',
        'presets',
        SLEEP_MINUTES.map((minutes) => choice(`${minutes} min`, minutes)),
        !deck().live && choice(`End of this ${isEpisode() ? 'episode' : 'song'}`, 'song', 'whole'),
        !!sleepState() && choice('Turn off', null, 'whole danger'),
      ),
      hasAccount() && link('/speakers', 'button', icon('bell'), 'Set an alarm'),
    ];
  });
}
