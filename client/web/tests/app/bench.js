// `scripts/bench app`: what a guest loads and waits for, search while typing, scrolling while the music plays, and sorting.

import { parseArgs } from 'node:util';
import { launch } from './browsers.js';
import { name, writeCollection } from './collection.js';
import { Server } from './server.js';
import { Tab } from './tab.js';

const { values } = parseArgs({
  options: {
    songs: { type: 'string', default: '100000' },
    runs: { type: 'string', default: '5' },
    lists: { type: 'boolean' },
  },
});
const quantile = (all, share) => [...all].sort((a, b) => a - b)[Math.floor(share * (all.length - 1))].toFixed(0);
const spread = (all, unit) => `median ${quantile(all, 0.5)} ${unit}, worst ${quantile(all, 1)} ${unit}`;

/** Runs in the page. Resolves when the player has sound for its output; `scripts/bench web` measures at a sound card. */
async function firstSound() {
  const { player } = await import('/web/app/state/app.js');
  window.firstSound = new Promise((done) => addEventListener('submit', done)).then(async ({ timeStamp }) => {
    while (player.state !== 'playing') await new Promise((done) => setTimeout(done, 5));
    const loaded = performance.getEntries().filter((entry) => entry.transferSize && !entry.name.includes('/audio/'));
    return { ms: performance.now() - timeStamp, kB: loaded.reduce((sum, entry) => sum + entry.transferSize, 0) / 1000 };
  });
}

/** Runs in the page. Measures the time from each input to the frame that shows its results. */
async function typing(text) {
  const [input, found, times] = [document.getElementById('search'), document.getElementById('found'), []];
  for (let length = 1; length <= text.length; length += 1) {
    await new Promise((done) => setTimeout(done, 150));
    const startMs = performance.now();
    input.value = text.slice(0, length);
    input.dispatchEvent(new Event('input'));
    while (found.ariaBusy) await new Promise(requestAnimationFrame);
    times.push(performance.now() - startMs);
  }
  return times;
}

/** Runs in the page. Five seconds of a fast swipe, then five of dragging the scroll bar to the end. */
async function scrolling() {
  const { player } = await import('/web/app/state/app.js');
  const [view, frames, before, startMs] = [document.getElementById('view'), [], player.report(), performance.now()];
  for (let ms = 0; ms < 10_000;) {
    await new Promise(requestAnimationFrame);
    frames.push(performance.now() - startMs - ms);
    ms += frames.at(-1);
    view.scrollTop = ms < 5_000 ? 3 * ms : view.scrollHeight * (ms / 5_000 - 1);
  }
  const { silences, underruns } = player.report();
  return { frames, silences: silences - before.silences, underruns: underruns - before.underruns };
}

/** Runs in the page. Measures the time from a change of a list's control until the new rows are drawn. */
async function arranging(id, type, value) {
  await new Promise((done) => setTimeout(done, 300));
  const [control, startMs] = [document.getElementById(id), performance.now()];
  control.value = value;
  control.dispatchEvent(new Event(type));
  while (document.querySelector('.arranged[aria-busy]')) await new Promise(requestAnimationFrame);
  await new Promise((done) => setTimeout(done));
  if (!document.querySelector('.arranged .song-row')) throw new Error(`no rows after ${id} ${value}`);
  return performance.now() - startMs;
}

/** Each list is asked for once, so none comes from the node's cache. */
async function measureLists() {
  const ann = await Tab.open(browser, 'desktop');
  await ann.logIn(server.url, 'Ann');
  await ann.says('h1');
  await ann.go('/library/songs');
  await ann.says('.arranged .song-row');
  await ann.run(() => {
    performance.clearResourceTimings();
    performance.setResourceTimingBufferSize(10_000);
  });
  const [sorts, filters, words] = [[], [], 'northern signals'];
  for (const order of ['artist', 'album', 'added', 'year', 'plays', 'rating', 'random', 'length'])
    sorts.push(await ann.run(arranging, 'order', 'change', order), await ann.run(arranging, 'reverse', 'click', ''));
  for (const typed of new Set([...words].map((_, at) => words.slice(0, at + 1).trim())))
    filters.push(await ann.run(arranging, 'filter', 'input', typed));
  console.log(`sorting ${values.songs} songs, to the first rows (aim 100 ms): ${spread(sorts, 'ms')}`);
  console.log(`filtering them, key to the first rows (aim 100 ms): ${spread(filters, 'ms')}`);
  const requests = await ann.run(() =>
    performance.getEntriesByName(`${origin}/web/api/Browse/Page`).map(({ duration }) => duration),
  );
  console.log(`of that, the request to the node: ${spread(requests, 'ms')}`);
}

async function measureGuest() {
  for (const words of [
    ['create', 'Bench'],
    ['room', 'guests-search', 'on'],
    ['add', 'docs/tunes/slow-tide.opus'],
    ['repeat', 'one'],
    ['play'],
  ])
    server.jam(...words);
  const starts = [];
  let guest;
  for (let run = 0; run < values.runs; run += 1) {
    await guest?.page.close();
    guest = await Tab.open(browser, 'phone');
    await guest.load(server.jam('invite').link);
    await guest.run(firstSound);
    await guest.tap('#come-in');
    starts.push(await guest.run(() => window.firstSound));
  }
  console.log(
    `tap to sound (aim 500 ms): ${spread(
      starts.map(({ ms }) => ms),
      'ms',
    )}`,
  );
  console.log(
    `loaded before it, without audio (aim 150 kB): ${spread(
      starts.map(({ kB }) => kB),
      'kB',
    )}`,
  );
  await guest.says('#found li');
  console.log(
    `key to results in ${values.songs} songs (aim 50 ms): ${spread(await guest.run(typing, 'northren signals night ferries'), 'ms')}`,
  );
  await guest.tap('#tab-library');
  await guest.tap('.chips a', 'Songs');
  await guest.says('.song-row');
  await guest.page.emulateCPUThrottling(4);
  const { frames, silences, underruns } = await guest.run(scrolling);
  await guest.says(`.song-row[aria-posinset="${10 * Math.ceil(values.songs / 10)}"]`);
  console.log(
    `scrolling at a quarter of the CPU (aim: no gap): ${silences} silences, ${underruns} underruns; frames: ${spread(frames, 'ms')}`,
  );
  await guest.page.close();
}

const server = new Server();
const browser = await launch('chromium');
try {
  // Repeated titles would make filtering cheaper than it is in a real library.
  const title = (song) => `${name(song)} ${song}`;
  writeCollection(server.music, Math.ceil(values.songs / 10), 10, { covers: 300, title });
  await server.start();
  server.claimAndScan();
  if (!values.lists) await measureGuest();
  await measureLists();
} finally {
  await Promise.all([browser.close(), server.remove()]);
}
