// Opens pages in the sizes of the manual's devices, and saves pictures of them.

import { writeFileSync } from 'node:fs';
import { SIZES, Tab } from '../tab.js';

export const DEVICES = {
  desktop: { width: 1280, height: 800 },
  phone: SIZES.phone,
  tv: { width: 1440, height: 810 },
};
/** The radius of a device's corners, in pixels. */
const CORNERS = { tv: 16, phone: 38 };
const SHEET_HEIGHT = 760;
const SHEET_WIDTHS = { tv: 1600, phone: 860 };
/** A picture gets the best of these JPEG qualities at which it is small enough. */
const QUALITIES = [88, 84, 80, 76, 72, 68];
const PICTURE_BYTES_MAX = 120_000;
export const TIME_ZONE = 'Europe/Lisbon';

/** @typedef {{device: keyof typeof CORNERS, png: string}} Capture */

export class Camera {
  #browser;
  #folder;
  #tabs = [];

  constructor(browser, folder) {
    this.#browser = browser;
    this.#folder = folder;
  }

  /** The errors of all pages. */
  get problems() {
    return this.#tabs.flatMap((tab) => tab.problems);
  }

  /** @param {keyof typeof DEVICES} device */
  async open(device) {
    const tab = await Tab.open(this.#browser, 'desktop');
    await tab.page.setViewport(DEVICES[device]);
    await tab.page.emulateMediaFeatures([{ name: 'prefers-color-scheme', value: 'dark' }]);
    await tab.page.emulateTimezone(TIME_ZONE);
    this.#tabs.push(tab);
    return tab;
  }

  /**
   * @param {string} name
   * @param {Tab} tab
   */
  async save(name, tab) {
    await settle(tab);
    let jpeg;
    for (const quality of QUALITIES) {
      jpeg = await tab.page.screenshot({ type: 'jpeg', quality });
      if (jpeg.length <= PICTURE_BYTES_MAX) break;
    }
    writeFileSync(`${this.#folder}/${name}.jpg`, jpeg);
  }

  /**
   * @param {string} name
   * @param {Capture} left
   * @param {Capture} right
   */
  async savePair(name, left, right) {
    const image = ({ device, png }) =>
      `<img src="data:image/png;base64,${png}" style="border-radius: ${CORNERS[device]}px">`;
    const sheet = await Tab.open(this.#browser, 'desktop');
    await sheet.page.setViewport({ width: SHEET_WIDTHS[left.device], height: SHEET_HEIGHT });
    await sheet.page.setContent(`
      <style>
        body { display: flex; gap: 36px; align-items: center; justify-content: center; height: 100vh; margin: 0 }
        body { background: linear-gradient(135deg, #e9e4f2, #cfd6e6) }
        img { height: 660px; border: 10px solid #0b0b0e; box-shadow: 0 14px 36px #0005 }
      </style>
      ${image(left)}${image(right)}`);
    await this.save(name, sheet);
    await sheet.page.close();
  }
}

/**
 * One half of a pair.
 * @param {Tab} tab
 * @param {Capture['device']} device
 * @returns {Promise<Capture>}
 */
export async function capture(tab, device = 'phone') {
  await settle(tab);
  return { device, png: await tab.page.screenshot({ encoding: 'base64' }) };
}

/**
 * Waits until nothing loads, moves or covers the page.
 * @param {Tab} tab
 */
async function settle(tab) {
  await tab.page.mouse.move(0, 0);
  await tab.lacks('.loading, [aria-busy], #toast > *');
  await tab.waitFor('the covers', hasCovers);
  await tab.waitFor('the images', () => [...document.images].every((image) => image.complete));
  await tab.waitFor('the animations', () =>
    document
      .getAnimations()
      .every(({ playState, effect }) => playState !== 'running' || effect.getComputedTiming().endTime > 1_000),
  );
}

/** Runs in the page. A cover has no image until it has come into view and has been fetched. */
function hasCovers() {
  const placeholders = document.querySelectorAll('.cover:is(.of-album, .of-song, .of-podcasts):not(:has(img))');
  return [...placeholders].every((cover) => {
    const { left, top, width, height } = cover.getBoundingClientRect();
    return !cover.contains(document.elementFromPoint(left + width / 2, top + height / 2));
  });
}
