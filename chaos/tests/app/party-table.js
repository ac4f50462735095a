// The table of party-bench.js: what the host and the pages heard in each phase, and what it cost.

const COLUMNS = [
  'Phase',
  's',
  'Host: gaps',
  'Pages: gaps',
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
  const beganMs = performance.now();
  const cpuBefore = host.cpuSecs();
  await action();
  const secs = (performance.now() - beganMs) / 1_000;
  const percents = Object.entries(host.cpuSecs()).map(([program, used]) => (100 * (used - cpuBefore[program])) / secs);

  const pages = await Promise.all(guests.map((guest) => guest.takeHeard()));
  const ofPages = (field) => pages.flatMap((heard) => heard[field]);
  const hostGapsMs = host.recording.takeGaps();
  const cells = [
    name,
    secs.toFixed(1),
    describeGaps(hostGapsMs),
    describeGaps(ofPages('gapsMs')),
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
