// The table of party-bench.js: what the host and the pages heard in each phase, and what it cost.

import { readFileSync } from 'node:fs';

const COLUMNS = [
  'Phase',
  's',
  'Host: gaps',
  'Pages: gaps',
  'Machine: stalls',
  'Pages: starved, ms',
  'Pages: underruns',
  'Audio, median/worst ms',
  'Search, median/worst ms',
  'Cover, median/worst ms',
  'jamd/jam/Chromium/all, % of a core',
];
export const HEADER = `| ${COLUMNS.join(' | ')} |\n${'| --- '.repeat(COLUMNS.length)}|`;

/** @param {number[]} all */
const sum = (all) => all.reduce((total, value) => total + value, 0);

/** @param {number[]} gapsMs */
const describeGaps = (gapsMs) => (gapsMs.length ? `${gapsMs.length}, up to ${Math.max(...gapsMs).toFixed(0)} ms` : '0');

/** The clock of the log of stalls. */
const monotonicMs = () => Number(process.hrtime.bigint()) / 1e6;

/**
 * The machine's own stalls, from the log of scripts/bench.d/watched.py. One that stopped several cores counts once.
 * @param {number} sinceMs
 */
function describeStalls(sinceMs) {
  if (!process.env.STALLS_LOG) return 'not watched';
  const lines = readFileSync(process.env.STALLS_LOG, 'utf8').matchAll(/(\d+) (\d+)\n/g);
  const ofCores = Array.from(lines, ([, fromNs, toNs]) => ({ fromMs: fromNs / 1e6, toMs: toNs / 1e6 }));

  const stalls = [];
  for (const stall of ofCores.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = stalls.at(-1);
    if (last && stall.fromMs <= last.toMs) last.toMs = Math.max(last.toMs, stall.toMs);
    else stalls.push(stall);
  }
  return describeGaps(stalls.filter(({ toMs }) => toMs > sinceMs).map(({ fromMs, toMs }) => toMs - fromMs));
}

/** @param {number[]} waitsMs */
function describeWaits(waitsMs) {
  if (waitsMs.length === 0) return '';
  const sorted = waitsMs.toSorted((a, b) => a - b);
  return `${sorted[sorted.length >> 1].toFixed(0)}/${sorted.at(-1).toFixed(0)} of ${sorted.length}`;
}

/**
 * Runs the action, and prints its row. The figures of the pages are those of all pages together.
 * @param {string} name
 * @param {import('./party-host.js').Host} host
 * @param {import('./party-guest.js').Guest[]} guests
 * @param {() => Promise<unknown>} action
 * @returns {Promise<number[]>} The longest gap of the host and of each page, in ms.
 */
export async function measurePhase(name, host, guests, action) {
  const beganMs = monotonicMs();
  const cpuBefore = host.cpuSecs();
  await action();
  const secs = (monotonicMs() - beganMs) / 1_000;
  const percents = Object.entries(host.cpuSecs()).map(([program, used]) => (100 * (used - cpuBefore[program])) / secs);

  const pages = await Promise.all(guests.map((guest) => guest.takeHeard()));
  const ofPages = (field) => pages.flatMap((heard) => heard[field]);
  const hostGapsMs = host.recording.takeGaps();
  const cells = [
    name,
    secs.toFixed(1),
    describeGaps(hostGapsMs),
    describeGaps(ofPages('gapsMs')),
    describeStalls(beganMs),
    sum(ofPages('starvedMs')).toFixed(0),
    sum(ofPages('underruns')),
    describeWaits(ofPages('audioMs')),
    describeWaits(ofPages('searchesMs')),
    describeWaits(ofPages('coversMs')),
    percents.map((percent) => percent.toFixed(0)).join('/'),
  ];
  console.log(`| ${cells.join(' | ')} |`);
  return [hostGapsMs, ...pages.map((heard) => heard.gapsMs)].map((gapsMs) => Math.max(0, ...gapsMs));
}
