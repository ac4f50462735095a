// Describes weekly times in words.

import { speakerName } from '../../texts.js';
import { dateOf } from '../../ui/format.js';
import { COMMA, list, locale, number, t } from '../../ui/language.js';

/** @import {RoomSchedule, WeeklyTime} from '../../wire.js' */

/** @type {Record<string, string>} */
export const ACTIONS = { start: t('Start the music'), 'last-song': t('Call the last song'), pause: t('Pause') };
/** The names of common sets of days. @type {Record<string, string>} */
const DAY_SETS = { '1,2,3,4,5,6,7': t('Every day'), '1,2,3,4,5': t('Weekdays'), '6,7': t('Weekends') };

/**
 * @param {number} day The schedule numbers the days from 1, which is Monday. So does January 2024.
 * @param {'short' | 'long'} weekday
 */
export const dayName = (day, weekday) => new Date(2024, 0, day).toLocaleDateString(locale, { weekday });

export const ownZone = () => Intl.DateTimeFormat().resolvedOptions().timeZone;

/**
 * Many machines call their zone `Etc/UTC`, which browsers report as `UTC`.
 * @param {string} zone
 */
export const isOwnZone = (zone, own = ownZone()) => zone.replace(/^Etc\//, '') === own.replace(/^Etc\//, '');

/**
 * Such as `Mitteleuropäische Zeit (Berlin)`. Many zones share a name, and `Intl` does not translate their cities.
 * In English, the id is the name.
 * @param {string} zone
 */
export function zoneName(zone) {
  const id = zone.replaceAll('_', ' ');
  const hasCity = zone.includes('/') && !zone.startsWith('Etc/');
  if (!hasCity || locale.split('-')[0] === 'en') return id;

  try {
    const format = new Intl.DateTimeFormat(locale, { timeZone: zone, timeZoneName: 'longGeneric' });
    const name = format.formatToParts().find(({ type }) => type === 'timeZoneName');
    return name ? `${name.value} (${id.split('/').at(-1)})` : id;
  } catch {
    // The browser does not know the zone, or has no generic names.
    return id;
  }
}

/**
 * Formats a minute of the day as a time input does, such as `07:05`.
 * @param {number} minute
 */
export const clockOf = (minute) =>
  [Math.floor(minute / 60), minute % 60].map((part) => `${part}`.padStart(2, '0')).join(':');

/**
 * Such as `07:00 Weekdays`, `18:30 Fri, Sat` or `05:30 Once`.
 * @param {WeeklyTime} time
 */
export function describeTime({ minute, days, once }) {
  if (once) return `${clockOf(minute)} ${t('Once')}`;

  const dayNames = DAY_SETS[days.join()] ?? days.map((day) => dayName(day, 'short')).join(COMMA);
  return `${clockOf(minute)} ${dayNames}`;
}

/** @param {number} unix */
const dayOf = (unix) => dateOf(unix, { month: 'short', day: 'numeric' });

/**
 * A time of day, on the same 24-hour clock as `describeTime`, but in the browser's zone.
 * @param {number} unix
 */
export function clockAt(unix) {
  const date = new Date(unix * 1000);
  return clockOf(date.getHours() * 60 + date.getMinutes());
}

/** @param {number} unix */
export const describeInstant = (unix) => dayOf(unix) + COMMA + clockAt(unix);

/**
 * When a time fires next. For a time in another zone, this includes the hour in the browser's zone.
 * @param {WeeklyTime} time
 */
export function describeNext({ next_unix: next, zone }) {
  return isOwnZone(zone)
    ? t('next {{date}}', { date: dayOf(next) })
    : t('next {{time}} your time', { time: describeInstant(next) });
}

/**
 * Such as `Shuffle Jazz on Kitchen at 30%`.
 * @param {WeeklyTime} time
 */
export function describeAction({ action, list_title: title, shuffle, speakers, volume }) {
  if (speakers.length === 0) {
    if (!title) return ACTIONS[action] ?? action;
    return shuffle ? t('Shuffle {{title}}', { title }) : t('Play {{title}}', { title });
  }

  const names = list(speakers.map(({ name }) => speakerName(name)));
  if (volume === null) {
    if (!title) return t('Start the music on {{speakers}}', { speakers: names });
    const values = { title, speakers: names };
    return shuffle ? t('Shuffle {{title}} on {{speakers}}', values) : t('Play {{title}} on {{speakers}}', values);
  }

  const values = { title, speakers: names, volume: number(volume / 100, { style: 'percent' }) };
  if (!title) return t('Start the music on {{speakers}} at {{volume}}', values);
  if (shuffle) return t('Shuffle {{title}} on {{speakers}} at {{volume}}', values);
  return t('Play {{title}} on {{speakers}} at {{volume}}', values);
}

/**
 * The schedule's warnings about one time.
 * @param {WeeklyTime} time
 * @param {RoomSchedule} schedule
 */
const ownWarnings = ({ id }, { warnings }) => warnings.filter((warning) => warning.time === id);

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
  if (schedule.without_music.includes(time.id)) return [t('Its music is gone; choose other music')];

  const warnings = ownWarnings(time, schedule).map(({ text }) => text);
  const isOverdue = time.id === schedule.next_time && schedule.next_due_unix * 1000 < Date.now();
  return isOverdue ? [...warnings, t('Due, but it has not fired yet')] : warnings;
}
