// The account's alarm that rings or is snoozed. Every page knows it, whichever room it has open.

import { changed, rpc } from './app.js';
import { sound } from './sound.js';

export const alarm = () => sound.speaker?.alarm ?? null;

export const isRinging = () => alarm()?.snoozed_until_unix === 0;

/** Silences the alarm, or cancels its snooze. */
export const stopAlarm = () => change('Schedule/StopAlarm');

export const snoozeAlarm = () => change('Schedule/SnoozeAlarm');

/** @param {'Schedule/StopAlarm' | 'Schedule/SnoozeAlarm'} method */
async function change(method) {
  const { speaker } = sound;
  if (!speaker?.alarm) return;

  const reply = await rpc(method, { time: speaker.alarm.time });
  speaker.alarm = reply.alarm ?? null;
  changed();
}
