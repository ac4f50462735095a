// A row below the header for each thing that the account's speakers play and the player does not control.

import { changed, rpc } from '../../state/app.js';
import { decks } from '../../state/deck.js';
import { playbacks, stopPlayback, watchSpeakers } from '../../state/heard.js';
import { reportLocalTitle } from '../../state/local-title.js';
import { keepToOneSong } from '../../state/one-song.js';
import { sound } from '../../state/sound.js';
import { wasTaken } from '../../state/takeover.js';
import { visit } from '../../state/visit.js';
import { speakerName } from '../../texts.js';
import { button, h, iconButton, lines, link, live } from '../../ui/dom.js';
import { icon } from '../../ui/icons.js';
import { list, t } from '../../ui/language.js';
import { attempt, toast } from '../../ui/overlays.js';
import { sounding } from '../room/status.js';

/** @import {Playback} from '../../state/heard.js' */

/** The loans that the user has chosen not to see, by speaker and borrower. @type {Set<string>} */
const dismissed = new Set();

export function startElsewhere() {
  watchSpeakers();
  keepToOneSong();
  reportLocalTitle();

  const key = () => [visit.code, shownPlaybacks().map(describe), loans().map(loanKey)];
  const rows = () => [...shownPlaybacks().map(playbackRow), ...loans().map(loanRow)];
  sounding.append(live(undefined, key, rows, h('div', { id: 'elsewhere', className: 'contents' })));
}

function shownPlaybacks() {
  const { alarm } = sound.speaker ?? {};
  // A ringing alarm has a banner of its own.
  const ringing = alarm && !alarm.snoozed_until_unix ? alarm.room : null;
  const controlled = !decks.local && visit.may('pause') ? visit.code : null;
  return playbacks().filter(({ code }) => code !== ringing && code !== controlled);
}

/** @param {Playback} playback */
function describe({ code, title, artist, speakers }) {
  const speaker = list(speakers.map(({ name }) => speakerName(name)));
  return { id: code || speakers[0].id, title, artist, speaker };
}

/** @param {Playback} playback */
function playbackRow(playback) {
  const { id, title, artist, speaker } = describe(playback);
  const stop = async () => {
    // Guests may have come or gone since the row was drawn.
    const current = playbacks().find((other) => describe(other).id === id);
    if (current) toast(t('Stopped {{title}}', { title }), await stopPlayback(current));
  };

  const { code } = playback;
  const parts = [icon('speaker'), lines(t('Playing on {{speaker}}', { speaker }), title, artist)];
  const main = code && code !== visit.code ? link(`/j/${code}`, 'main', parts) : h('span', 'main', parts);
  const ariaLabel = t('Stop {{title}} on {{speaker}}', { title, speaker });
  return h('div', 'sounding', main, stopButton(t('Stop'), stop, { id: `stop-${id}`, ariaLabel }));
}

/** @param {import('../../wire.js').HouseSpeaker} speaker */
const loanKey = ({ id, user }) => `${id} ${user}`;

/** The user's own speakers on which somebody else plays. One that was taken from the user has its own banner. */
const loans = () =>
  sound.speaker?.house.filter(
    (speaker) =>
      speaker.is_own &&
      speaker.is_borrowed &&
      speaker.is_busy &&
      !wasTaken(speaker) &&
      !dismissed.has(loanKey(speaker)),
  ) ?? [];

/** @param {import('../../wire.js').HouseSpeaker} loan */
function loanRow(loan) {
  const { id, name, user } = loan;
  const takeBack = () => rpc('Speakers/Adjust', { speaker: id, stop: true });
  const dismiss = () => {
    dismissed.add(loanKey(loan));
    changed();
  };

  const where = t('Playing on {{speaker}}', { speaker: speakerName(name) });
  return h(
    'div',
    'sounding',
    h('span', 'main', icon('speaker'), lines(where, t('In use by {{name}}', { name: user }))),
    stopButton(t('Take back'), takeBack, { id: `stop-${id}` }),
    iconButton('close', t('Leave it to {{name}}', { name: user }), dismiss),
  );
}

/**
 * @param {string} label
 * @param {() => Promise<unknown>} stop
 * @param {{id: string, ariaLabel?: string}} properties
 */
const stopButton = (label, stop, properties) =>
  button(label, () => attempt(stop), { className: 'primary', ...properties });
