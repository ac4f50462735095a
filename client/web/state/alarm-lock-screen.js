// What the lock screen shows and does while an alarm rings. A page cannot label the system's buttons, so the text
// explains them.

import { t } from '../ui/language.js';
import { attempt } from '../ui/overlays.js';
import { isRinging, snoozeAlarm, stopAlarm } from './alarm.js';

/** The text that replaces the song's, or null if no alarm rings. */
export const alarmText = () =>
  isRinging() ? { title: t('Alarm'), artist: t('Pause stops it. Next snoozes it.') } : null;

/** The buttons that act differently during an alarm. */
export function alarmActions() {
  if (!isRinging()) return {};

  const snooze = () => attempt(snoozeAlarm);
  return { nexttrack: snooze, previoustrack: snooze };
}

/** Handles *Pause* if an alarm rings, and returns whether one did. */
export function pauseAlarm() {
  if (!isRinging()) return false;

  attempt(stopAlarm);
  return true;
}
