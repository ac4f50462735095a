// The progress of a running scan, for the library's views.

import { reload } from '../../state/address.js';
import { isGuest, rpc } from '../../state/app.js';
import { button, h, write } from '../../ui/dom.js';
import { counted } from '../../ui/format.js';

const POLL_MS = 2_000;
/** A status counts every song, so browsing a library at rest does not ask with each view. */
const REST_MS = 15_000;

let nextCheckMs = 0;

/** Hidden unless a scan runs. New songs load on request, so that no list moves under a finger. @param {AbortSignal} signal @param {boolean} isEmpty The view has no rows. */
export function scanNotice(signal, isEmpty) {
  const [title, count] = [h('b', { role: 'status' }), h('span', 'quiet wraps')];
  // A first scan reads files while it lists them, so it has no total.
  const bar = h('progress', { ariaLabel: 'Scan' });
  const show = button('Refresh', reload, { hidden: true });
  const row = h('div', 'setting', h('span', 'lines', title, count, bar), show);
  const notice = h('div', { id: 'scan', className: 'group', hidden: true }, row);
  /** @type {number | undefined} */
  let itemsShown;
  const poll = async () => {
    if (signal.aborted) return;
    // The shell reports a lost connection.
    const status = document.hidden ? null : await rpc('Sources/Status').catch(() => null);
    if (!status || status.scanning) setTimeout(poll, POLL_MS);
    else nextCheckMs = performance.now() + REST_MS;
    if (!status || signal.aborted) return;
    const { items, scanning, sources } = status;
    itemsShown ??= items;
    if (isEmpty && items > itemsShown && !document.querySelector('dialog, input:focus')) return reload();
    const running = sources.filter((it) => it.scanning);
    const files = running.reduce((sum, it) => sum + it.files_seen, 0);
    write(title, scanning ? `Scanning ${running.map(({ name }) => name).join(', ')}` : 'The scan has ended');
    write(count, counted(items, 'song') + (scanning ? ` so far · ${counted(files, 'file')} seen` : ''));
    [bar.hidden, show.hidden] = [!scanning, items <= itemsShown];
    notice.hidden = !scanning && items <= itemsShown;
  };
  if (!isGuest() && performance.now() >= nextCheckMs) poll();
  return notice;
}
