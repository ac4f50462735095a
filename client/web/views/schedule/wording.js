// A weekly time in words.

import { speakerName } from '../../texts.js';

/** @import {WeeklyTime} from '../../wire.js' */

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

/** On the same clock as `whenOf`, but in the browser's zone. @param {WeeklyTime} time */
export function nextOf({ next_unix: next, zone }) {
  const date = new Date(next * 1000);
  const day = date.toLocaleDateString(undefined, { month: 'short', day: 'numeric' });
  return `next ${day}${zone === ownZone() ? '' : `, ${clockOf(date.getHours() * 60 + date.getMinutes())} your time`}`;
}

/** @param {WeeklyTime} time */
export function whatOf({ action, list_title: title, shuffle, speakers, volume }) {
  const what = title ? `${shuffle ? 'Shuffle' : 'Play'} ${title}` : (ACTIONS[action] ?? action);
  const names = new Intl.ListFormat('en').format(speakers.map(({ name }) => speakerName(name)));
  return [what, names && `on ${names}`, volume !== null && `at ${volume}%`].filter(Boolean).join(' ');
}
