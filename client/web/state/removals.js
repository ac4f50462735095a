// Notifies the user when somebody else, or the server, has removed their requests.

import { keep, recall } from '../kept.js';
import { toast } from '../ui/overlays.js';

/**
 * The device stores which removals it has shown, so a phone that was locked or reloaded still shows each one once.
 * @param {import('../net/room.js').Room} room
 */
export function tellRemovals({ code, removed, isRemovedWhileClosed }) {
  const shown = new Set((recall('removals') ?? '').split(' '));
  const idOf = (/** @type {{row: string}} */ { row }) => `${code}/${row}`;
  const news = removed.filter((removal) => !shown.has(idOf(removal)));
  keep('removals', removed.map(idOf).join(' '));

  const last = news.at(-1);
  if (!last) return;
  const what = news.length > 1 ? `${news.length} of your requests` : `your request ${last.title}`.trimEnd();
  if (!last.by) toast(`This room can no longer play ${what}`);
  else if (isRemovedWhileClosed) toast(`Last song: requests are closed, so ${what} will not be played`);
  else toast(`${last.by} removed ${what}`);
}
