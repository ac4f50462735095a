// Tells a person when somebody else, or the server, has removed their requests.

import { keep, recall } from '../kept.js';
import { toast } from '../ui/overlays.js';

/**
 * What was told is kept on the device, so a phone that was locked or reloaded still hears of each removal once.
 * @param {import('../net/room.js').Room} room
 */
export function tellRemovals({ code, removed, isRemovedWhileClosed }) {
  const told = new Set((recall('removals') ?? '').split(' '));
  const idOf = (/** @type {{row: string}} */ { row }) => `${code}/${row}`;
  const news = removed.filter((it) => !told.has(idOf(it)));
  keep('removals', removed.map(idOf).join(' '));
  const last = news.at(-1);
  if (!last) return;
  const what = news.length > 1 ? `${news.length} of your requests` : `your request ${last.title}`.trimEnd();
  if (!last.by) toast(`This room can no longer play ${what}`);
  else if (isRemovedWhileClosed) toast(`Last song: requests are closed, so ${what} will not be played`);
  else toast(`${last.by} removed ${what}`);
}
