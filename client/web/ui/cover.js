// Cover art that loads when it scrolls into view, and that can set the colour of the element around it.

import { cachedCover, coverUrl } from '../state/covers.js';
import { h, tint } from './dom.js';
import { icon } from './icons.js';

/** @import {Row} from '../types.js' */

/** A denser screen would double the bytes for no visible gain. */
const PIXEL_RATIO_MAX = 2;
/** The placeholder icons, by the type of the row. @type {Record<string, import('./dom.js').IconName>} */
const GLYPHS = {
  artist: 'artist',
  podcasts: 'podcast',
  playlist: 'queue',
  mix: 'radio',
  live: 'radio',
  folder: 'folder',
};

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
      images[0].onload = async () => {
        // Without the module, the hue of the title stays.
        const theme = await import('./theme.js').catch(() => null);
        if (themed.contains(images[0])) theme?.applyTheme(themed, images[0]);
      };
    }
    element.replaceChildren(...images);
  };
  const pixels = () => element.offsetWidth * Math.min(devicePixelRatio, PIXEL_RATIO_MAX);
  const isWanted = () => element.isConnected;

  // An artist's own picture has their id. Only its source knows whether there is one.
  const portrait = row.id.startsWith('artist-') && { ...row, cover: row.id };
  const loadCover = async () =>
    show((portrait && (await coverUrl(portrait, pixels(), isWanted))) || (await coverUrl(row, pixels(), isWanted)));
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

  show((portrait && cachedCover(portrait)) || cachedCover(row));
  if (portrait || row.cover || row.id.startsWith('track-')) whenVisible(element, loadCover);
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
