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
 * Builds a row's cover. The style sheet decides its size, and the picture is fetched at that size.
 * @param {Row} row
 * @param {HTMLElement} [themed] Gets the cover's `--hue` and `--saturation`.
 */
export function cover(row, themed) {
  const glyph = row.id === 'likes' ? 'heart' : (GLYPHS[row.type] ?? 'song');
  const element = h('span', `cover of-${row.type}`, icon(glyph));
  const seed = row.album || row.title;
  tint(element, seed);
  if (themed) tint(themed, seed);

  // With the cover of one of its songs, a playlist or a mix would be mistaken for that album.
  if (row.type === 'playlist' || row.type === 'mix') return element;

  const show = (/** @type {string} */ src) => {
    if (!src || element.querySelector('img')?.src === src) return;
    const image = h('img', { src, alt: '', decoding: 'async', draggable: false });
    if (themed) {
      image.onload = () => {
        if (themed.contains(element)) applyTheme(themed, image);
      };
    }
    element.replaceChildren(image);
  };
  show(cachedCover(row));

  if (row.cover || row.id.startsWith('track-')) {
    loaders.set(element, () => {
      const pixels = element.offsetWidth * Math.min(devicePixelRatio, PIXEL_RATIO_MAX);
      coverUrl(row, pixels, () => element.isConnected).then(show);
    });
    observer.observe(element);
  }
  return element;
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
