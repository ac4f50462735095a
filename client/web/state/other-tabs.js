// Keeps a browser's tabs from playing over each other, as when a guest scans the QR code again. The tab that began last
// goes on.

import { events, player } from './app.js';
import { decks } from './deck.js';
import { sound } from './sound.js';
import { visit } from './visit.js';

/**
 * @typedef {object} Start
 * @property {string} room Empty while the tab is silent.
 * @property {number} atMs With a random fraction, so that of two tabs that begin together, only one falls silent.
 */

export function yieldToOtherTabs() {
  const channel = new BroadcastChannel('jam.sound');
  /** @type {Start} */
  let own = { room: '', atMs: 0 };

  events.addEventListener('tick', () => {
    const room = audibleRoom();
    if (room === own.room) return;
    own = { room, atMs: Date.now() + Math.random() };
    if (room) channel.postMessage(own);
  });

  channel.onmessage = (/** @type {MessageEvent<Start>} */ { data: other }) => {
    if (!own.room || other.atMs < own.atMs) return;
    // For an account, one-song.js in the other tab stops a different room.
    if (!sound.speaker || other.room === own.room) player.stopListening();
  };
}

function audibleRoom() {
  const isAudible = sound.state === 'playing' && !sound.isMuted && !decks.local && !visit.isWall;
  return isAudible ? visit.code : '';
}
