// A cover that loads when it comes into view, and the colour that it lends to its surroundings.

import { cachedCover, coverUrl } from '../state/covers.js';
import { h, tint } from './dom.js';
import { icon } from './icons.js';

/** @import {Row} from '../types.js' */

/** A denser screen would double the bytes for no visible gain. */
const PIXEL_RATIO_MAX = 2;
const SAMPLE_SIDE = 12;
/** @type {Record<string, import('./dom.js').IconName>} */
const GLYPHS = { artist: 'artist', podcasts: 'podcast', playlist: 'queue', mix: 'radio', live: 'radio' };

/** @type {WeakMap<Element, () => void>} */
const loaders = new WeakMap();
const observer = new IntersectionObserver((seen) => {
  for (const { target } of seen.filter((entry) => entry.isIntersecting)) {
    observer.unobserve(target);
    loaders.get(target)?.();
  }
});

/**
 * The style sheet decides its size, and the picture is fetched at that size.
 * @param {Row} row
 * @param {HTMLElement} [themed] Gets the cover's `--hue` and `--saturation`.
 */
export function cover(row, themed) {
  const glyph = row.id === 'likes' ? 'heart' : (GLYPHS[row.type] ?? 'song');
  const [element, seed] = [h('span', `cover of-${row.type}`, icon(glyph)), row.album || row.title];
  tint(element, seed);
  if (themed) tint(themed, seed);
  // With the cover of one of their songs, they would pass for that album.
  if (row.type === 'playlist' || row.type === 'mix') return element;
  const show = (/** @type {string} */ src) => {
    if (!src || element.querySelector('img')?.src === src) return;
    const image = h('img', { src, alt: '', decoding: 'async', draggable: false });
    if (themed) image.onload = () => themed.contains(element) && theme(themed, image);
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

/** Takes the hue with the most colour. The style sheet sets the lightness, which keeps text readable. @param {HTMLElement} element @param {HTMLImageElement} image */
function theme(element, image) {
  const pen = h('canvas', { width: SAMPLE_SIDE, height: SAMPLE_SIDE }).getContext('2d');
  if (!pen) return;
  pen.drawImage(image, 0, 0, SAMPLE_SIDE, SAMPLE_SIDE);
  const { data } = pen.getImageData(0, 0, SAMPLE_SIDE, SAMPLE_SIDE);
  const weights = new Array(24).fill(0);
  for (let at = 0; at < data.length; at += 4) {
    const [red, green, blue] = data.subarray(at, at + 3);
    const [x, y] = [red - (green + blue) / 2, (Math.sqrt(3) / 2) * (green - blue)];
    weights[Math.round((Math.atan2(y, x) / Math.PI) * 12 + 24) % 24] += Math.hypot(x, y) / SAMPLE_SIDE ** 2;
  }
  const most = Math.max(...weights);
  element.style.setProperty('--hue', `${weights.indexOf(most) * 15}`);
  element.style.setProperty('--saturation', `${Math.round(Math.min(55, 3 * most))}%`);
}
