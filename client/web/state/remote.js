// A remote is a page that plays no sound itself. This finds the speakers that it controls, and silences them.

import { player, userName } from './app.js';
import { decks } from './deck.js';
import { sound } from './sound.js';
import { visit } from './visit.js';

/** @typedef {{id: string, name: string, volume: number, muted: boolean}} Controlled */

/**
 * The account's other speakers that play this room, including borrowed ones.
 * @returns {Controlled[]}
 */
export function controlled() {
  const { id, list = [], house = [] } = sound.speaker ?? {};
  const sounding = list.filter(
    (speaker) => speaker.sounds && speaker.room === visit.code && speaker.id !== id && !speaker.is_bridge,
  );
  // A bridge plays its own room without being listed.
  const bridges = house.filter((speaker) => speaker.is_bridge && speaker.is_yours && speaker.room === visit.code);
  return [...sounding, ...bridges];
}

function othersListen() {
  const { total = 0, listeners = [] } = visit.room?.here ?? {};
  return total > listeners.length || listeners.some(({ user, state }) => user !== userName() && state !== 'remote');
}

/**
 * The action of the sleep timer and the lock screen on a remote. It pauses the room, unless other people listen and it
 * can mute its own speakers instead. Null if this page is not a remote, or may do neither.
 * @returns {'pause' | 'mute' | null}
 */
export function remoteAction() {
  if (decks.local || !visit.state || (sound.speaker?.sounds ?? player.state !== 'remote')) return null;
  if (controlled().length === 0) return visit.may('pause') ? 'pause' : null;
  return visit.may('pause') && !othersListen() ? 'pause' : 'mute';
}

export const areControlledMuted = () => controlled().length > 0 && controlled().every((speaker) => speaker.muted);

/** @param {boolean} isMuted */
export function muteControlled(isMuted) {
  for (const { id, volume } of controlled()) sound.speaker?.setVolume(id, volume, isMuted);
  player.turn();
}
