// What a silent page controls, and how it makes that quiet.

import { player, userName } from './app.js';
import { decks } from './deck.js';
import { sound } from './sound.js';
import { visit } from './visit.js';

/** @typedef {{id: string, name: string, volume: number, muted: boolean}} Controlled */

/** The account's other speakers that play this room, borrowed ones too. @returns {Controlled[]} */
export function controlled() {
  const { id, list = [], house = [] } = sound.speaker ?? {};
  const sounding = list.filter((it) => it.sounds && it.room === visit.code && it.id !== id && !it.is_bridge);
  // A bridge plays its own room without being listed.
  return [...sounding, ...house.filter((it) => it.is_bridge && it.is_yours && it.room === visit.code)];
}

function othersListen() {
  const { total = 0, listeners = [] } = visit.room?.here ?? {};
  return total > listeners.length || listeners.some(({ user, state }) => user !== userName() && state !== 'remote');
}

/**
 * What the sleep timer and the lock screen do on a remote. It pauses the room, unless other people listen and it can mute its own
 * speakers instead. Null if this page is no remote, or may do neither.
 * @returns {'pause' | 'mute' | null}
 */
export function remoteAction() {
  if (decks.local || !visit.state || (sound.speaker?.sounds ?? player.state !== 'remote')) return null;
  if (controlled().length === 0) return visit.may('pause') ? 'pause' : null;
  return visit.may('pause') && !othersListen() ? 'pause' : 'mute';
}

export const areControlledMuted = () => controlled().length > 0 && controlled().every((it) => it.muted);

/** @param {boolean} isMuted */
export function muteControlled(isMuted) {
  for (const { id, volume } of controlled()) sound.speaker?.setVolume(id, volume, isMuted);
  player.turn();
}
