// The sleep timer, which acts like a headset's pause button. A remote's timer runs in the cluster, because a locked
// phone stops the page.

import { local } from '../local/deck.js';
import { isRinging } from './alarm.js';
import { changed, events, player } from './app.js';
import { deck, decks } from './deck.js';
import { pauseForMe } from './lock-screen.js';
import { remoteAction } from './remote.js';
import { sound } from './sound.js';
import { currentForMs } from './starts.js';
import { visit } from './visit.js';

/** A room's pause takes a moment, and has to arrive before the next song. */
const BEFORE_END_MS = 500;
/** A timer waits this long for its song to play on, like the cluster's. After that it would stop the next day's music. */
const GRACE_MS = 10 * 60_000;

/**
 * `until` is a time of the wall clock, which also runs while a phone sleeps.
 * @type {{until: number | 'song' | null}}
 */
export const sleep = { until: null };
let timer = 0;
/** The entry whose end the timer waits for. */
let awaitedEntry = 0;
/** When the timer was set, or last saw music play. A time of the wall clock. */
let playedAtMs = 0;
let wasRinging = false;

/** @param {number | 'song' | null} minutes Null turns it off. */
export async function setSleep(minutes) {
  const { speaker } = sound;
  const action = remoteAction() ?? (minutes === 'song' && isOwnFadingRoom() ? 'pause' : null);
  if (minutes && action && speaker) {
    await speaker.setSleep(visit.code, minutes === 'song' ? 0 : 60 * minutes, action === 'mute');
    return setPageTimer(null);
  }

  setPageTimer(minutes);
  if (speaker?.sleep) await speaker.setSleep('');
}

/** The cluster plans no crossfade after a song at whose end its own timer pauses the room. */
const isOwnFadingRoom = () => !decks.local && !visit.isJam && Number(visit.state?.settings.crossfade) > 0;

/** @param {number | 'song' | null} minutes */
function setPageTimer(minutes) {
  awaitedEntry = 0;
  playedAtMs = Date.now();
  sleep.until = typeof minutes === 'number' ? Date.now() + minutes * 60_000 : minutes;
  schedule();
  changed();
}

/** The time until the timer fires. Null if it is off, or waits for a song that is not playing in the room. */
function leftMs() {
  if (typeof sleep.until === 'number') return sleep.until - Date.now();
  const { entry, isPlaying } = visit.playing;
  if (!sleep.until || decks.local || !entry || !isPlaying) return null;

  // In a crossfade, the next song is current before the awaited one has ended.
  if (fadeLeftMs(awaitedEntry) === null) awaitedEntry = entry.entry;
  return (fadeLeftMs(awaitedEntry) ?? currentForMs(entry, visit.state?.spans) - visit.positionMs) - BEFORE_END_MS;
}

/**
 * The time until an entry has faded out under the next one. Null if no such fade is planned or running.
 * @param {number} entry
 */
function fadeLeftMs(entry) {
  const span = visit.state?.spans.find(({ tail }) => tail?.song.entry === entry);
  const nowNs = player.nowNs();
  return span?.tail && nowNs !== null ? (span.from_ns + span.tail.length_ns - nowNs) / 1e6 : null;
}

/** Whether the timer is left over from a long pause, or from a page that was frozen when it was due. */
function hasLapsed() {
  const sinceMs = sleep.until === 'song' ? playedAtMs : sleep.until;
  return sinceMs !== null && Date.now() - sinceMs > GRACE_MS;
}

function schedule() {
  // A timer from before an alarm must not end that alarm.
  const hasAlarmBegun = isRinging() && !wasRinging;
  wasRinging = isRinging();
  if ((hasAlarmBegun && sleep.until) || hasLapsed()) setPageTimer(null);
  if (deck().isPlaying) playedAtMs = Date.now();

  const ms = leftMs();
  clearTimeout(timer);
  if (ms !== null) timer = setTimeout(fire, ms);
}

function fire() {
  const isInTime = !hasLapsed();
  setPageTimer(null);
  if (isInTime) pauseForMe();
}

events.addEventListener('tick', schedule);

local.pausesAtEnd = () => {
  const isDue = sleep.until === 'song';
  if (isDue) setPageTimer(null);
  return isDue;
};
