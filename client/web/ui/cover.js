// Cover art that loads when it scrolls into view, and that can set the colour of the element around it.

import { cachedCover, coverUrl } from '../state/covers.js';
import { h, tint } from './dom.js';
import { icon } from './icons.js';

/** @import {Row} from '../types.js' */

/** A denser screen would double the bytes for no visible gain. */
const PIXEL_RATIO_MAX = 2;
/** A cover is scaled down to this many pixels a side to find its main colour. */
const SAMPLE_SIDE = 12;
const BYTES_PER_PIXEL = 4;
const HUE_BUCKETS = 24;
const SATURATION_PERCENT_MAX = 55;
/** The placeholder icons, by the type of the row. @type {Record<string, import('./dom.js').IconName>} */
const GLYPHS = { artist: 'artist', podcasts: 'podcast', playlist: 'queue', mix: 'radio', live: 'radio' };

/** For each cover that has not been visible yet, the function that loads it. @type {WeakMap<Element, () => void>} */
const loaders = new WeakMap();
const observer = new IntersectionObserver((entries) => {
  for (const { target, isIntersecting } of entries) {
    if (!isIntersecting) continue;
    observer.unobserve(target);
    loaders.get(target)?.();
  }
});

/**
 * Builds a row's cover. The style sheet decides its size, and the picture is fetched at that size. A playlist or a
 * mix gets a mosaic of its songs' covers.
 * @param {Row} row
 * @param {HTMLElement} [themed] Gets the cover's `--hue` and `--saturation`.
 */
export function cover(row, themed) {
  const glyph = row.id === 'likes' ? 'heart' : (GLYPHS[row.type] ?? 'song');
  const element = h('span', `cover of-${row.type}`, icon(glyph));
  const seed = row.album || row.title;
  tint(element, seed);
  if (themed) tint(themed, seed);

  const show = (/** @type {string[]} */ ...urls) => {
    if (!urls[0] || element.querySelector('img')?.src === urls[0]) return;
    const images = urls.map((src) => h('img', { src, alt: '', decoding: 'async', draggable: false }));
    if (themed) {
      images[0].onload = () => {
        if (themed.contains(element)) applyTheme(themed, images[0]);
      };
    }
    element.replaceChildren(...images);
  };
  const pixels = () => element.offsetWidth * Math.min(devicePixelRatio, PIXEL_RATIO_MAX);
  const isWanted = () => element.isConnected;

  const loadCover = async () => show(await coverUrl(row, pixels(), isWanted));
  const loadMosaic = async () => {
    try {
      const { mosaicUrls } = await import('./mosaic.js');
      show(...(await mosaicUrls(row, pixels(), isWanted)));
    } catch {
      // The placeholder stays, and the next view asks again.
    }
  };

  if (row.type === 'playlist' || row.type === 'mix') {
    if (row.contents || row.id.startsWith('playlist-')) whenVisible(element, loadMosaic);
    return element;
  }

  show(cachedCover(row));
  if (row.cover || row.id.startsWith('track-')) whenVisible(element, loadCover);
  return element;
}

/**
 * @param {Element} element
 * @param {() => void} load
 */
function whenVisible(element, load) {
  loaders.set(element, load);
  observer.observe(element);
}

/**
 * Gives an element the dominant hue of an image. The style sheet sets the lightness, which keeps text readable.
 * @param {HTMLElement} element
 * @param {HTMLImageElement} image
 */
function applyTheme(element, image) {
  const context = h('canvas', { width: SAMPLE_SIDE, height: SAMPLE_SIDE }).getContext('2d');
  if (!context) return;
  context.drawImage(image, 0, 0, SAMPLE_SIDE, SAMPLE_SIDE);
  const { data } = context.getImageData(0, 0, SAMPLE_SIDE, SAMPLE_SIDE);

  // Each pixel is projected onto the colour wheel, where its angle is its hue and its radius is its chroma.
  const weights = new Array(HUE_BUCKETS).fill(0);
  for (let offset = 0; offset < data.length; offset += BYTES_PER_PIXEL) {
    const [red, green, blue] = data.subarray(offset, offset + BYTES_PER_PIXEL);
    const x = red - (green + blue) / 2;
    const y = (Math.sqrt(3) / 2) * (green - blue);
    const turns = Math.atan2(y, x) / Math.PI / 2;
    const bucket = Math.round(turns * HUE_BUCKETS + HUE_BUCKETS) % HUE_BUCKETS;
    weights[bucket] += Math.hypot(x, y) / SAMPLE_SIDE ** 2;
  }

  const weight = Math.max(...weights);
  const hue = weights.indexOf(weight) * (360 / HUE_BUCKETS);
  const saturation = Math.round(Math.min(SATURATION_PERCENT_MAX, 3 * weight));
  element.style.setProperty('--hue', `${hue}`);
  element.style.setProperty('--saturation', `${saturation}%`);
}
