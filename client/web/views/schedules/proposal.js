// The speakers that the form of a new time proposes, so that an alarm with the default settings wakes somebody.

/** @import {HouseSpeaker} from '../../wire.js' */

/**
 * Those that play this room now, or else the most likely one of the others.
 * @param {HouseSpeaker[]} house @param {string} room
 */
export function proposedSpeakers(house, room) {
  const inRoom = house.filter((it) => it.room === room);
  if (inRoom.length > 0) return inRoom;

  const likely = house.find((it) => it.is_running && it.is_own) ?? house.find((it) => it.is_running) ?? house[0];
  return likely ? [likely] : [];
}
