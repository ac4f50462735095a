// A guest's page that listens, searches and requests, for party-bench.js.

import { TAP_SCRIPT } from './gaps.js';
import { Tab } from './tab.js';

/**
 * @typedef {object} Heard
 * @property {number[]} gapsMs In the samples that the page rendered.
 * @property {number} starvedMs By the player's own count, a song was due and its sound had not arrived.
 * @property {number} underruns The browser's output was late, which the samples do not show.
 * @property {number[]} searchesMs From each request to the node's answer.
 * @property {number[]} coversMs The same for covers.
 * @property {number[]} audioMs The same for segments and their manifests.
 */

/** Runs in the page. Defines `takeHeard`. */
async function observe() {
  const { player } = await import('/web/app/state/app.js');
  performance.setResourceTimingBufferSize(100_000);
  let before = player.report();

  window.takeHeard = () => {
    const now = player.report();
    const answered = performance.getEntriesByType('resource').filter((entry) => entry.responseStart > 0);
    const waitsMs = (path) =>
      answered.filter(({ name }) => name.includes(path)).map((entry) => entry.responseStart - entry.requestStart);
    const heard = {
      gapsMs: window.gapFinder.gapsMs.splice(0),
      starvedMs: (now.silent_ns - before.silent_ns) / 1e6,
      underruns: now.underruns - before.underruns,
      searchesMs: waitsMs('/Catalog/Search'),
      coversMs: waitsMs('/web/covers/'),
      audioMs: waitsMs('/audio/'),
    };
    before = now;
    performance.clearResourceTimings();
    return heard;
  };
}

export class Guest {
  /** @param {Tab} tab */
  constructor(tab) {
    this.tab = tab;
  }

  /**
   * Resolves once the page has sounded.
   * @param {{newPage: Function}} browser
   * @param {string} link
   * @param {string} name
   * @returns {Promise<Guest>}
   */
  static async join(browser, link, name) {
    const tab = await Tab.open(browser, 'phone');
    // Real guests draw their animations on their own devices.
    await tab.page.emulateMediaFeatures([{ name: 'prefers-reduced-motion', value: 'reduce' }]);
    await tab.page.evaluateOnNewDocument(TAP_SCRIPT);
    await tab.enter(link, name, '#come-in');
    await tab.run(observe);
    await tab.waitFor('the first sound', () => window.gapFinder.hasSounded);
    if (await tab.run(() => isSecureContext)) throw new Error(`${link} is a secure context, unlike a link on a LAN`);
    return new Guest(tab);
  }

  /** @returns {Promise<Heard>} Since the last call. */
  takeHeard() {
    return this.tab.run(() => window.takeHeard());
  }

  /** Types at a thumb's pace. @param {string} words */
  async search(words) {
    await this.tab.fill('#search', '');
    await this.tab.page.keyboard.type(words, { delay: 150 });
    await this.tab.says('#found:not([aria-busy])');
  }

  /** @param {string} title */
  async request(title) {
    await this.search(title);
    await this.tab.tap('#found:not([aria-busy]) .plus', title);
  }

  /** @returns {Promise<string[]>} Of the songs that were scanned last. */
  newestTitles() {
    return this.tab.run(async () => {
      const { catalog } = await import('/web/app/state/catalog.js');
      const { rows } = await catalog('List', { type: 'song', order: 'added' });
      return rows.map((row) => row.title);
    });
  }
}
