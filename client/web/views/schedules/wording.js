// Describes weekly times in words.

import { speakerName } from '../../texts.js';

/** @import {RoomSchedule, WeeklyTime} from '../../wire.js' */

/** The schedule numbers them from 1, which is Monday. */
export const DAYS = ['Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday', 'Sunday'];
/** @type {Record<string, string>} */
export const ACTIONS = { start: 'Start the music', 'last-song': 'Call the last song', pause: 'Pause' };
/** The names of common sets of days. @type {Record<string, string>} */
const DAY_SETS = { '1,2,3,4,5,6,7': 'Every day', '1,2,3,4,5': 'Weekdays', '6,7': 'Weekends' };

export const ownZone = () => Intl.DateTimeFormat().resolvedOptions().timeZone;

/**
 * Many machines call their zone `Etc/UTC`, which browsers report as `UTC`.
 * @param {string} zone
 */
export const isOwnZone = (zone, own = ownZone()) => zone.replace(/^Etc\//, '') === own.replace(/^Etc\//, '');

/**
 * Formats a minute of the day as a time input does, such as `07:05`.
 * @param {number} minute
 */
export const clockOf = (minute) =>
  [Math.floor(minute / 60), minute % 60].map((part) => `${part}`.padStart(2, '0')).join(':');

/**
 * Such as `07:00 Weekdays` or `18:30 Fri, Sat`.
 * @param {WeeklyTime} time
 */
export function describeTime({ minute, days }) {
  const dayNames = DAY_SETS[days.join()] ?? days.map((day) => DAYS[day - 1].slice(0, 3)).join(', ');
  return `${clockOf(minute)} ${dayNames}`;
}

/** @param {number} unix */
const dayOf = (unix) => new Date(unix * 1000).toLocaleDateString(undefined, { month: 'short', day: 'numeric' });

/**
 * A date and a time, on the same 24-hour clock as `describeTime`, but in the browser's zone.
 * @param {number} unix
 */
export function describeInstant(unix) {
  const date = new Date(unix * 1000);
  return `${dayOf(unix)}, ${clockOf(date.getHours() * 60 + date.getMinutes())}`;
}

/**
 * When a time fires next. For a time in another zone, this includes the hour in the browser's zone.
 * @param {WeeklyTime} time
 */
export function describeNext({ next_unix: next, zone }) {
  return isOwnZone(zone) ? `next ${dayOf(next)}` : `next ${describeInstant(next)} your time`;
}

/**
 * Such as `Shuffle Jazz on Kitchen at 30%`.
 * @param {WeeklyTime} time
 */
export function describeAction({ action, list_title: title, shuffle, speakers, volume }) {
  const verb = shuffle ? 'Shuffle' : 'Play';
  const what = title ? `${verb} ${title}` : (ACTIONS[action] ?? action);
  const names = new Intl.ListFormat('en').format(speakers.map(({ name }) => speakerName(name)));
  return [what, names && `on ${names}`, volume !== null && `at ${volume}%`].filter(Boolean).join(' ');
}

/**
 * The schedule's warnings about one time. An older node sends none.
 * @param {WeeklyTime} time
 * @param {RoomSchedule} schedule
 */
const ownWarnings = ({ id }, { warnings = [] }) => warnings.filter((warning) => warning.time === id);

/**
 * Whether a time is expected to fire, at least in part.
 * @param {WeeklyTime} time
 * @param {RoomSchedule} schedule
 */
export const willFire = (time, schedule) =>
  time.next_unix > 0 && ownWarnings(time, schedule).every((warning) => warning.partly);

/**
 * Why a time would not go as planned.
 * @param {WeeklyTime} time
 * @param {RoomSchedule} schedule
 */
export function warningsOf(time, schedule) {
  if (schedule.without_music.includes(time.id)) return ['Its music is gone; choose other music'];

  const warnings = ownWarnings(time, schedule).map(({ text }) => `It ${text}`);
  const isOverdue = time.id === schedule.next_time && schedule.next_due_unix * 1000 < Date.now();
  return isOverdue ? [...warnings, 'Due, but it has not fired yet'] : warnings;
}
