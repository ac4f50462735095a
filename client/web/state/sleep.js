// The sleep timer. It does what a headset's pause does, so it never stops other people's music.

import { local } from '../local/deck.js';
import { changed, events } from './app.js';
import { decks } from './deck.js';
import { pauseForMe } from './lock-screen.js';
import { visit } from './visit.js';

/** A room's pause takes a moment, and has to arrive before the next song. */
const BEFORE_END_MS = 500;

/** `until` is a time of the wall clock, which also runs while a phone sleeps. @type {{until: number | 'song' | null}} */
export const sleep = { until: null };
let timer = 0;

/** @param {number | 'song' | null} minutes Null turns it off. */
export function setSleep(minutes) {
  sleep.until = typeof minutes === 'number' ? Date.now() + minutes * 60_000 : minutes;
  schedule();
  changed();
}

function leftMs() {
  if (typeof sleep.until === 'number') return sleep.until - Date.now();
  if (!sleep.until || decks.local || !visit.current || !visit.isPlaying) return null;
  return visit.current.length_ms - visit.positionMs - BEFORE_END_MS;
}

function schedule() {
  const ms = leftMs();
  clearTimeout(timer);
  if (ms !== null) timer = setTimeout(() => [setSleep(null), pauseForMe()], ms);
}
events.addEventListener('tick', schedule);

local.pausesAtEnd = () => {
  const isDue = sleep.until === 'song';
  if (isDue) setSleep(null);
  return isDue;
};
