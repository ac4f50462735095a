// The checks of the device test. Each says what it found in plain words, and lists its measurements for the report.

import { decodesExactly } from '../../sound/file-decoder.js';
import { oggFile } from '../../sound/ogg.js';
import { decodesOpus } from '../../sound/opus.js';
import { webmFile } from '../../sound/webm.js';
import { clock, player } from '../../state/app.js';
import { t } from '../../ui/language.js';

/** @import {Beeper} from './beeper.js' */
/**
 * @typedef {object} Finding
 * @property {'good' | 'limited' | 'untested'} verdict
 * @property {string} text
 * @property {Record<string, string | number | boolean | null>} facts In English. They must hold no name, address or secret.
 */

const MEDIA_TYPES = {
  MP3: 'audio/mpeg',
  AAC: 'audio/mp4; codecs=mp4a.40.2',
  FLAC: 'audio/flac',
  'Ogg Opus': 'audio/ogg; codecs=opus',
  'Ogg Vorbis': 'audio/ogg; codecs=vorbis',
};
/** Bluetooth and AirPlay take seconds to start. */
const START_MS = 3_000;
const MEASURE_MS = 4_000;
/** An audio clock moves a buffer at a time, which is up to a hundredth of the measurement. */
const RATE_TOLERANCE = 0.03;
const ECHO_MS = 20;
/** A phone stops a page only some seconds after it has locked. */
const LOCKED_SECS_MIN = 20;
/** The page learns a little late that it is hidden or visible. */
const GAP_SECS_MAX = 1.5;

const sleep = (/** @type {number} */ ms) => new Promise((resolve) => setTimeout(resolve, ms));
const rounded = (/** @type {number} */ value) => Number(value.toFixed(2));

/** @returns {Promise<Finding>} */
export async function checkCodecs() {
  const element = new Audio();
  const formats = Object.entries(MEDIA_TYPES).filter(([, type]) => element.canPlayType(type));
  const facts = {
    'Opus by AudioDecoder': typeof AudioDecoder === 'function' ? await decodesOpus() : null,
    'Opus in Ogg': await decodesExactly(oggFile),
    'Opus in WebM': await decodesExactly(webmFile),
    'the player uses': player.decodesOpus ? 'Opus' : 'PCM',
    'media elements claim': formats.map(([name]) => name).join(', '),
  };

  if (player.decodesOpus) {
    return { verdict: 'good', text: t('This browser plays compressed sound, which needs little data.'), facts };
  }
  const text = t(
    'This browser gets only uncompressed sound, about 640 MB an hour, whatever you choose. A newer browser or system may help.',
  );
  return { verdict: 'limited', text, facts };
}

/**
 * @param {Beeper} beeper
 * @returns {Promise<Finding>}
 */
export async function checkOutput({ output }) {
  await sleep(START_MS);
  const { state, currentTime, sampleRate, baseLatency, outputLatency } = output.context;
  const facts = {
    state,
    'sample rate': sampleRate,
    'base latency in ms': baseLatency ? rounded(1e3 * baseLatency) : null,
    'output latency in ms': outputLatency ? rounded(1e3 * outputLatency) : null,
  };

  if (!output.runs || currentTime === 0) {
    const text = t('The browser did not start the sound. End any call, and test again.');
    return { verdict: 'limited', text, facts };
  }
  if (!outputLatency) {
    const text = t('The browser does not report its delay. If you hear an echo, adjust the speaker delay.');
    return { verdict: 'limited', text, facts };
  }
  const text = t('The browser reports a delay of {{ms}} ms, which Jam makes up for. A speaker can add more.', {
    ms: Math.round(1e3 * outputLatency),
  });
  return { verdict: 'good', text, facts };
}

/**
 * Compares the audio clock with the page's clock, and that with the server's.
 * @param {Beeper} beeper
 * @returns {Promise<Finding>}
 */
