// Texts that several views share: the states of the sound and the connection, and errors.

import { capital, counted } from './ui/format.js';

/** For a guest who types none. */
export const guestNames = [
  ['Merry', 'Mellow', 'Funky', 'Jazzy', 'Groovy', 'Dreamy', 'Lively', 'Swinging'],
  ['Otter', 'Finch', 'Badger', 'Lynx', 'Heron', 'Gecko', 'Panda', 'Walrus'],
];

export const sound = {
  /** @type {Record<string, string>} */
  states: {
    remote: 'Silent',
    blocked: 'Sound is interrupted',
    joining: 'Tuning in',
    playing: 'Playing',
    paused: 'Paused',
    starved: 'Buffering',
    ended: 'Nothing to play',
  },
  inStep: 'In sync',
  outOfStep: 'May be out of sync',
  bound: (/** @type {number} */ ms) => `Within ${ms} ms of the room`,
  /** @param {number} ms @param {number} underruns @param {number} silences */
  honest: (ms, underruns, silences) =>
    `The browser reports that this device is within ${ms} ms of the room. It cannot measure any delay that the speaker adds. ` +
    `So far: ${counted(underruns, 'output dropout', 'output dropouts')}, ${counted(silences, 'silence', 'silences')} while waiting for audio.`,
  trim: (/** @type {number} */ ms) => `${ms} ms`,
  trimBy: (/** @type {number} */ ms) => (ms < 0 ? `−${-ms}` : `+${ms}`),
};

/** The player of `jam host` logs in under the name of that command. @param {string} name */
export const speakerName = (name) => (name === 'jam host' ? 'the host computer' : name);

/** @type {Record<string, string>} */
export const links = {
  offline: 'No connection. Your downloads still play.',
  lost: 'No connection. The music continues until the buffer runs out.',
  expired: 'The server that you joined through is down, so your login has expired. Open your link on another server.',
  stale: 'The servers cannot reach each other. The music continues, but nothing can be changed.',
};

/** By the error's code. Other errors are told in the node's words. @type {Record<string, string>} */
const failures = {
  unreachable: 'No server is responding. Check your connection and try again.',
  no_quorum: 'Too few servers are up, so nothing was changed.',
  invite_void: 'This link has expired or is used up. Ask for a new one.',
  name_taken: 'This name belongs to an account. Choose another one, or log in.',
  wrong_password: 'The name or the password is wrong.',
  logged_out: 'You have been logged out. Open your link again, or log in.',
  unauthenticated: 'You need a login or a link to join.',
  not_member: 'You are not in this room. Ask somebody in it for a link.',
  room_closed: 'This room has been closed.',
  room_unknown: 'There is no such room. Check the link.',
  already_skipped: 'Somebody has skipped that song already.',
  not_current: 'That song is over.',
  entry_unknown: 'That song is no longer in the queue.',
  no_history: 'There is no previous song.',
};

/** @param {unknown} failure A failure or an `Error`. */
export function explain(failure) {
  const { code = '', message = 'something went wrong' } = /** @type {Partial<import('./api.js').Failure>} */ (failure);
  // A ban has the same code as a missing invite, but no link helps against it.
  const isBan = code === 'not_member' && message.includes('banned');
  // The node's words name a command line.
  if (message.startsWith('requests are closed')) return 'Requests are closed, because the last song was called.';
  if (message.includes('only an operator may do this')) return 'Only an operator may do this.';
  return (!isBan && failures[code]) || `${capital(message)}.`;
}

/** Of a command, whose outcome may be unknown. @param {unknown} failure */
export const explainCommand = (failure) =>
  /** @type {import('./api.js').Failure} */ (failure).outcome === 'unknown'
    ? 'The server did not respond. The change may or may not have been made.'
    : explain(failure);
