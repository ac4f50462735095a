// Putting songs into the queue, and saying when they will play.

import { explainCommand } from '../texts.js';
import { counted, duration } from '../ui/format.js';
import { confirm, toast } from '../ui/overlays.js';
import { isGuest, nodes, rpc } from './app.js';
import { command } from './commands.js';
import { ensureRoom } from './rooms.js';
import { sound } from './sound.js';
import { visit } from './visit.js';

/** @import {Row, TimedEntry} from '../types.js' */
/** @typedef {{when?: 'now' | 'next' | 'end', shuffle?: boolean, first?: string}} Placement */

const STATE_TIMEOUT_MS = 3_000;

/** @param {Placement['when']} when */
export const mayAdd = (when = 'end') =>
  visit.room ? visit.may({ now: 'back', next: 'add_next', end: 'add' }[when]) : !isGuest();

/**
 * Rejects with a failure. Resolves once the room's state shows the entry.
 * @param {Row} row
 * @param {Placement} placement
 * @returns {Promise<{entry: number, following?: number}>}
 */
export async function enqueue(row, { when = 'end', ...more } = {}) {
  const room = await ensureRoom();
  const [wasEmpty, isTrack] = [!visit.current, row.id.startsWith('track-')];
  const reply = isTrack
    ? await room.send({ kind: 'enqueue', track: row.id.slice('track-'.length), next: when !== 'end' })
    : await rpc('Library/Queue', { room: room.code, id: row.id, when, ...more });
  await new Promise((resolve) => {
    const check = () => (room.state?.revision ?? 0) >= reply.revision && resolve(null);
    room.addEventListener('change', check, { signal: AbortSignal.timeout(STATE_TIMEOUT_MS) });
    setTimeout(resolve, STATE_TIMEOUT_MS);
    check();
  });
  if (room !== visit.room) return reply;
  if (isTrack && when === 'now' && !wasEmpty) await command({ kind: 'jump', entry: reply.entry });
  else if (wasEmpty && !visit.isPlaying && room.may('pause')) await command({ kind: 'play', entry: reply.entry });
  return reply;
}

/**
 * Queues for a tap: asks before a duplicate, and reports the outcome. Resolves with whether it was added.
 * @param {Row} row
 * @param {Placement} placement
 * @param {(text: string) => void} [say] Also gets the outcome, to show it on the row.
 */
export async function add(row, placement = {}, say) {
  const isNow = placement.when === 'now';
  if (isNow || !visit.current) sound.listenIfAlone();
  try {
    if (!isNow && row.type === 'song' && !(await isWanted(row))) return false;
    say?.(isNow ? 'Starting…' : 'Adding…');
    const { entry, following = 0 } = await enqueue(row, placement);
    const [queued] = isNow ? [] : await find({ entry }).catch(() => []);
    say?.(isNow ? '' : `Added${queued ? ` · ${whenItPlays(queued)}` : ''}`);
    if (isNow) return true;
    if (following > 0) toast(`Added ${row.title} · ${counted(following + 1, 'song')}`);
    else toast(`Added ${row.title}`, async () => (await command({ kind: 'remove', entry })) && say?.(''));
    return true;
  } catch (failure) {
    say?.(explainCommand(failure));
    toast(explainCommand(failure));
    return false;
  }
}

/** @param {Row} song */
async function isWanted({ title, artist, track }) {
  const same = (await find({ title })).find((entry) => entry.track === track || entry.artist === artist);
  if (!same) return true;
  const about = `“${title}” was added by ${visit.nameOf(same.added_by)}, and ${whenItPlays(same)}.`;
  return confirm('Already in the queue', about, 'Add it again');
}

/** @param {{entry?: number, title?: string}} filter @returns {Promise<TimedEntry[]>} */
async function find(filter) {
  const { state } = visit;
  if (state && state.entries_total > state.entries.length) {
    return (await nodes.post('/web/queue', { room: visit.code, ...filter })).entries;
  }
  let sumMs = 0;
  const timed = visit.entries.map((entry, index) => {
    sumMs += entry.length_ms;
    return { ...entry, index, before_ms: sumMs - entry.length_ms };
  });
  return timed.filter(({ entry, title }) => entry === filter.entry || title === filter.title);
}

/** @param {TimedEntry} entry */
function whenItPlays({ index, before_ms: beforeMs }) {
  if (index === 0) return visit.isPlaying ? 'plays now' : 'plays first';
  if (!visit.isPlaying || visit.state?.repeat === 'one') return `plays after ${counted(index, 'song')}`;
  return `plays ${index === 1 ? 'next, ' : ''}in about ${duration(Math.max(60_000, beforeMs - visit.positionMs))}`;
}
