// Switching between the user's own music and jams.

import { keepInTab, recallInTab } from '../../kept.js';
import { local } from '../../local/deck.js';
import { moveToRoom, restoreAfterJam } from '../../local/routing.js';
import { currentPath, go, reload } from '../../state/address.js';
import { hasAccount, isGuest, player, rpc } from '../../state/app.js';
import { asRow } from '../../state/catalog.js';
import { decks, queuePath } from '../../state/deck.js';
import { isOwnPersonal, listRooms, pauseIfAlone } from '../../state/rooms.js';
import { sound } from '../../state/sound.js';
import { visit } from '../../state/visit.js';
import { cover } from '../../ui/cover.js';
import { h, lines } from '../../ui/dom.js';
import { icon } from '../../ui/icons.js';
import { attempt, confirm, dialog } from '../../ui/overlays.js';
import { later } from '../../ui/states.js';
import { lazy } from '../lazy.js';

/** @import {RoomSummary} from '../../types.js' */

export function openSwitcher() {
  dialog('Where to listen', ({ close }) =>
    later(async () => {
      const rooms = await listRooms();
      const own = rooms.find(isOwnPersonal);
      const jams = rooms.filter((room) => room !== own).sort((a, b) => Number(b.playing) - Number(a.playing));
      const isMine = !visit.room || visit.code === own?.room;
      const mine = !isGuest() && row('My music', 'Only you', own, isMine, () => [close(), isMine || attempt(toOwn)]);
      const others = jams.map((jam) => {
        const isCurrent = !decks.local && jam.room === visit.code;
        const choose = () => [close(), isCurrent || attempt(() => toJam(jam.room))];
        return row(jam.name, jam.owner ? `Hosted by ${jam.owner.name}` : 'Jam', jam, isCurrent, choose);
      });
      const about = jams.length > 0 ? 'A jam goes on for the others when you switch.' : 'Jams you join appear here.';
      return [h('ul', { id: 'room-choices' }, mine, others), h('p', 'quiet small', about)];
    }),
  );
}

/** @param {string} name @param {string} about @param {RoomSummary | undefined} room @param {boolean} isCurrent @param {() => unknown} onclick */
function row(name, about, room, isCurrent, onclick) {
  const liveRow = room?.live ? { type: 'live', id: '', title: room.live } : null;
  const song = (isCurrent && decks.local?.song) || liveRow || (room?.current && asRow(room.current));
  const parts = [
    cover(song ?? { type: 'room', id: '', title: name }),
    lines(name, about, song?.title),
    isCurrent ? icon('check') : room?.playing && h('span', 'badge', 'Live'),
  ];
  const main = h('button', { className: 'main', onclick, ariaCurrent: `${isCurrent}` }, parts);
  return h('li', isCurrent ? 'row current' : 'row', main);
}

/** A host's page that was only a remote must not start to sound when it returns. */
function rememberSound() {
  if (visit.isJam && !decks.local) keepInTab(`sound.${visit.code}`, sound.state === 'remote' ? 'off' : 'on');
}

async function toOwn() {
  rememberSound();
  const code = hasAccount() && (await rpc('Speakers/PersonalRoom')).room;
  sound.stop();
  if (code) await visit.open(code);
  else visit.leave();
  restoreAfterJam();
  showAgain();
}

/** @param {string} code */
async function toJam(code) {
  rememberSound();
  const before = recallInTab(`sound.${code}`);
  // The entry page asks whether this device should sound.
  if (!before && code !== visit.code) return go(`/j/${code}`);
  const pausing = !sound.elsewhere && pauseIfAlone();
  local.giveWay();
  if (before === 'on') player.listen();
  else sound.stop();
  await pausing;
  if (code !== visit.code) await visit.open(code);
  if (before === 'on' && visit.room) sound.listen();
  if (visit.room) showAgain();
}

/** Views offer other actions in a jam. */
const showAgain = () => (currentPath().startsWith('/j/') ? go(queuePath() || '/', { replace: true }) : reload());

/** Turning the personal room into a jam needs a yes. */
export async function invite() {
  if (!visit.isJam) {
    const about = 'What you are playing becomes a jam. People with its link can listen along and add songs.';
    if (!(await confirm('Start a jam?', about, 'Start a jam'))) return;
    if (decks.local) await moveToRoom();
  }
  await (await lazy.invite()).openInvite();
}
