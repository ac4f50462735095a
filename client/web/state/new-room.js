// Opens a room to play in where there is none: the personal room, or a new one.

import { randomHex } from '../net/random.js';
import { t } from '../ui/language.js';
import { events, hasAccount, isGuest, nodes, rpc, userName } from './app.js';
import { connectedRoom } from './commands.js';
import { visit } from './visit.js';

/**
 * Calls `openNewRoom` and fires `created`, which makes the page offer the speakers that have no room.
 * @param {string} name
 */
export async function createRoom(name, session = randomHex(16)) {
  await openNewRoom(name, session);
  events.dispatchEvent(new Event('created'));
}

/**
 * Creates a room and enters it. It plays as soon as it has a song.
 * @param {string} name
 */
export async function openNewRoom(name, session = randomHex(16)) {
  const { room } = await nodes.post('/web/create', { name, session, user: userName() });
  await visit.open(room);
  await makeFair();
  await connectedRoom().send({ kind: 'play', entry: 0 });
}

export async function makeFair(room = connectedRoom()) {
  await room.send({ kind: 'configure', setting: 'fair-turns', value: 'on' });
  await room.send({ kind: 'configure', setting: 'waiting', value: '10' });
}

export async function ensureRoom() {
  if (visit.room) await visit.ready;
  else if (isGuest()) throw new Error(t('Join a party first.'));
  else if (hasAccount()) await visit.open((await rpc('Speakers/PersonalRoom')).room);
  else await createRoom(t('{{name}}’s music', { name: userName() }));
  return connectedRoom();
}
