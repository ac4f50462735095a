// Whether a host has the room to themselves, so that a tap may play a song at once. Pure.

/** @import {Entry, Here, Person, RoomState} from '../api.js' */

/**
 * True while nobody else is here, no request waits, and the current song is no other person's request. The last
 * condition protects a guest whose locked phone has dropped out of the list of listeners.
 * @param {{state: RoomState, here: Here, you: Person}} room
 */
export function isHostAlone({ state, here, you }) {
  // The host's own page is a listener, so an empty list has not arrived yet.
  const isListComplete = here.total > 0 && here.total === here.listeners.length;
  const hasCompany = (here.people ?? 0) > 1 || here.listeners.some(({ user }) => user !== you.name);
  if (!isListComplete || hasCompany || state.requests_closed) return false;

  /** @param {Entry} entry */
  const isRequest = ({ entry, added_by: by }) => {
    const isPick = by.id === null && ['radio', 'autoplay'].includes(by.name);
    return !isPick && !state.list?.entries.includes(entry);
  };
  const [current, ...waiting] = state.entries;
  const playsForOther = !!current && isRequest(current) && current.added_by.name !== you.name;
  return !playsForOther && !waiting.some(isRequest);
}
