// A weekly time in words.

import { speakerName } from '../../texts.js';

/** @import {RoomSchedule, WeeklyTime} from '../../wire.js' */

/** From Monday, which is day 1. */
export const DAYS = ['Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday', 'Sunday'];
/** @type {Record<string, string>} */
export const ACTIONS = { start: 'Start the music', 'last-song': 'Call the last song', pause: 'Pause' };
/** @type {Record<string, string>} */
const DAY_SETS = { '1,2,3,4,5,6,7': 'Every day', '1,2,3,4,5': 'Weekdays', '6,7': 'Weekends' };

export const ownZone = () => Intl.DateTimeFormat().resolvedOptions().timeZone;

/** As a field for a time has it, such as `07:05`. @param {number} minute */
export const clockOf = (minute) =>
  [Math.floor(minute / 60), minute % 60].map((part) => `${part}`.padStart(2, '0')).join(':');

/** @param {WeeklyTime} time */
export const whenOf = ({ minute, days }) =>
  `${clockOf(minute)} ${DAY_SETS[days.join()] ?? days.map((day) => DAYS[day - 1].slice(0, 3)).join(', ')}`;

/** @param {number} unix */
const dayOf = (unix) => new Date(unix * 1000).toLocaleDateString(undefined, { month: 'short', day: 'numeric' });

/** On the same clock as `whenOf`, but in the browser's zone. @param {number} unix */
export function instantOf(unix) {
  const date = new Date(unix * 1000);
  return `${dayOf(unix)}, ${clockOf(date.getHours() * 60 + date.getMinutes())}`;
}

/** @param {WeeklyTime} time */
export const nextOf = ({ next_unix: next, zone }) =>
  `next ${zone === ownZone() ? dayOf(next) : `${instantOf(next)} your time`}`;

/** @param {WeeklyTime} time */
export function whatOf({ action, list_title: title, shuffle, speakers, volume }) {
  const what = title ? `${shuffle ? 'Shuffle' : 'Play'} ${title}` : (ACTIONS[action] ?? action);
  const names = new Intl.ListFormat('en').format(speakers.map(({ name }) => speakerName(name)));
  return [what, names && `on ${names}`, volume !== null && `at ${volume}%`].filter(Boolean).join(' ');
}

/** An older node sends no warnings. @param {WeeklyTime} time @param {RoomSchedule} schedule */
const ownWarnings = ({ id }, { warnings = [] }) => warnings.filter((warning) => warning.time === id);

/** @param {WeeklyTime} time @param {RoomSchedule} schedule */
export const willFire = (time, schedule) => time.next_unix > 0 && ownWarnings(time, schedule).every((it) => it.partly);

/** Why a time would not go as planned. @param {WeeklyTime} time @param {RoomSchedule} schedule */
export function warningsOf(time, schedule) {
  if (schedule.without_music.includes(time.id)) return ['Its music is gone; choose other music'];

  const warnings = ownWarnings(time, schedule).map(({ text }) => `It ${text}`);
  const isOverdue = time.id === schedule.next_time && schedule.next_due_unix * 1000 < Date.now();
  return isOverdue ? [...warnings, 'Due, but it has not fired yet'] : warnings;
}
