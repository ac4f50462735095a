// Keeps the wall's screen on.

import { h } from '../../ui/dom.js';

const VIDEO = { width: 16, height: 9, frameMs: 1_000 };

/**
 * Asks for a wake lock, and plays a blank video while it has none. Plain HTTP has no wake lock, Safari grants the first
 * one only just after a tap, and a battery saver may refuse it.
 * @param {AbortSignal} signal
 * @returns {HTMLElement} The video's place in the view.
 */
export function stayAwake(signal) {
  const place = h('div', 'contents');
  /** @type {WakeLockSentinel | undefined} */
  let lock;
  /** @type {(() => void) | undefined} */
  let stopVideo;
  let isAsking = false;

  const ask = async () => {
    if (signal.aborted || isAsking || document.hidden || (lock && !lock.released)) return;
    isAsking = true;
    lock = await navigator.wakeLock?.request('screen').catch(() => undefined);
    isAsking = false;

    if (signal.aborted) {
      lock?.release();
    } else if (lock) {
      stopVideo?.();
      stopVideo = undefined;
      // The lock ends whenever the page is hidden, and the system may end it too.
      lock.onrelease = startVideo;
    } else {
      startVideo();
    }
  };
  const startVideo = () => {
    if (!signal.aborted) stopVideo ??= playBlankVideo(place);
  };

  for (const type of ['visibilitychange', 'click', 'keydown']) document.addEventListener(type, ask, { signal });
  signal.addEventListener('abort', () => {
    lock?.release();
    stopVideo?.();
  });
  ask();
  return place;
}

/**
 * Browsers may keep the screen on while a large video plays. Returns a function that removes it.
 * @param {HTMLElement} parent
 */
function playBlankVideo(parent) {
  const canvas = h('canvas', { width: VIDEO.width, height: VIDEO.height });
  const context = canvas.getContext('2d');
  const timer = setInterval(() => context?.fillRect(0, 0, VIDEO.width, VIDEO.height), VIDEO.frameMs);
  const video = h('video', {
    srcObject: canvas.captureStream?.(),
    muted: true,
    autoplay: true,
    playsInline: true,
    ariaHidden: 'true',
  });
  parent.append(video);

  return () => {
    clearInterval(timer);
    video.remove();
  };
}
