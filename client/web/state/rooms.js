// Finds a room to play in: the previous room, the personal room, or a new one.

import { recall, recallInTab } from '../kept.js';
import { randomHex } from '../net/random.js';
import { t } from '../ui/language.js';
import { events, hasAccount, isAdmitted, isGuest, nodes, offline, rpc, userName } from './app.js';
import { connectedRoom } from './commands.js';
import { visit } from './visit.js';

/** @returns {Promise<import('../types.js').RoomSummary[]>} */
export const listRooms = async () => (await nodes.post('/web/rooms', {})).rooms;

/** @type {Promise<void> | null} */
let resumed = null;

/** Resolves once the page is back in its room, or knows that it has none. Only the first call with a login searches. */
export async function resume() {
  if (offline.isOn || !isAdmitted()) return;
  resumed ??= visit.room ? Promise.resolve() : resumeRoom();
  await resumed;
}

/** Opens, without sound, the room that this tab was in. A new tab prefers one that another device is playing. */
async function resumeRoom() {
  const inTab = recallInTab('room');
  const last = recall('room');
  const open = (/** @type {string | null | undefined} */ code) =>
    code && !visit.room && visit.open(code, { isResumed: true });
  await open(inTab || (hasAccount() ? '' : last));
  if (visit.room || !hasAccount()) return;

  // If a lookup fails, the remaining candidates are still tried.
  const [speakers, rooms] = await Promise.all([rpc('Speakers/List').catch(() => null), listRooms().catch(() => [])]);
  // An empty code means that this tab has left its room.
  const elsewhere = inTab === '' ? '' : speakers?.room;
  const isLive = rooms.some(({ room, playing }) => playing && room === elsewhere);
  const candidates = new Set([isLive ? elsewhere : last, elsewhere, rooms.find(isOwnPersonal)?.room]);
  for (const code of candidates) await open(code);
}

/** Call it before this device plays something else. If it fails, the cluster still pauses a room that nobody hears. */
export async function pauseIfAlone() {
  if (!visit.isJam && visit.isPlaying && visit.hasSound) {
    await visit.room?.send({ kind: 'pause', entry: visit.current?.entry ?? 0 }).catch(() => {});
  }
}

/** @param {import('../types.js').RoomSummary} room */
export const isOwnPersonal = (room) => room.personal && room.owner?.id === nodes.person?.id;

/**
 * Calls `openNewRoom` and fires `created`, which makes the page offer the speakers that have no room.
 * @param {string} name
 */
export async function createRoom(name, session = randomHex(16)) {
  await openNewRoom(name, session);
  events.dispatchEvent(new Event('created'));
}

/**
 * Creates a room and enters it. It plays as soon as it has a song.
 * @param {string} name
 */
export async function openNewRoom(name, session = randomHex(16)) {
  const { room } = await nodes.post('/web/create', { name, session, user: userName() });
  await visit.open(room);
  await makeFair();
  await connectedRoom().send({ kind: 'play', entry: 0 });
}

export async function makeFair(room = connectedRoom()) {
  await room.send({ kind: 'configure', setting: 'fair-turns', value: 'on' });
  await room.send({ kind: 'configure', setting: 'waiting', value: '10' });
}

export async function ensureRoom() {
  if (visit.room) await visit.ready;
  else if (isGuest()) throw new Error(t('Join a room first.'));
  else if (hasAccount()) await visit.open((await rpc('Speakers/PersonalRoom')).room);
  else await createRoom(t('{{name}}’s room', { name: userName() }));
  return connectedRoom();
}

// The cluster pauses a room that nobody hears, even an empty one. The owner's page resumes it when a song arrives.
let emptyRoom = '';
events.addEventListener('tick', () => {
  const { current, state, code } = visit;
  if (current && emptyRoom === code && state?.stopped?.what === 'paused_nobody_listening' && visit.may('manage')) {
    // If this fails, the room says that it waits for the owner.
    visit.room?.send({ kind: 'play', entry: current.entry }).catch(() => {});
  }
  emptyRoom = state && !current ? code : '';
});
