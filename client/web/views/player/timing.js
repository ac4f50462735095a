// The player's buttons for an episode's speed and for the sleep timer.

import { local, SPEEDS } from '../../local/deck.js';
import { currentEpisode } from '../../state/current.js';
import { deck, decks } from '../../state/deck.js';
import { playEpisodeHere } from '../../state/episodes.js';
import { setSleep, sleep } from '../../state/sleep.js';
import { button, h, iconButton, live } from '../../ui/dom.js';
import { duration } from '../../ui/format.js';
import { attempt, dialog, toast } from '../../ui/overlays.js';

const SLEEP_MINUTES = [5, 10, 15, 20, 30, 45, 60, 90];

const isEpisode = () => !!(deck().isEpisode ?? currentEpisode().value);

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

function sleepState() {
  const { until } = sleep;
  if (!until) return '';
  const end = `at the end of this ${isEpisode() ? 'episode' : 'song'}`;
  const when = until === 'song' ? end : `in ${duration(Math.max(60_000, until - Date.now()))}`;
  return `${deck().isShared ? 'Mutes this device' : 'Pauses'} ${when}`;
}

export const sleepButton = () =>
  live(undefined, sleepState, () =>
    iconButton('moon', ['Sleep timer', sleepState()].filter(Boolean).join(': '), chooseSleep, {
      id: 'sleep',
      ariaPressed: `${!!sleep.until}`,
    }),
  );

function chooseSleep() {
  const about = deck().isShared ? 'Mutes this device. The jam goes on for the others.' : 'Pauses what is playing.';
  dialog('Sleep timer', ({ close, signal }) => {
    /** @param {string} label @param {Parameters<typeof setSleep>[0]} value */
    const choice = (label, value, className = '') =>
      button(label, () => [close(), setSleep(value), toast(sleepState() || 'The sleep timer is off')], { className });
    return [
      live(signal, sleepState, () => sleepState() || about, h('p', 'quiet')),
      h(
        'div',
        'presets',
        SLEEP_MINUTES.map((minutes) => choice(`${minutes} min`, minutes)),
        choice(`End of this ${isEpisode() ? 'episode' : 'song'}`, 'song', 'whole'),
        !!sleep.until && choice('Turn off', null, 'whole danger'),
      ),
    ];
  });
}