export async function checkClock({ output }) {
  const began = { audioSecs: output.context.currentTime, pageMs: performance.now() };
  await sleep(MEASURE_MS);
  const rate = (1e3 * (output.context.currentTime - began.audioSecs)) / (performance.now() - began.pageMs);
  const boundNs = clock.boundNs(performance.now() * 1e6);
  const facts = {
    'rate of the audio clock': rounded(rate),
    'timestamp jitter in ms': rounded(output.stamps.noiseNs / 1e6),
    'timestamp jumps': output.stamps.steps,
    'timer resolution in ms': rounded(clock.resolutionNs / 1e6),
    'round trip in ms': boundNs === null ? null : rounded(clock.roundTripNs / 1e6),
    'clock bound in ms': boundNs === null ? null : rounded(boundNs / 1e6),
  };

  if (Math.abs(rate - 1) > RATE_TOLERANCE) {
    const text = t('The sound does not run at an even speed. Close other apps, and test again.');
    return { verdict: 'limited', text, facts };
  }
  if (boundNs === null) {
    return { verdict: 'untested', text: t('Play something to compare this clock with the server’s.'), facts };
  }
  const ms = Math.ceil(boundNs / 1e6);
  if (ms > ECHO_MS) {
    const text = t('The clock may be off by {{ms}} ms, enough for an echo. A better connection helps.', { ms });
    return { verdict: 'limited', text, facts };
  }
  return { verdict: 'good', text: t('The clock is within {{ms}} ms of the server’s.', { ms }), facts };
}

/**
 * Call it inside a tap.
 * @returns {Promise<Finding>}
 */
export async function checkWakeLock() {
  if (!navigator.wakeLock) {
    const text = isSecureContext
      ? t('This browser cannot keep the screen on, so a wall may go to sleep.')
      : t('Without HTTPS, the browser cannot keep the screen on, so a wall may go to sleep.');
    return { verdict: 'limited', text, facts: { 'wake lock': null } };
  }

  try {
    const lock = await navigator.wakeLock.request('screen');
    await lock.release();
    return { verdict: 'good', text: t('A wall can keep this screen on.'), facts: { 'wake lock': 'granted' } };
  } catch (failure) {
    const text = t('The browser refused to keep the screen on. A battery saver can cause that.');
    return { verdict: 'limited', text, facts: { 'wake lock': /** @type {Error} */ (failure).name } };
  }
}

/**
 * Waits until the page has been hidden for long enough, and is visible again.
 * @param {Beeper} beeper
 * @param {AbortSignal} signal Skips the check.
 * @param {() => void} onTooShort
 * @returns {Promise<Finding>}
 */
export function checkLockedScreen(beeper, signal, onTooShort) {
  // Only the wall clock runs while a phone sleeps.
  const read = () => ({ wallSecs: Date.now() / 1e3, playedSecs: beeper.playedSecs() });
  let hidden = read();

  return new Promise((resolve) => {
    const follow = () => {
      const now = read();
      const hiddenSecs = now.wallSecs - hidden.wallSecs;
      const gapSecs = hiddenSecs - (now.playedSecs - hidden.playedSecs);
      if (document.hidden) hidden = now;
      else if (hiddenSecs < LOCKED_SECS_MIN && gapSecs <= GAP_SECS_MAX) onTooShort();
      else resolve(lockedScreenFinding(hiddenSecs, Math.max(0, gapSecs)));
    };
    document.addEventListener('visibilitychange', follow, { signal });
    signal.addEventListener('abort', () => resolve({ verdict: 'untested', text: t('Not tested.'), facts: {} }));
  });
}

/**
 * @param {number} hiddenSecs
 * @param {number} gapSecs
 * @returns {Finding}
 */
function lockedScreenFinding(hiddenSecs, gapSecs) {
  const facts = { 'hidden in s': rounded(hiddenSecs), 'silent in s': rounded(gapSecs) };
  const secs = Math.round(hiddenSecs);
  if (gapSecs <= GAP_SECS_MAX) {
    const text = t('The browser played on for {{secs}} s. If you heard the beeps, you can lock the screen.', { secs });
    return { verdict: 'good', text, facts };
  }
  const text = t('The sound stopped for {{gap}} of {{secs}} s. Keep the screen on while you listen.', {
    gap: Math.round(gapSecs),
    secs,
  });
  return { verdict: 'limited', text, facts };
}
