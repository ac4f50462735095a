// What phones need so that a page keeps sounding with the mute switch on and the screen locked.
// docs/internals/web-player.md says which of this could be tried.

export const isIos = /iPhone|iPad|Macintosh/.test(navigator.userAgent) && navigator.maxTouchPoints > 1;
export const isPhone = isIos || /Android/.test(navigator.userAgent);
/** WebKit suspended Web Audio at the screen lock even in a `playback` session (bug 261554, reported during iOS 17). */
const keepsWebAudio = Number((/Version\/(\d+)/.exec(navigator.userAgent) ?? / OS (\d+)_/.exec(navigator.userAgent))?.[1]) >= 18;

const { audioSession } = /** @type {{audioSession?: {type: string}}} */ (navigator);
/**
 * In a `playback` session, WebKit sends the lock screen's buttons and the media keys to whatever started last, and prefers what still
 * plays. A context takes them too, unless a script has suspended it, and never calls the page's handlers. So the element below must
 * start after the context, and the context must be suspended while the element is paused.
 */
export const contextTakesCommands = !!audioSession;
const usesElement = isPhone || contextTakesCommands;

/** Phones give their lock screen, and time in the background, only to a page with a media element that plays. */
const element = new Audio();
/** While the page wants the element to play, only the system pauses it. */
let isWanted = false;

/**
 * A call, another app or unplugged headphones pause the element, but not Web Audio. After a call the system resumes it.
 * @param {(isInterrupted: boolean) => void} handler
 */
export function onInterruption(handler) {
  for (const event of ['pause', 'play']) element.addEventListener(event, () => isWanted && handler(element.paused));
}

/** What the element does. It is `interrupted` if the system has paused it, or has refused to start it. */
export const elementState = () => (!element.paused ? 'playing' : isWanted && usesElement ? 'interrupted' : 'released');

/** Where an output's sound has to go. Call it inside the tap. @param {AudioContext} context @returns {AudioNode} */
export function route(context) {
  if (!usesElement) return context.destination;
  if (audioSession) {
    audioSession.type = 'playback';
    context.addEventListener('statechange', () => context.state === 'running' && !element.paused && keepAwake());
  }
  // Without an audio session, iOS mutes Web Audio with the ringer, and stops it when the screen locks.
  const stream = isIos && !(audioSession && keepsWebAudio) ? context.createMediaStreamDestination() : null;
  if (stream) element.srcObject = stream.stream;
  else element.src ||= URL.createObjectURL(nearSilence());
  element.loop = true;
  keepAwake();
  return stream ?? context.destination;
}

/** Returns a function that undoes the `route` of a second output. */
export function saveRoute() {
  const { srcObject } = element;
  return () => {
    if (element.srcObject !== srcObject) element.srcObject = srcObject;
  };
}

/** Starts the media element again, as after a call. */
export function keepAwake() {
  isWanted = true;
  // It is refused outside a tap; the next tap comes here again.
  if (usesElement) element.play().catch(() => {});
}

/** Gives the lock screen to a page that has no output. */
export function holdLockScreen() {
  if (!usesElement) return;
  if (audioSession) audioSession.type = 'playback';
  if (element.srcObject) element.srcObject = null;
  element.src ||= URL.createObjectURL(nearSilence());
  element.loop = true;
  keepAwake();
}

/** The page sounds no more. */
export function release() {
  isWanted = false;
  element.pause();
}

/** A WAV file of ten seconds, one step above silence. Android takes a shorter one for a sound effect. */
function nearSilence() {
  const [rate, frames] = [8_000, 80_000];
  const words = (/** @type {number[]} */ ...numbers) => Uint32Array.from(numbers);
  const format = [words(16), Uint16Array.of(1, 1), words(rate, 2 * rate), Uint16Array.of(2, 16)];
  const sound = [words(2 * frames), new Int16Array(frames).fill(1)];
  return new Blob(['RIFF', words(36 + 2 * frames), 'WAVEfmt ', ...format, 'data', ...sound], { type: 'audio/wav' });
}
