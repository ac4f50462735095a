// A visit to a room: opens both sockets, and has each view draw its part when something changes.

import { Probes } from '../net/probes.js';
import { Room } from '../net/room.js';
import { isPhone } from '../sound/phone.js';
import { spanAt } from '../sound/timeline.js';
import { links, sound } from '../texts.js';
import { addingView } from './adding.js';
import { find, show, write } from './dom.js';
import { inviteView, showWallInvite } from './invite.js';
import { NowView } from './now.js';
import { peopleView } from './people.js';
import { QueueView } from './queue.js';
import { SoundView } from './sound.js';

/** The position moves on by itself. A hidden page only has the lock screen, which a song's end changes even if no node tells. */
const DRAW_EVERY_MS = { visible: 500, hidden: 3_000 };
/** To go on at another node takes less, and is not worth a word. */
const TROUBLE_AFTER_MS = 1_500;

/**
 * Resolves when the visit ends: with the reason, or with null if the visitor has left.
 * @param {import('./door.js').Link & {user: string}} link
 * @param {import('../net/nodes.js').Nodes} nodes
 * @param {import('../sound/clock.js').Clock} clock
 * @param {import('../sound/player.js').Player} player
 */
export async function visit({ code, user, secret, isScreen }, nodes, clock, player) {
  const hello = { room: code, user };
  const room = new Room(nodes, hello, (spans, stampNs) => player.follow(spans, stampNs));
  const probes = new Probes(nodes, hello, clock, player, isScreen ? null : sound.devices[isPhone ? 'phone' : 'other']);
  const draw = drawing(room, nodes, player);
  // The sound of a change is rendered first, and drawn afterwards.
  room.addEventListener('change', () => setTimeout(draw));
  // A node that is cut off still answers probes, but can't tell the leader that this page is here.
  room.addEventListener('stale', () => probes.redial());
  let timer = 0;
  const keepDrawing = () => {
    clearInterval(timer);
    timer = setInterval(draw, DRAW_EVERY_MS[document.visibilityState]);
    draw();
  };
  document.addEventListener('visibilitychange', keepDrawing);
  keepDrawing();
  if (isScreen) showWallInvite(room, nodes, secret);

  await new Promise((resolve) => {
    room.addEventListener('end', resolve);
    find('leave').onclick = resolve;
  });
  document.removeEventListener('visibilitychange', keepDrawing);
  clearInterval(timer);
  room.close();
  probes.close();
  player.stopListening();
  document.querySelectorAll('dialog').forEach((dialog) => dialog.close());
  return room.failure;
}

/**
 * Makes the views. Returns what draws them.
 * @param {Room} room
 * @param {import('../net/nodes.js').Nodes} nodes
 * @param {import('../sound/player.js').Player} player
 */
function drawing(room, nodes, player) {
  const own = new SoundView(player);
  const [now, queue] = [new NowView(room, nodes, own), new QueueView(room)];
  const others = [addingView(room, nodes), peopleView(room), inviteView(room, nodes)];
  let liveMs = performance.now();
  return () => {
    const { state } = room;
    const link = nodes.isExpired ? 'expired' : room.link;
    if (link === 'live') liveMs = performance.now();
    const trouble = performance.now() - liveMs > TROUBLE_AFTER_MS ? (links[link] ?? '') : '';
    if (!state) return write('door-problem', trouble);
    if (room.failure) return;
    if (find('room').hidden) {
      show({ door: false, room: true });
      find('room-name').focus();
    }
    // While no node tells that a song has ended, the spans do.
    const nowNs = player.nowNs();
    const span = nowNs === null ? null : spanAt(state.spans, nowNs);
    const played = state.entries.findIndex((entry) => entry.entry === span?.song?.entry);
    const entries = span && !span.song && room.link !== 'live' ? [] : state.entries.slice(Math.max(0, played));
    now.draw(entries[0] ?? null, state, nowNs);
    if (document.hidden) return;
    write('room-name', state.name);
    write('trouble', trouble);
    queue.draw(entries.slice(1), state.entries_total - state.entries.length);
    own.draw();
    others.forEach((draw) => draw());
  };
}
