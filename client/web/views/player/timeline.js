// The position in the current song, drawn on its waveform.

import { changed, changes, nodes, watch } from '../../state/app.js';
import { deck } from '../../state/deck.js';
import { h, write } from '../../ui/dom.js';
import { minutes } from '../../ui/format.js';

/** In CSS pixels. */
const BAR = { width: 2, every: 4, least: 2, flat: 4 };
export const SEEK_STEP_MS = 5_000;

/** @param {AbortSignal} [signal] */
export function timeline(signal) {
  const [position, length, canvas] = [h('span', ''), h('span', ''), h('canvas', { ariaHidden: 'true' })];
  const slider = h('input', { id: 'seek', type: 'range', ariaLabel: 'Position in the song' });
  const root = h('div', 'timeline quiet', position, h('div', 'wave', canvas, slider), length);
  const [isNewTrack, isNewPicture] = [changes(), changes()];
  let [peaks, isSeeking] = [new Uint8Array(), false];
  const setSeeking = (/** @type {boolean} */ value) => {
    isSeeking = value;
    changed();
  };
  slider.oninput = () => setSeeking(true);
  slider.onchange = () =>
    deck()
      .seek(slider.valueAsNumber)
      .then(() => setSeeking(false));
  slider.onpointercancel = slider.onblur = () => setSeeking(false);
  slider.onkeydown = (event) => {
    const sign = { ArrowLeft: -1, ArrowDown: -1, ArrowRight: 1, ArrowUp: 1 }[event.key];
    if (!sign) return;
    event.preventDefault();
    deck().seek(deck().positionMs + sign * SEEK_STEP_MS);
  };
  const load = async (/** @type {string} */ track) => {
    peaks = new Uint8Array();
    // Without a waveform the line is flat.
    const answer = track && (await nodes.get(`/audio/${track}/waveform`).catch(() => null));
    if (answer && deck().song?.track === track) peaks = new Uint8Array(answer.bytes);
    changed();
  };
  watch(signal, () => {
    const { track = '', length_ms: lengthMs = 0 } = deck().song ?? {};
    const positionMs = isSeeking ? slider.valueAsNumber : deck().positionMs;
    const isLive = !!deck().live;
    const share = isLive ? 1 : lengthMs && positionMs / lengthMs;
    position.hidden = isLive;
    write(position, minutes(positionMs));
    write(length, isLive ? 'Live' : minutes(lengthMs));
    [slider.max, slider.value, slider.disabled] = [`${lengthMs}`, `${positionMs}`, !lengthMs || !deck().may('seek')];
    slider.ariaValueText = isLive ? 'Live' : `${minutes(positionMs)} of ${minutes(lengthMs)}`;
    root.style.setProperty('--played', `${(100 * share).toFixed(1)}%`);
    if (canvas.clientWidth === 0) return;
    if (isNewTrack(track)) load(track);
    const [played, { color }] = [Math.round((share * canvas.clientWidth) / BAR.every), getComputedStyle(canvas)];
    if (isNewPicture([played, canvas.clientWidth, color, track, peaks.length])) paint(canvas, peaks, played, color);
  });
  return root;
}

/** @param {HTMLCanvasElement} canvas @param {Uint8Array} peaks @param {number} played In bars. @param {string} colour */
function paint(canvas, peaks, played, colour) {
  const [{ clientWidth: width, clientHeight: height }, pen] = [canvas, canvas.getContext('2d')];
  if (!pen) return;
  [canvas.width, canvas.height] = [width * devicePixelRatio, height * devicePixelRatio];
  pen.scale(devicePixelRatio, devicePixelRatio);
  const [bars, loudest] = [Math.floor(width / BAR.every), Math.max(1, ...peaks)];
  for (let bar = 0; bar < bars; bar += 1) {
    const part = peaks.subarray(Math.floor((bar * peaks.length) / bars), Math.ceil(((bar + 1) * peaks.length) / bars));
    const tall = Math.max(BAR.least, (height * part.reduce((sum, peak) => sum + peak / part.length, 0)) / loudest);
    pen.fillStyle = bar < played ? colour : '#8887';
    if (peaks.length === 0) pen.fillRect(bar * BAR.every, (height - BAR.flat) / 2, BAR.every, BAR.flat);
    else pen.fillRect(bar * BAR.every, (height - tall) / 2, BAR.width, tall);
  }
}
