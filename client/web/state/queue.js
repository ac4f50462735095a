// The whole queue, of which the socket carries only the head, and edits that can be undone.

import { counted } from '../ui/format.js';
import { confirm, toast } from '../ui/overlays.js';
import { enqueue } from './adding.js';
import { nodes } from './app.js';
import { asRow, resolve } from './catalog.js';
import { command } from './commands.js';
import { isAutomatic } from './radio.js';
import { visit } from './visit.js';

/** @import {Entry} from '../api.js' */

/** Undo queues each song again, one command at a time. */
const UNDO_ENTRIES_MAX = 499;

export const upcomingCount = () =>
  Math.max(0, (visit.state?.entries_total ?? 0) - (visit.state?.entries.length ?? 0) + visit.entries.length - 1);

/** The entries after the current one. @type {import('../types.js').Source<Entry>} */
export async function upcoming(offset, limit) {
  const [known, total] = [visit.entries.slice(1), upcomingCount()];
  if (Math.min(total, offset + limit) <= known.length) return { rows: known.slice(offset, offset + limit), total };
  const page = await nodes.post('/web/queue', { room: visit.code, offset: offset + 1 });
  return { rows: page.entries.slice(0, limit), total: Math.max(0, page.total - 1) };
}

/** Rows by which entries can be queued again. Null if one is somebody else's upload, which leaves with its entry. @param {Entry[]} entries */
async function restorable(entries) {
  const rows = await Promise.all(entries.map((entry) => resolve(asRow(entry))));
  const isLost = (/** @type {Entry} */ entry, /** @type {number} */ at) =>
    nodes.person && rows[at].id.startsWith('track-') && !visit.room?.isYou(entry.added_by);
  return entries.some(isLost) ? null : rows;
}

/** @param {Entry} entry @param {number} before The entry that follows it, or 0. */
export async function remove(entry, before) {
  const [room, rows] = [visit.room, await restorable([entry])];
  if (!(await command({ kind: 'remove', entry: entry.entry }))) return;
  toast(
    `Removed ${entry.title}`,
    !!rows &&
      (async () => {
        if (room !== visit.room) return;
        const again = await enqueue(rows[0]);
        if (before && visit.may('move')) await command({ kind: 'move', entry: again.entry, before });
      }),
  );
}

export async function clear() {
  const [room, { rows: entries, total }] = [visit.room, await upcoming(0, UNDO_ENTRIES_MAX)];
  const rows = total === entries.length && (await restorable(entries.filter((entry) => !isAutomatic(entry))));
  if (!rows && !(await confirm(`Clear ${counted(total, 'song')}?`, 'This cannot be undone.', 'Clear'))) return;
  if (!(await command({ kind: 'clear' }))) return;
  toast(
    `Cleared ${counted(total, 'song')}`,
    !!rows &&
      (async () => {
        for (const row of rows) if (room === visit.room) await enqueue(row);
      }),
  );
}
