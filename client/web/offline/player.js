// Plays downloads with a media element, in no room. Its bar takes the place of the room's player meanwhile.

import { randomHex } from '../net/random.js';
import { showOnLockScreen } from '../sound/phone.js';
import { changed, events, player } from '../state/app.js';
import { sound } from '../state/sound.js';
import { fill, h, iconButton, lines } from '../ui/dom.js';
import { attempt, toast } from '../ui/overlays.js';
import { notePlay } from './plays.js';
import { playable, removeFiles, urlOf } from './store.js';

/** @import {Song} from './store.js' */

/** Divides the time after which a play counts, so a play is saved as soon as it counts. */
const SAVE_EVERY_MS = 5_000;
/** Later in a song, "Previous" goes to its start. */
const RESTART_AFTER_SECS = 3;

/** @type {Song[]} */
let queue = [];
let index = 0;
/** @type {{song: Song, serial: string, atUnix: number, heardMs: number, positionSecs: number} | null} */
let current = null;

const audio = h('audio', { controls: true, id: 'download-audio' });
const title = h('div', 'contents');
const next = () => attempt(() => start(index + 1));
const back = () => attempt(() => start(audio.currentTime > RESTART_AFTER_SECS ? index : Math.max(0, index - 1)));
// A refusal leaves the element's own play button, and an error has an event.
const resume = () => audio.play().catch(() => {});
const bar = h(
  'section',
  { id: 'download-player', ariaLabel: 'Player for downloads' },
  h(
    'div',
    'heading',
    title,
    iconButton('back', 'Previous song', back),
    iconButton('skip', 'Next song', next),
    iconButton('close', 'Stop', stop),
  ),
  audio,
);
// Set here, so that a page without downloads does not load these rules.
Object.assign(bar.style, { gridArea: 'player', padding: '8px 16px max(8px, env(safe-area-inset-bottom))' });
Object.assign(audio.style, { display: 'block', width: '100%', height: '40px' });

export const currentSong = () => current?.song;

/** Call it inside a tap. @param {Song[]} songs @param {Song} [first] */
export function play(songs, first) {
  if (player.state !== 'remote') sound.stop();
  // Safari lets an element play later only if it was loaded inside a tap.
  if (!current) audio.load();
  queue = songs.filter(playable);
  return start(first ? queue.indexOf(first) : 0);
}

export function stop() {
  queue = [];
  return start(0);
}

/** @param {number} at */
async function start(at) {
  const [song, saving] = [queue[at], save(false)];
  const own = song ? { song, serial: randomHex(8), atUnix: 0, heardMs: 0, positionSecs: 0 } : null;
  [index, current] = [at, own];
  audio.pause();
  changed();
  if (song) {
    fill(title, lines(song.title, song.artist, 'downloaded'));
    const file = playable(song);
    const url = file ? await urlOf(file) : '';
    URL.revokeObjectURL(current === own ? audio.src : url);
    if (current !== own) return;
    audio.src = url;
    resume();
  }
  await saving;
}

/** @param {boolean} isOpen */
async function save(isOpen) {
  if (!current || current.heardMs < 1) return;
  const { song, serial, atUnix, heardMs } = current;
  await attempt(() => notePlay(serial, { id: song.id, at_unix: atUnix, heard_ms: Math.floor(heardMs) }, isOpen));
  if (!isOpen) events.dispatchEvent(new Event('download-played'));
}

audio.onplaying = () => {
  if (current) current.atUnix ||= Math.floor(Date.now() / 1000);
  describe();
};
audio.onseeking = () => {
  if (current) current.positionSecs = audio.currentTime;
};
audio.ontimeupdate = () => {
  if (!current?.atUnix || audio.seeking) return;
  const before = current.heardMs;
  if (!audio.muted && audio.volume > 0) current.heardMs += Math.max(0, audio.currentTime - current.positionSecs) * 1000;
  current.positionSecs = audio.currentTime;
  if (Math.floor(current.heardMs / SAVE_EVERY_MS) > Math.floor(before / SAVE_EVERY_MS)) save(true);
  if (navigator.mediaSession?.metadata?.title !== current.song.title) describe();
};
audio.onpause = () => [save(true), describe()];
audio.onended = next;
audio.onerror = () => {
  if (!current) return;
  const file = playable(current.song);
  toast(`Skipped ${current.song.title}: its download is damaged or gone.`);
  // The next update fetches it again.
  if (file && audio.error?.code === MediaError.MEDIA_ERR_SRC_NOT_SUPPORTED) removeFiles([file.name]);
  next();
};

function describe() {
  const actions = { play: resume, pause: () => audio.pause(), nexttrack: next, previoustrack: back };
  if (current) showOnLockScreen(current.song, !audio.paused, actions);
}

/** Call it in the same task that replaces the page, since an element that stays detached pauses. */
export function placeBar() {
  if (current && player.state !== 'remote') stop();
  if (!current) bar.remove();
  else if (!bar.isConnected) document.getElementById('app')?.append(bar);
  document.getElementById('player')?.style.setProperty('display', current ? 'none' : '');
}
events.addEventListener('tick', placeBar);

/** These keys would otherwise control the room. @param {KeyboardEvent} event */
function takeKey(event) {
  const run = { ' ': () => (audio.paused ? resume() : audio.pause()), n: next, p: back }[event.key.toLowerCase()];
  const owners = `input, select, dialog${event.key === ' ' ? ', button' : ''}`;
  const isTaken =
    event.ctrlKey || event.metaKey || event.altKey || /** @type {Element} */ (event.target).closest(owners);
  if (!current || !run || isTaken) return;
  event.preventDefault();
  run();
}
document.addEventListener('keydown', takeKey, { capture: true });
