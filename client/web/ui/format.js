// Numbers and times as text.

import { dateLocale, t } from './language.js';

const MINUTE_MS = 60_000;

/**
 * Formats a length as `12 min` or `1 h 12 min`.
 * @param {number} ms
 */
export function duration(ms) {
  const totalMinutes = Math.round(ms / MINUTE_MS);
  if (totalMinutes < 60) return t('{{minutes}} min', { minutes: totalMinutes });
  return t('{{hours}} h {{minutes}} min', { hours: Math.floor(totalMinutes / 60), minutes: totalMinutes % 60 });
}

/**
 * @param {number} unix
 * @param {Intl.DateTimeFormatOptions} format
 */
export const dateOf = (unix, format = { dateStyle: 'medium' }) =>
  new Date(unix * 1000).toLocaleString(dateLocale, format);

/** @param {number} unix */
export const dateTime = (unix) => dateOf(unix, { month: 'short', day: 'numeric', hour: 'numeric', minute: '2-digit' });

/** The labels of a room's roles, from the lowest role to the highest. @type {Record<string, string>} */
export const ROLES = { listener: t('Listener'), guest: t('Guest'), dj: t('DJ'), owner: t('Owner') };
