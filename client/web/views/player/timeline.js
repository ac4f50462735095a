// The position in the current song, drawn on its waveform.

import { changed, changes, watch } from '../../state/app.js';
import { deck } from '../../state/deck.js';
import { h, write } from '../../ui/dom.js';
import { t } from '../../ui/language.js';
import { minutes } from '../../ui/minutes.js';

/** The bars of the waveform. Without a waveform, they form a flat line. */
const BAR_PX = { width: 2, pitch: 4, minHeight: 2, flatHeight: 4 };
const UNPLAYED_COLOR = '#8887';
export const SEEK_STEP_MS = 5_000;

/**
 * The first sound does not wait for waveforms, so extras.js and the wall supply them.
 * @type {{peaksOf: (track: string) => Uint8Array}}
 */
export const waveforms = { peaksOf: () => new Uint8Array() };

/** @param {AbortSignal} [signal] */
export function timeline(signal) {
  const position = h('span', '');
  const length = h('span', '');
  const { canvas, draw: drawWaveform } = waveform();
  const slider = h('input', { id: 'seek', type: 'range', ariaLabel: t('Position in the song') });
  const root = h('div', 'timeline quiet', position, h('div', 'wave', canvas, slider), length);

  // While the user seeks, the timeline shows the slider's position instead of the song's.
  let isSeeking = false;
  /** The key of the song in which the slider was grabbed, until it is released. That song may end meanwhile. */
  let heldKey = '';
  const stopSeeking = () => {
    heldKey = '';
    isSeeking = false;
    changed();
  };
  const release = async () => {
    if (!heldKey) return;
    const isSameSong = heldKey === deck().key;
    heldKey = '';
    if (isSameSong) await deck().seek(slider.valueAsNumber);
    if (!heldKey) stopSeeking();
  };
  slider.oninput = () => {
    heldKey ||= deck().key;
    isSeeking = true;
    changed();
  };
  slider.onchange = release;
  // A drag that ends where it began fires no `change`.
  slider.onpointerup = release;
  slider.onpointercancel = stopSeeking;
  slider.onblur = stopSeeking;
  slider.onkeydown = (event) => {
    const sign = { ArrowLeft: -1, ArrowDown: -1, ArrowRight: 1, ArrowUp: 1 }[event.key];
    if (!sign) return;
    event.preventDefault();
    deck().seek(deck().positionMs + sign * SEEK_STEP_MS);
  };

  watch(signal, () => {
    const { track = '', length_ms: lengthMs = 0 } = deck().song ?? {};
    if (heldKey && heldKey !== deck().key) isSeeking = false;
    const positionMs = isSeeking ? slider.valueAsNumber : deck().positionMs;
    const isLive = !!deck().live;
    position.hidden = isLive;
    write(position, minutes(positionMs));
    write(length, isLive ? t('Live') : minutes(lengthMs));

    slider.max = `${lengthMs}`;
    slider.value = `${positionMs}`;
    slider.disabled = !lengthMs || !deck().may('seek');
    const times = { position: minutes(positionMs), length: minutes(lengthMs) };
    slider.ariaValueText = isLive ? t('Live') : t('{{position}} of {{length}}', times);

    const songShare = lengthMs ? positionMs / lengthMs : 0;
    const playedShare = isLive ? 1 : songShare;
    root.style.setProperty('--played', `${(100 * playedShare).toFixed(1)}%`);
    drawWaveform(track, playedShare);
  });
  return root;
}

/** A canvas, and a function that draws a track's waveform on it. Nothing is fetched while the canvas is hidden. */
function waveform() {
  const canvas = h('canvas', { ariaHidden: 'true' });
  const isNewPicture = changes();
  /**
   * @param {string} track
   * @param {number} playedShare
   */
  const draw = (track, playedShare) => {
    if (canvas.clientWidth === 0) return;
    const peaks = waveforms.peaksOf(track);
    const playedBars = Math.round((playedShare * canvas.clientWidth) / BAR_PX.pitch);
    const { color } = getComputedStyle(canvas);
    if (isNewPicture([playedBars, canvas.clientWidth, color, track, peaks.length])) {
      paint(canvas, peaks, playedBars, color);
    }
  };
  return { canvas, draw };
}

/**
 * @param {HTMLCanvasElement} canvas
 * @param {Uint8Array} peaks
 * @param {number} playedBars
 * @param {string} color The colour of the played bars.
 */
function paint(canvas, peaks, playedBars, color) {
  const { clientWidth: width, clientHeight: height } = canvas;
  const context = canvas.getContext('2d');
  if (!context) return;
  canvas.width = width * devicePixelRatio;
  canvas.height = height * devicePixelRatio;
  context.scale(devicePixelRatio, devicePixelRatio);

  const bars = Math.floor(width / BAR_PX.pitch);
  const loudest = Math.max(1, ...peaks);
  for (let bar = 0; bar < bars; bar += 1) {
    const x = bar * BAR_PX.pitch;
    context.fillStyle = bar < playedBars ? color : UNPLAYED_COLOR;
    if (peaks.length === 0) {
      context.fillRect(x, (height - BAR_PX.flatHeight) / 2, BAR_PX.pitch, BAR_PX.flatHeight);
      continue;
    }

    const part = peaks.subarray(Math.floor((bar * peaks.length) / bars), Math.ceil(((bar + 1) * peaks.length) / bars));
    const mean = part.reduce((sum, peak) => sum + peak / part.length, 0);
    const barHeight = Math.max(BAR_PX.minHeight, (height * mean) / loudest);
    context.fillRect(x, (height - barHeight) / 2, BAR_PX.width, barHeight);
  }
}
