// The user's listening history, and statistics with charts.

import { rpc } from '../../state/app.js';
import { catalog } from '../../state/catalog.js';
import { TITLES } from '../../state/list-titles.js';
import { cover } from '../../ui/cover.js';
import { chips, h, heading, lines, link, section } from '../../ui/dom.js';
import { dateOf, dateTime, duration } from '../../ui/format.js';
import { locale, number, plural, t, tIn } from '../../ui/language.js';
import { VirtualList } from '../../ui/list.js';
import { empty, later } from '../../ui/states.js';
import { pathOf, songRow } from '../library/rows.js';

/** @import {Play} from '../../types.js' */
/** @import {PlayStats as Stats, TopRow as Top} from '../../wire.js' */

/**
 * @typedef {object} Period
 * @property {string} label
 * @property {number} bars The number of bars in its chart.
 * @property {(now: Date, back: number) => Date} start When the bar begins that is `back` bars before the last one.
 * @property {Intl.DateTimeFormatOptions} format How a bar's start is labelled.
 */

const RANKING_ROWS = 5;

/**
 * @param {Date} now
 * @param {number} days
 */
const daysAgo = (now, days) => new Date(now.getFullYear(), now.getMonth(), now.getDate() - days);

/** @param {Date} date */
const unixOf = (date) => date.getTime() / 1000;

/** @type {Record<string, Period>} */
const PERIODS = {
  week: { label: t('7 days'), bars: 7, start: daysAgo, format: { weekday: 'short' } },
  weeks: {
    label: t('6 weeks'),
    bars: 6,
    start: (now, back) => daysAgo(now, 7 * back + 6),
    format: { month: 'short', day: 'numeric' },
  },
  year: {
    label: t('12 months'),
    bars: 12,
    start: (now, back) => new Date(now.getFullYear(), now.getMonth() - back),
    format: { month: 'short' },
  },
  years: {
    label: t('5 years'),
    bars: 5,
    start: (now, back) => new Date(Date.UTC(now.getFullYear() - back)),
    format: { year: 'numeric', timeZone: 'UTC' },
  },
};

const noPlays = () =>
  empty(
    'history',
    t('No plays yet'),
    t('A song counts after 30 seconds, unless your history is turned off.'),
    link('/library', 'button primary', t('Browse the library')),
  );

/** @param {import('../../types.js').Context} context */
export async function historyView({ signal }) {
  /** @type {import('../../types.js').Source<Play>} */
  const source = async (offset, limit) => {
    const { plays, total } = await rpc('Plays/Recent', { offset, limit });
    return { rows: plays, total };
  };
  /** @type {import('../../types.js').Source<Play['song']>} */
  const songs = async (offset, limit) => {
    const { rows, total } = await source(offset, limit);
    return { rows: rows.map(({ song }) => song), total };
  };

  const list = await new VirtualList({
    signal,
    source,
    row: (play, index) =>
      songRow(play.song, {
        from: { among: { title: TITLES.history, songs, index } },
        detail: dateTime(play.played_unix),
      }),
  }).start();
  return h('div', 'view', heading(t('History')), list.total > 0 ? list.element : noPlays());
}

/** @param {import('../../types.js').Context} context */
export async function statsView({ id }) {
  const name = Object.hasOwn(PERIODS, id) ? id : 'week';
  const { bars, start, format } = PERIODS[name];
  const starts = Array.from({ length: bars }, (_, bar) => start(new Date(), bars - 1 - bar));
  const stats = await rpc('Plays/Stats', { from_unix: unixOf(starts[0]) });

  const tabLabels = Object.fromEntries(Object.entries(PERIODS).map(([key, { label }]) => [`/stats/${key}`, label]));
  const tabs = chips(tabLabels, `/stats/${name}`);
  if (stats.plays === 0) return h('div', 'view', heading(t('Statistics')), tabs, noPlays());

  // The rows of artists and genres come without covers, so they are replaced with the catalog's.
  const groups = [...stats.artists, ...stats.genres];
  const { rows } = await catalog('Get', { ids: groups.map(({ row }) => row.id).filter(Boolean) });
  for (const top of groups) top.row = rows.find((row) => row.id === top.row.id) ?? top.row;

  const songs = stats.songs.map(({ row }) => row);
  const songRows = stats.songs.map(({ row, plays }, index) =>
    songRow(row, {
      from: { among: { title: TITLES.top, songs, index } },
      detail: plural(plays, '{{count}} play', '{{count}} plays'),
    }),
  );
  const chart = later(() => playsChart(starts, format));
  return h(
    'div',
    'view',
    heading(t('Statistics')),
    tabs,
    figures({
      [tIn('total', 'Plays')]: number(stats.plays),
      [t('Listening time')]: duration(stats.seconds * 1000),
      [t('Top artist')]: stats.artists[0]?.row.title ?? t('None'),
    }),
    section(t('Plays over time'), null, chart),
    stats.months.length > 0 &&
      h('p', 'quiet small', t('Older plays are kept as monthly counts, and those months are included whole.')),
    h('div', 'pair', ranking(t('Top artists'), stats.artists), ranking(t('Top genres'), stats.genres)),
    section(t('Top songs'), null, h('ul', '', songRows)),
  );
}

/**
 * A row of large figures with their labels.
 * @param {Record<string, string>} values Keyed by label.
 */
export const figures = (values) =>
  h(
    'div',
    'figures',
    Object.entries(values).map(([label, value]) => lines(value, label)),
  );

/** @param {number} share Its length, from 0 to 1. */
function bar(share) {
  const element = h('i', '');
  element.style.setProperty('--share', `${share}`);
  return element;
}

/**
 * A bar chart of the plays from each start to the next.
 * @param {Date[]} starts
 * @param {Intl.DateTimeFormatOptions} format
 */
async function playsChart(starts, format) {
  const requests = starts.map((start, index) => {
    const next = starts[index + 1];
    return rpc('Plays/Stats', { from_unix: unixOf(start), to_unix: next ? unixOf(next) : 0, limit: 1 });
  });
  /** @type {Stats[]} */
  const intervals = await Promise.all(requests);

  const most = Math.max(1, ...intervals.map(({ plays }) => plays));
  const columns = intervals.map(({ plays }, index) => {
    // Only a date follows the browser, whose calendar may have other months and years than the bars.
    const label = format.day ? dateOf(unixOf(starts[index]), format) : starts[index].toLocaleString(locale, format);
    return h('li', '', h('span', 'quiet', label), bar(plays / most), h('span', '', number(plays)));
  });
  return h('ol', 'columns', columns);
}

/**
 * @param {string} title
 * @param {Top[]} tops
 */
function ranking(title, tops) {
  const rows = tops.slice(0, RANKING_ROWS).map(({ row, plays }) => {
    const parts = [cover(row), h('span', 'lines', h('b', { dir: 'auto' }, row.title), bar(plays / tops[0].plays))];
    return h(
      'li',
      'row',
      row.id ? link(pathOf(row), 'main', parts) : h('div', 'main', parts),
      h('span', 'quiet small', plural(plays, '{{count}} play', '{{count}} plays')),
    );
  });
  return rows.length > 0 && section(title, null, h('ol', 'ranking', rows));
}
