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
import { dialog } from '../../ui/dialogs.js';
import { button, h, iconButton, link, live } from '../../ui/dom.js';
import { duration } from '../../ui/format.js';
import { icon } from '../../ui/icons.js';
import { number, paragraph, t } from '../../ui/language.js';
import { attempt, toast } from '../../ui/overlays.js';

const SLEEP_MINUTES = [5, 10, 15, 20, 30, 45, 60, 90];
const MINUTE_MS = 60_000;
const NS_PER_MS = 1e6;

export function speedButton() {
  const label = () => !deck().isShared && isEpisode() && `${number(deck().rate)}×`;
  return live(undefined, label, () => {
    const text = label();
    return (
      text &&
      button(text, chooseSpeed, { id: 'speed', className: 'plain', ariaLabel: t('Speed: {{speed}}', { speed: text }) })
    );
  });
}

function chooseSpeed() {
  const choose = (/** @type {number} */ speed) => {
    const episode = currentEpisode().value;
    local.setSpeed(speed);
    if (!decks.local && episode && speed !== 1) attempt(() => playEpisodeHere(episode, deck().positionMs));
  };

  dialog(t('Speed'), ({ close }) => {
    const presets = SPEEDS.map((speed) => {
      const onclick = () => {
        close();
        choose(speed);
      };
      return button(`${number(speed)}×`, onclick, { ariaPressed: `${speed === deck().rate}` });
    });
    const about = decks.local
      ? t('For podcasts and audiobooks.')
      : t('At another speed, it plays on this device only.');
    return [h('p', 'quiet', about), h('div', 'presets', presets)];
  });
}

/**
 * The texts for the effect of the sleep timer, by when it ends.
 * @param {ReturnType<typeof remoteAction>} action Null unless this page is a remote control.
 */
function effectTexts(action, time = '') {
  const speakers = action === 'mute' ? controlled() : [];
  if (speakers.length === 1) {
    const speaker = speakerName(speakers[0].name);
    return {
      song: t('Mutes {{speaker}} at the end of this song', { speaker }),
      episode: t('Mutes {{speaker}} at the end of this episode', { speaker }),
      timed: t('Mutes {{speaker}} in {{time}}', { speaker, time }),
      later: t('Mutes {{speaker}} later', { speaker }),
    };
  }

  if (action === 'mute') {
    return {
      song: t('Mutes your speakers at the end of this song'),
      episode: t('Mutes your speakers at the end of this episode'),
      timed: t('Mutes your speakers in {{time}}', { time }),
      later: t('Mutes your speakers later'),
    };
  }

  if (action === 'pause' || !deck().isShared) {
    return {
      song: t('Pauses at the end of this song'),
      episode: t('Pauses at the end of this episode'),
      timed: t('Pauses in {{time}}', { time }),
      later: t('Pauses later'),
    };
  }

  return {
    song: t('Mutes this device at the end of this song'),
    episode: t('Mutes this device at the end of this episode'),
    timed: t('Mutes this device in {{time}}', { time }),
    later: t('Mutes this device later'),
  };
}

/**
 * Describes what the sleep timer does, and when.
 * @param {ReturnType<typeof remoteAction>} action
 * @param {number | 'song' | null} leftMs Null while the time is not known.
 */
function describeTimer(action, leftMs) {
  if (leftMs === null) return effectTexts(action).later;
  if (leftMs === 'song') return isEpisode() ? effectTexts(action).episode : effectTexts(action).song;
  return effectTexts(action, duration(Math.max(MINUTE_MS, leftMs))).timed;
}

/** Describes the sleep timer that is running, or returns an empty string if there is none. */
export function sleepState() {
  // This page runs the timer.
  const { until } = sleep;
  if (until) {
    const action = remoteAction();
    const text = describeTimer(action, until === 'song' ? until : until - Date.now());
    return action ? `${text} · ${t('Keep this page open')}` : text;
  }

  // The cluster runs the timer.
  const timer = sound.speaker?.sleep;
  if (!timer) return '';
  if (timer.room !== visit.code) return t('It is set for another queue');
  const nowNs = player.nowNs();
  const leftMs = nowNs === null ? null : timer.at_ms - nowNs / NS_PER_MS;
  return describeTimer(timer.mutes ? 'mute' : 'pause', timer.after_song ? 'song' : leftMs);
}

/** Describes what a new sleep timer would do. */
function aboutSleep() {
  const action = remoteAction();
  const mayClose = action && sound.speaker && t('You can close this page meanwhile.');
  if (action === 'pause' && deck().isShared) return paragraph(t('Pauses the music on every speaker.'), mayClose);
  if (!deck().isShared && action !== 'mute') return paragraph(t('Pauses what is playing.'), mayClose);
  return paragraph(aboutMuting(action), t('The party goes on for the others.'), mayClose);
}

/** @param {ReturnType<typeof remoteAction>} action */
function aboutMuting(action) {
  if (action !== 'mute') return t('Mutes this device.');
  const speakers = controlled();
  if (speakers.length !== 1) return t('Mutes your speakers.');
  return t('Mutes {{speaker}}.', { speaker: speakerName(speakers[0].name) });
}

function sleepLabel() {
  const label = t('Sleep timer');
  const text = sleepState();
  return text ? t('{{label}}: {{text}}', { label, text }) : label;
}

export const sleepButton = () =>
  live(undefined, sleepState, () =>
    iconButton('moon', sleepLabel(), chooseSleep, {
      id: 'sleep',
      ariaPressed: `${!!sleepState()}`,
    }),
  );

export function chooseSleep() {
  const about = () => sleepState() || aboutSleep();
  /** @param {Parameters<typeof setSleep>[0]} value */
  const set = async (value) => {
    await setSleep(value);
    toast(sleepState() || t('The sleep timer is off'));
  };

  dialog(t('Sleep timer'), ({ close, signal }) => {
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
        SLEEP_MINUTES.map((minutes) => choice(number(minutes, { style: 'unit', unit: 'minute' }), minutes)),
        !deck().live && choice(isEpisode() ? t('End of this episode') : t('End of this song'), 'song', 'whole'),
        !!sleepState() && choice(t('Turn off'), null, 'whole danger'),
      ),
      hasAccount() && link('/speakers', 'button', icon('bell'), t('Set an alarm')),
    ];
  });
}
