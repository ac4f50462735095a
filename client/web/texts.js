// All that the page says to people.

/** @param {number} count @param {string} one @param {string} many */
const counted = (count, one, many) => `${count.toLocaleString('en')} ${count === 1 ? one : many}`;

/** Of the elements in index.html, by their `data-text`, `data-label` and `data-title`. @type {Record<string, string>} */
export const labels = {
  name: 'Your name',
  password: 'Password',
  asRemote: 'Join without sound',
  hasAccount: 'I have an account',
  logOut: 'Log out',
  rules: 'Room rules',
  leave: 'Leave',
  now: 'Now playing',
  position: 'Position in the song',
  back: 'Previous song',
  skip: 'Next song',
  mute: 'Mute this device',
  volume: 'Volume on this device',
  upNext: 'Up next',
  addSongs: 'Add songs',
  moveHelp: 'Drag the song, or press the up and down arrows.',
  invite: 'Invite',
  qr: 'QR code of the link to this room',
  scanToJoin: 'Scan to listen and add songs',
  chooseFiles: 'Choose songs from this device',
  orDrop: 'or drop them anywhere on the page',
  search: 'Search songs in your rooms',
  inviteUses: 'Number of people',
  inviteAs: 'Invite people as',
  link: 'Link',
  openScreen: 'Wall screen',
  soundHere: 'Sound on this device',
  remoteOnly: 'Remote only: no sound here',
  trim: 'Speaker delay',
  trimAbout:
    'A phone or a Bluetooth speaker can play up to a third of a second later than the browser reports. ' +
    'Play the clicks here and on another device. If this one is late, raise the delay until you hear one click.',
  playClicks: 'Play clicks instead of the music',
  members: 'Members',
  close: 'Close',
};

export const door = {
  invited: 'You are invited to a jam',
  join: 'Join the jam',
  about: 'Everybody here hears the same music at the same instant.',
  again: (/** @type {string} */ name) => `You are joining as ${name}.`,
  needsLogin: 'Log in, or ask somebody in the room for a link.',
  listen: 'Listen',
  logIn: 'Log in',
  showScreen: 'Show the wall screen',
  home: 'Jam',
  homeLogin: 'Log in to see your rooms. A guest needs no login: open the link that you were given.',
  rooms: 'Choose a room.',
  noRooms: 'You have no rooms yet. Open the link that you were given, or create a room with “jam create”.',
  /** For a guest who types none. */
  names: [
    ['Merry', 'Mellow', 'Funky', 'Jazzy', 'Groovy', 'Dreamy', 'Lively', 'Swinging'],
    ['Otter', 'Finch', 'Badger', 'Lynx', 'Heron', 'Gecko', 'Panda', 'Walrus'],
  ],
};

export const now = {
  nothing: 'Nothing is playing',
  addFirst: 'Add a song, and everybody hears it.',
  play: 'Play for everybody',
  pause: 'Pause for everybody',
  addedBy: (/** @type {string} */ name) => `added by ${name}`,
  you: 'you',
  vote: 'Vote to skip',
  /** @param {number} votes @param {number} needed */
  votes: (votes, needed) => `Vote to skip · ${votes} of ${needed}`,
  /** @param {string} position @param {string} length */
  positionOf: (position, length) => `${position} of ${length}`,
};

export const queue = {
  empty: 'The queue is empty.',
  more: (/** @type {number} */ count) => `and ${counted(count, 'more song', 'more songs')}`,
  move: (/** @type {string} */ title) => `Move ${title}`,
  remove: (/** @type {string} */ title) => `Remove ${title}`,
  removed: (/** @type {string} */ title) => `Removed ${title}`,
  /** @param {string} title @param {number} place */
  moved: (title, place) => `${title} is number ${place} now`,
};

export const adding = {
  add: (/** @type {string} */ title) => `Add ${title}`,
  added: (/** @type {string} */ title) => `Added ${title}`,
  queued: 'in the queue',
  found: (/** @type {number} */ count) => (count === 0 ? 'No songs found.' : counted(count, 'song', 'songs')),
  waiting: 'Waiting',
  sending: 'Uploading',
  checking: 'Checking and storing',
  dismiss: 'Dismiss',
};

export const people = {
  here: (/** @type {number} */ count) => `Here · ${count}`,
  more: (/** @type {number} */ count) => `and ${counted(count, 'other', 'others')}`,
  roles: /** @type {Record<string, string>} */ ({ listener: 'Listener', guest: 'Guest', dj: 'DJ', owner: 'Owner' }),
  changes: /** @type {Record<string, string>} */ ({ kick: 'Kick', ban: 'Ban' }),
  roleOf: (/** @type {string} */ name) => `Role of ${name}`,
  /** @param {string} change @param {string} name */
  confirm: (change, name) =>
    change === 'owner' ? `Hand the room over to ${name}?` : `${people.changes[change]} ${name}?`,
  /** By their names in `jam room`. @type {Record<string, string>} */
  settings: {
    'fair-turns': 'People take turns',
    'guests-add': 'Guests add songs',
    'guests-skip': 'Guests skip songs',
    'guests-pause': 'Guests pause and play',
    'guests-seek': 'Guests seek',
    'guests-move': 'Guests reorder the queue',
    'guests-remove': 'Guests remove other people’s songs',
    'listeners-vote': 'Listeners vote',
  },
};

export const invite = {
  share: 'Share',
  copy: 'Copy the link',
  copied: 'Link copied.',
  copyYourself: 'The link is selected: copy it.',
  /** @param {number} uses @param {number} hours */
  lasts: (uses, hours) => `It lets ${uses} ${uses === 1 ? 'person' : 'people'} in during the next ${hours} hours.`,
};

export const sound = {
  /** @type {Record<string, string>} */
  states: {
    remote: 'Remote only',
    blocked: 'Sound is interrupted',
    joining: 'Tuning in',
    playing: 'Playing',
    paused: 'Paused',
    starved: 'Buffering',
    ended: 'Nothing to play',
  },
  inStep: (/** @type {number} */ ms) => `In step ±${ms} ms`,
  outOfStep: (/** @type {number} */ ms) => `May be out of step ±${ms} ms`,
  /** @param {number} ms @param {number} underruns @param {number} silences */
  honest: (ms, underruns, silences) =>
    `The browser reports that this device is within ${ms} ms of the room. It cannot measure any delay that the speaker adds. ` +
    `So far: ${counted(underruns, 'output dropout', 'output dropouts')}, ${counted(silences, 'silence', 'silences')} while waiting for audio.`,
  listenHere: 'Listen on this device',
  resume: 'Tap to hear the music again',
  trim: (/** @type {number} */ ms) => `${ms} ms`,
  trimBy: (/** @type {number} */ ms) => (ms < 0 ? `−${-ms}` : `+${ms}`),
  devices: { phone: 'phone', other: 'browser' },
};

/** @type {Record<string, string>} */
export const links = {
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

/** @param {import('./api.js').Failure} failure */
export const explain = ({ code, message }) => failures[code] ?? `${message.charAt(0).toUpperCase()}${message.slice(1)}.`;

/** Of a command, whose outcome may be unknown. @param {import('./api.js').Failure} failure */
export const explainCommand = (failure) =>
  failure.outcome === 'unknown' ? 'The server did not respond. The change may or may not have been made.' : explain(failure);
