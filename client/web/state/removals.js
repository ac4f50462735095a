// Notifies the user when somebody else, or the server, has removed their requests.

import { keep, recall } from '../kept.js';
import { plural, t } from '../ui/language.js';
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
  if (news.length === 1 && last.title) toast(titledText(last.title, last.by, isRemovedWhileClosed));
  else toast(countedText(news.length, last.by, isRemovedWhileClosed));
}

/**
 * @param {string} title
 * @param {string} name Who has removed it. Empty for the server.
 * @param {boolean} isClosed
 */
function titledText(title, name, isClosed) {
  if (!name) return t('This party can no longer play your request {{title}}', { title });
  if (isClosed) return t('Last song: requests are closed, so your request {{title}} will not be played', { title });
  return t('{{name}} removed your request {{title}}', { name, title });
}

/**
 * @param {number} count
 * @param {string} name Who has removed them. Empty for the server.
 * @param {boolean} isClosed
 */
function countedText(count, name, isClosed) {
  if (!name) {
    return plural(
      count,
      'This party can no longer play {{count}} of your requests',
      'This party can no longer play {{count}} of your requests',
    );
  }
  if (isClosed) {
    return plural(
      count,
      'Last song: requests are closed, so {{count}} of your requests will not be played',
      'Last song: requests are closed, so {{count}} of your requests will not be played',
    );
  }
  return plural(count, '{{name}} removed {{count}} of your requests', '{{name}} removed {{count}} of your requests', {
    name,
  });
}
