// Whether a host is alone in a shared room, which makes it a plain player instead of a party. Pure.

import { ANNOUNCER_ID } from './playing.js';

/** @import {Entry, Here, Person, RoomState} from '../api.js' */

/**
 * Whether anybody else listens, did within the last half hour, or has a request in the queue. Walls are nobody.
 * Null while the listeners are not known yet.
 * @param {{state: RoomState, here: Here, you: Person}} room
 */
export function hasGuests({ state, here, you }) {
  const walls = state.members.filter((member) => member.is_wall).map(({ person }) => person.name);
  const names = [...here.listeners.map(({ user }) => user), ...(here.away_names ?? [])];
  const hasOthers = names.some((name) => name !== you.name && !walls.includes(name));

  /** @param {Entry} entry */
  const isOthersRequest = ({ entry, added_by: by }) => {
    const isAutomatic = by.id === null ? ['radio', 'autoplay'].includes(by.name) : by.id === ANNOUNCER_ID;
    return by.name !== you.name && !isAutomatic && !state.list?.entries.includes(entry);
  };
  if (hasOthers || here.total > here.listeners.length || state.entries.some(isOthersRequest)) return true;

  // The host's own page is a listener, so an empty list has not arrived yet.
  return here.total > 0 ? false : null;
}
