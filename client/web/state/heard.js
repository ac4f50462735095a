// What the account's other speakers play, in any room or by themselves, and how to stop it.

import { Room } from '../net/room.js';
import { shownTitle } from '../texts.js';
import { t } from '../ui/language.js';
import { hasGuests } from './alone.js';
import { changed, events, hasAccount, nodes, offline, rpc, userName } from './app.js';
import { playingOf } from './playing.js';
import { sound } from './sound.js';
import { visit } from './visit.js';

/** @typedef {Pick<import('../wire.js').Speaker, 'id' | 'name' | 'room' | 'volume' | 'device' | 'house'>} Heard */

/**
 * One thing that is being played.
 * @typedef {object} Playback
 * @property {string} code Its room, or an empty string if a speaker plays it by itself.
 * @property {string} title
 * @property {string} artist
 * @property {Heard[]} speakers
 * @property {boolean} isForGuests Other people would miss it.
 */

/** Outside a room, the page does not watch its list of speakers. */
const REFRESH_MS = 5_000;

/** The rooms that speakers play, apart from the page's own. Watching one makes no listener. @type {Map<string, Room>} */
const watched = new Map();

/** @param {string} code */
const roomOf = (code) => (code === visit.code ? visit.room : watched.get(code));

const otherRows = () => sound.speaker?.list.filter(({ id }) => id !== sound.speaker?.id) ?? [];

/**
 * The other speakers whose sound is on, whether or not their rooms play.
 * @returns {Heard[]}
 */
export function openSpeakers() {
  const rows = otherRows().filter(({ sounds, muted, room }) => sounds && !muted && room);
  // A bridge plays its own room without being listed.
  const bridges = (sound.speaker?.house ?? []).filter(
    ({ id, is_bridge: isBridge, is_yours: isYours, muted }) =>
      isBridge && isYours && !muted && !otherRows().some(({ house }) => house === id),
  );
  return [...rows, ...bridges.map((bridge) => ({ ...bridge, device: '', house: bridge.id }))];
}

/**
 * Whether it is known what a room plays, and for whom.
 * @param {string} code
 */
export function isKnown(code) {
  const room = roomOf(code);
  return !!room?.state && !!room.you && room.here.total > 0;
}

/** @returns {Playback[]} */
export function playbacks() {
  if (offline.isOn || visit.isWall) return [];

  const codes = new Set(openSpeakers().map(({ room }) => room));
  const inRooms = [...codes].flatMap((code) => playbackIn(code) ?? []);
  const local = otherRows()
    .filter((row) => row.local_title)
    .map((row) => ({ code: '', title: row.local_title, artist: '', speakers: [row], isForGuests: false }));
  return [...inRooms, ...local];
}

/**
 * @param {string} code
 * @returns {Playback | null}
 */
function playbackIn(code) {
  const room = roomOf(code);
  if (!room?.state || !room.you || room.failure) return null;

  const { state, here, you } = room;
  const { entry, live, isPlaying } = playingOf(state, state.entries[0] ?? null);
  const title = live ? live.name || t('Live') : entry && shownTitle(entry);
  if (!isPlaying || !title) return null;

  return {
    code,
    title,
    artist: entry?.artist ?? '',
    speakers: openSpeakers().filter((speaker) => speaker.room === code),
    isForGuests: !room.may('manage') || hasGuests({ state, here, you: you.person }) !== false,
  };
}

/**
 * Pauses a playback. If it is for guests, it goes on for them, and only the speakers fall silent.
 * @param {Playback} playback
 * @returns {Promise<(() => Promise<unknown>) | false>} Undoes it, where that is possible.
 */
export async function stopPlayback({ code, speakers, isForGuests }) {
  if (!code) {
    await rpc('Speakers/Adjust', { speaker: speakers[0].id, stop_local: true });
    return false;
  }

  if (!isForGuests) {
    await control(code, 'pause');
    return () => control(code, 'play');
  }
  const undos = await Promise.all(speakers.map(silence));
  return () => Promise.all(undos.map((undo) => undo()));
}

/**
 * @param {string} code
 * @param {'play' | 'pause'} kind
 */
async function control(code, kind) {
  const room = roomOf(code);
  if (!room?.state) return;
  await room.send({ kind, entry: playingOf(room.state, room.state.entries[0] ?? null).id });
}

/**
 * Resolves with a function that brings the sound back.
 * @param {Heard} speaker
 */
async function silence({ id, room }) {
  // A bridge that is stopped returns to its own room, so it is muted there instead.
  if (!otherRows().some((row) => row.id === id)) {
    await rpc('Speakers/Adjust', { speaker: id, muted: true });
    return () => rpc('Speakers/Adjust', { speaker: id, muted: false });
  }
  await rpc('Speakers/Adjust', { speaker: id, stop: true });
  return () => rpc('Speakers/Send', { speaker: id, room, also: true });
}

export function watchSpeakers() {
  events.addEventListener('tick', watchTheirRooms);
  setInterval(() => {
    // The connection notice reports nodes that do not answer.
    if (!visit.room && !document.hidden && hasAccount() && !offline.isOn) sound.speaker?.refresh().catch(() => {});
  }, REFRESH_MS);
}

function watchTheirRooms() {
  const wanted = new Set(offline.isOn || visit.isWall ? [] : openSpeakers().map(({ room }) => room));
  wanted.delete(visit.code);

  for (const [code, room] of watched) {
    if (wanted.has(code)) continue;
    room.close();
    watched.delete(code);
  }
  for (const code of wanted) {
    if (watched.has(code)) continue;
    const room = new Room(nodes, { room: code, user: userName() }, () => {});
    room.addEventListener('change', changed);
    watched.set(code, room);
  }
}
