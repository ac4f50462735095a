// The colour that a cover gives to the element around it.

import { h } from './dom.js';

/** A cover is scaled down to this many pixels a side to find its main colour. */
const SAMPLE_SIDE = 12;

const BYTES_PER_PIXEL = 4;

const HUE_BUCKETS = 24;

const SATURATION_PERCENT_MAX = 55;

/**
 * Gives an element the dominant hue of an image. The style sheet sets the lightness, which keeps text readable.
 * @param {HTMLElement} element
 * @param {HTMLImageElement} image
 */
export function applyTheme(element, image) {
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
