// Speakers outlive their room. The page offers them for the next one.

import { speakerName } from '../texts.js';
import { attempt, confirm } from '../ui/overlays.js';
import { rpc, userName } from './app.js';
import { openNewRoom } from './rooms.js';
import { sound } from './sound.js';
import { visit } from './visit.js';

/** @import {HouseSpeaker, RoomSchedule} from '../wire.js' */

/** @param {{name: string}[]} speakers */
export const namesOf = (speakers) => new Intl.ListFormat('en').format(speakers.map(({ name }) => speakerName(name)));

/** The house speakers on which the account plays this room. */
export const speakersOfRoom = () => sound.speaker?.house.filter((it) => it.is_yours && it.room === visit.code) ?? [];

/** What closing this room would delete of its schedule, unless that is nothing or cannot be read. */
export async function scheduleOfRoom() {
  const schedule = await rpc('Schedule/Show', { room: visit.code }).catch(() => null);
  if (schedule?.keeps_times) schedule.times = [];
  return schedule?.times.length || schedule?.announcements.length || schedule?.wall_text ? schedule : null;
}

/** After their room was closed. @param {HouseSpeaker[]} speakers @param {RoomSchedule | null} schedule */
export async function offerNextParty(speakers, schedule) {
  const kept = schedule ? ' It takes over the schedule, which is otherwise lost.' : '';
  const about = `It gets a new link for guests, and plays on ${namesOf(speakers)}.${kept}`;
  if (!(await confirm('Start the next party?', about, 'Start'))) return;
  await openNewRoom(`${userName()}'s party`);
  await rpc('Library/ChangeRoom', { room: visit.code, guests_search: true, autoplay: true });
  await sendAll(speakers, visit.code);
  if (schedule) await saveAll(schedule, visit.code);
}

/** A part that is refused does not hold back the others. @param {RoomSchedule} schedule @param {string} room */
async function saveAll({ times, announcements, wall_text: text }, room) {
  for (const time of times) await attempt(() => rpc('Schedule/SaveTime', { room, time: { ...time, id: 0 } }));
  for (const { track, title, every_minutes: every } of announcements) {
    await attempt(() => rpc('Schedule/Announce', { room, track, title, every_minutes: every }));
  }
  if (text) await attempt(() => rpc('Schedule/SetWallText', { room, text }));
}

/** Offers the account's speakers that have no room to the one that it has just created. */
export async function offerWaitingSpeakers() {
  const room = visit.code;
  // The form that has made the room goes on to another view, which closes all dialogs.
  const form = document.querySelector('dialog[open]');
  if (form) await new Promise((resolve) => form.addEventListener('close', resolve));
  const { house, speakers } = await rpc('Speakers/List');
  const hasRoom = (/** @type {HouseSpeaker} */ { id, user }) =>
    user || speakers.some((it) => it.house === id && it.room);
  const waiting = house.filter((it) => it.is_own && it.is_running && !hasRoom(it));
  if (waiting.length === 0) return;
  const about = `This room can play on ${namesOf(waiting)}.`;
  if (await confirm('Use your speakers?', about, 'Play there')) await sendAll(waiting, room);
}

/** One that fails does not keep the others silent. @param {HouseSpeaker[]} speakers @param {string} room */
async function sendAll(speakers, room) {
  for (const { id } of speakers) await attempt(() => rpc('Speakers/Send', { speaker: id, room, also: true }));
}
