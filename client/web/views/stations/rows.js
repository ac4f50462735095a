// A saved radio station as a row: playing it, editing it and removing it.

import { hooks, offline, rpc } from '../../state/app.js';
import { ensureRoom } from '../../state/rooms.js';
import { sound } from '../../state/sound.js';
import { visit } from '../../state/visit.js';
import { cover } from '../../ui/cover.js';
import { h, iconButton, lines } from '../../ui/dom.js';
import { ask, field } from '../../ui/forms.js';
import { attempt, menu, toast } from '../../ui/overlays.js';

/** @import {Station} from '../../wire.js' */

/** The rest of an address may hold a password. @param {string} url */
const hostOf = (url) => url.split('/')[2]?.split('@').at(-1);

/** @param {string} value */
export const addressField = (value = '') =>
  field('Address', 'url', { value, inputMode: 'url', spellcheck: false, placeholder: 'https://', maxLength: 2048 });

/** `again` loads the list anew. @param {Station} station @param {() => unknown} again */
export function stationRow(station, again) {
  const { id, name } = station;
  /** @param {MouseEvent} event */
  const more = (event) =>
    menu(event, name, [
      ['play', 'Play', () => play(station)],
      ['edit', 'Edit', () => edit(station, again)],
      ['close', 'Remove', () => remove(station, again)],
    ]);
  return h(
    'li',
    'row',
    h(
      'button',
      { className: 'main', title: 'Play', onclick: () => attempt(() => play(station)) },
      cover({ type: 'mix', id, title: name }),
      lines(name, 'Radio station', hostOf(station.url)),
    ),
    iconButton('more', `More about ${name}`, more),
  );
}

/** Call it inside a tap. @param {Station} station */
async function play({ id, name, url }) {
  // This stops an episode or a download that the device plays by itself.
  if (!offline.isOn) hooks.add?.({ type: 'station', id, title: name }, { when: 'now' });
  sound.listenIfAlone();
  const room = await ensureRoom();
  // The node tries the station first, which may take seconds.
  toast(`Tuning in to ${name}`);
  const before = visit.state?.live;
  const previous = before?.kind === 'station' ? await savedAs(before.name) : undefined;
  const { stream } = await start(room.code, { name, url });
  const undo = () =>
    previous && visit.state?.live?.stream === stream
      ? start(room.code, previous)
      : rpc('Live/End', { room: room.code, stream });
  // A pipe, or somebody else's station, can't be brought back.
  toast(`Tuning in to ${name}`, before && !previous ? undefined : undo);
}

/** @param {string} room @param {{name: string, url: string}} station */
const start = (room, { name, url }) => rpc('Live/Start', { room, kind: 'station', name, url });

/** Rooms know a station only by its name. @param {string} name */
async function savedAs(name) {
  const { stations } = await rpc('Stations/List', { words: name });
  const named = stations.filter((station) => station.name === name);
  return named.length === 1 ? named[0] : undefined;
}

/** @param {Station} station @param {() => unknown} again */
function edit(station, again) {
  const fields = [field('Name', 'name', { value: station.name, maxLength: 200 }), addressField(station.url)];
  ask('Edit the station', 'Save', fields, async ({ name, url }) => {
    await rpc('Stations/Edit', { id: station.id, name, url });
    await again();
  });
}

/** @param {Station} station @param {() => unknown} again */
async function remove({ id, name, url, homepage }, again) {
  await rpc('Stations/Remove', { id });
  toast(`Removed ${name}`, () => rpc('Stations/Save', { name, url, homepage }).then(again));
  await again();
}
