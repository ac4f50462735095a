// Who is in a room, with their devices and their requests. Pure.

/** @import {Listener, Person, RoomState} from '../api.js' */
/** @import {Waiting} from './order.js' */

/**
 * @typedef {object} Attendee
 * @property {Person} person
 * @property {string} role Empty for a listener who is not a member.
 * @property {boolean} [is_wall] Set for a member who came by the link of a wall.
 * @property {Listener[]} devices
 * @property {Waiting[]} requests
 */

/** The name under which a wall enters a room. */
export const WALL_NAME = 'Wall screen';

/** @param {Attendee} attendee */
export const isWall = (attendee) => attendee.is_wall === true;

/**
 * Without a login, a person has no id and is known by name.
 * @param {Person} person
 * @param {Waiting[]} requests
 */
export const requestsOf = ({ id, name }, requests) =>
  requests.filter((request) => (id ? request.by_id === id : !request.by_id && request.by === name));

/**
 * One record for each member, and for each other person who listens. Devices carry only their user's name.
 * @param {RoomState['members']} members
 * @param {Listener[]} listeners
 * @param {Waiting[]} requests
 * @returns {Attendee[]}
 */
export function attendees(members, listeners, requests) {
  const visitorNames = new Set(listeners.map(({ user }) => user));
  for (const { person } of members) visitorNames.delete(person.name);
  const visitors = [...visitorNames].map((name) => ({ person: { id: null, name }, role: '' }));

  return [...members, ...visitors].map(({ person, ...membership }) => ({
    person,
    ...membership,
    devices: listeners.filter(({ user }) => user === person.name),
    requests: requestsOf(person, requests),
  }));
}
