// Remembers that somebody has taken a speaker from this account, until it is back or the user has had enough of it.

import { keep, recall } from '../kept.js';
import { speakerName } from '../texts.js';
import { t } from '../ui/language.js';
import { toast } from '../ui/overlays.js';
import { changed } from './app.js';
import { sound } from './sound.js';

/** @import {Takeover} from '../wire.js' */

/** A node reports a takeover for an hour, and the page keeps it for longer. @type {Takeover | null} */
let latest = null;

/** @param {Takeover} takeover */
const isDismissed = ({ at_ms: atMs }) => recall('takeover') === `${atMs}`;

/** @param {Takeover} takeover */
const ownSpeaker = ({ speaker }) => sound.speaker?.house.find(({ name, is_own: isOwn }) => isOwn && name === speaker);

/** The user's own speaker that was taken from them, while somebody else has it. */
export function takenSpeaker() {
  const speaker = latest && !isDismissed(latest) ? ownSpeaker(latest) : null;
  return speaker?.is_borrowed ? speaker : null;
}

/** @param {{name: string, user: string}} speaker */
export const wasTaken = ({ name, user }) => latest?.speaker === name && latest.by === user;

export function dismissTakeover() {
  if (latest) keep('takeover', latest.at_ms);
  changed();
}

/**
 * An owner gets a banner. Anybody else is told once in each browser, when they can see it.
 * @param {Takeover} takeover
 */
export function noteTakeover(takeover) {
  latest = takeover;
  if (isDismissed(takeover) || takenSpeaker()) return;

  const isBack = ownSpeaker(takeover)?.is_yours;
  if (!isBack && document.hidden) return;
  if (!isBack)
    toast(t('{{name}} has taken over {{speaker}}', { name: takeover.by, speaker: speakerName(takeover.speaker) }));
  dismissTakeover();
}
