// How many people are in a room. Pure.

/** @import {RoomState} from '../api.js' */

/**
 * How many people have joined a room, apart from its host and the person who looks at its link.
 * @param {number} total All members except the walls.
 * @param {RoomState['members']} members Empty if the person may not enter the room.
 * @param {string | null | undefined} ownId
 */
export function countOthers(total, members, ownId) {
  const hasJoined = members.some(({ person, role }) => person.id === ownId && role !== 'owner');
  return total - (hasJoined ? 2 : 1);
}

/**
 * How many people are at a party, including those whose phones are in their pockets. A person with several devices
 * counts once.
 * @param {import('../api.js').Here} [here]
 */
export const headcount = (here) => (here?.people ?? 0) + (here?.away ?? 0);
