// `scripts/bench party`: whether `jam host` and its guests' pages play without a gap while a real-sized collection is scanned.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { parse } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { launch } from './browsers.js';
import { Guest } from './party-guest.js';
import { Host } from './party-host.js';
import { HEADER, measurePhase } from './party-table.js';
import { until } from './server.js';

/** @typedef {{title: string, ext: string}} Song */

const { values } = parseArgs({
  options: {
    dir: { type: 'string' },
    keep: { type: 'string' },
    songs: { type: 'string', default: '5000' },
    'song-secs': { type: 'string', default: '240' },
    pages: { type: 'string', default: '10' },
    secs: { type: 'string', default: '6' },
    'no-skips': { type: 'boolean', default: false },
  },
});
const FORMATS = ['.mp3', '.m4a', '.ogg', '.flac'];
const SCAN_TIMEOUT_MS = 600_000;
const PAUSE_MS = 1_000;

const listen = () => setTimeout(1_000 * values.secs);
const secsSince = (/** @type {number} */ ms) => `${((performance.now() - ms) / 1_000).toFixed(1)} s`;

/** Makes the songs unless they are there, and drops them from the file cache. */
function prepareCollection() {
  const size = [`--songs=${values.songs}`, `--song-secs=${values['song-secs']}`];
  execFileSync('python3', ['scripts/bench.d/household.py', collection, ...size], { stdio: 'inherit' });
}

/** A first start on the whole collection. */
async function measureStart() {
  prepareCollection();
  const beganMs = performance.now();
  const host = new Host(`${collection}/Music`, work);
  try {
    await host.link();
    const toLink = secsSince(beganMs);
    await host.firstSound();
    console.log(`A first start on ${values.songs} songs: ${toLink} to the link, ${secsSince(beganMs)} to sound.\n`);
  } finally {
    await host.stop();
  }
}

/** A scan may end before all guests have joined. So the party starts with one album, and gets the collection later. */
class Party {
  /** @type {Guest[]} */
  #guests = [];
  #host;
  #isScanning = false;
  /** How long people have waited, as lines of the report. @type {string[]} */
  #waits = [];
  /** The songs of the collection that nobody has chosen yet. @type {Song[]} */
  #unplayed = readdirSync(`${collection}/Music`, { recursive: true })
    .map((path) => parse(path))
    .filter(({ ext }) => FORMATS.includes(ext))
    .map(({ name, ext }) => ({ title: name.replace(/^\d+ /, ''), ext }));

  /** @param {Host} host */
  constructor(host) {
    this.#host = host;
  }

