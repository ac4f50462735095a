// Dates on the English page of a browser whose language Jam lacks.

import assert from 'node:assert/strict';
import { test } from 'node:test';

globalThis.jamLanguage = { locale: 'en-TR', dateLocale: 'tr-TR', idOf: (key) => key, texts: {} };
const { dateOf, dateTime } = await import('../../ui/format.js');
const { dayName } = await import('../../views/schedules/wording.js');

test('dates and times have the browser’s format, and the names of weekdays stay English', () => {
  const unix = new Date(2027, 2, 4, 19, 5).getTime() / 1000;
  assert.deepEqual([dateOf(unix), dateTime(unix), dayName(1, 'long')], ['4 Mar 2027', '4 Mar 19:05', 'Monday']);
});