  /** @param {{newPage: Function}} browser */
  async run(browser) {
    const phase = (name, action) => measurePhase(name, this.#host, this.#guests, action);
    console.log(HEADER);
    await phase('Guests join', () => this.#join(browser));
    await phase('All listen', listen);
    if (values['no-skips']) await phase('A seek', () => this.#seekBeforeEnd(5 * values.secs).then(listen));

    this.#isScanning = true;
    const browsing = Promise.all([this.#searchDuringScan(), this.#requestDuringScan()]);
    const name = `The scan, with searches, requests and ${values['no-skips'] ? 'the end of a song' : 'skips'}`;
    const scanning = phase(name, () => this.#scan());
    await Promise.race([scanning, browsing]);
    await scanning;
    await phase('The last of these end', () => browsing);

    if (!values['no-skips']) await this.#changeSongs(phase);

    const longestGapsMs = await phase(`Control: a pause of ${PAUSE_MS} ms`, () => this.#pause());
    assert.ok(Math.min(...longestGapsMs) > PAUSE_MS / 2, 'a recording has missed the pause');
    console.log(`\n${this.#waits.map((wait) => `- ${wait}`).join('\n')}`);
  }

  /** @param {(name: string, action: () => Promise<unknown>) => Promise<unknown>} phase */
  async #changeSongs(phase) {
    await phase('A request in each format, and a skip to it', async () => {
      for (const format of FORMATS) await this.#requestAndSkip(this.#take(({ ext }) => ext === format));
    });
    await phase('A seek, and the end of that song', () => this.#playToEnd());
    await phase('An unplayed song in each format, played at once', async () => {
      for (const format of FORMATS) await this.#playNow(this.#take(({ ext }) => ext === format));
    });
  }

  /** @param {{newPage: Function}} browser */
  async #join(browser) {
    const link = await this.#host.link();
    await this.#host.firstSound();
    for (let number = 1; number <= values.pages; number += 1) {
      this.#guests.push(await Guest.join(browser, link, `Guest ${number}`));
    }
  }

  async #scan() {
    await this.#host.jam('host', '--add', `${collection}/Music`);
    const hasEnded = async () => {
      const { items, scanning } = await this.#host.jam('library', 'status');
      return items > values.songs && !scanning;
    };
    await until('the scan', hasEnded, SCAN_TIMEOUT_MS);
    this.#isScanning = false;
  }

  async #searchDuringScan() {
    for (let index = 0; this.#isScanning; index += 1) {
      await this.#guests.at(-1).search(this.#unplayed[index % this.#unplayed.length].title);
    }
  }

  async #requestDuringScan() {
    while (this.#isScanning) {
      await setTimeout(500);
      const titles = await this.#guests[0].newestTitles();
      const song = this.#take(({ title }) => titles.includes(title));
      if (!song) continue;
      if (values['no-skips']) await this.#guests[0].request(song.title).then(listen);
      else await this.#requestAndSkip(song);
    }
  }

  /**
   * @param {(song: Song) => boolean} isWanted
   * @returns {Song | undefined}
   */
  #take(isWanted) {
    const song = this.#unplayed.find(isWanted);
    this.#unplayed = this.#unplayed.filter((other) => other !== song);
    return song;
  }

  /** @param {Song} song */
  async #requestAndSkip({ title, ext }) {
    await this.#guests[0].request(title);
    const beganMs = performance.now();
    await until(`${title} to be next`, async () => (await this.#host.jam('status')).queue[1]?.title === title);
    const wait = secsSince(beganMs);

    await this.#host.jam('skip');
    this.#waits.push(`A request (${ext}) until it is queued: ${wait}${this.#isScanning ? ', during the scan' : ''}`);
    await this.#hear(title);
  }

  /** @param {Song} song */
  async #playNow({ title, ext }) {
    const beganMs = performance.now();
    await this.#host.jam('add', '--now', '--find', title);
    this.#waits.push(`\`jam add --now\` (${ext}): ${secsSince(beganMs)}`);
    await this.#hear(title);
  }

  /**
   * @param {number} secs
   * @returns {Promise<string>} The song's title.
   */
  async #seekBeforeEnd(secs) {
    const { title, frames, sample_rate: rate } = await this.#host.jam('status');
    await this.#host.jam('seek', `${Math.floor(frames / rate - secs)}`);
    return title;
  }

  async #playToEnd() {
    const title = await this.#seekBeforeEnd(values.secs);
    await listen();
    await until('the next song', async () => (await this.#host.jam('status')).title !== title);
    await listen();
  }

  /** @param {string} title */
  async #hear(title) {
    await listen();
    await Promise.all(this.#guests.map((guest) => guest.tab.says('#title', title)));
  }

  async #pause() {
    await this.#host.jam('pause');
    await setTimeout(PAUSE_MS);
    await this.#host.jam('play');
    await setTimeout(3 * PAUSE_MS);
  }
}

async function measureParty() {
  prepareCollection();
  const browser = await launch('chromium');
  const host = new Host(`${collection}/First`, work);
  try {
    await new Party(host).run(browser);
  } finally {
    await Promise.all([browser.close(), host.stop()]);
  }
}

const work = mkdtempSync(`${values.dir}/party-`);
const collection = values.keep ?? `${work}/collection`;
try {
  await measureStart();
  await measureParty();
} finally {
  rmSync(work, { recursive: true });
}
