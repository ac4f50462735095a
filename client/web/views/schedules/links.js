// The owner's ways to the schedule: a link, and a notice in every view when a time did not fire.

import { currentPath } from '../../state/address.js';
import { changed, changes, watch } from '../../state/app.js';
import { showOrder, watchOrder } from '../../state/order.js';
import { visit } from '../../state/visit.js';
import { h, lines, link, live } from '../../ui/dom.js';
import { counted } from '../../ui/format.js';
import { notices } from '../room/status.js';

const path = () => `/j/${visit.code}/schedule`;

export function scheduleLink() {
  const open = Object.assign(link(path(), 'button', 'Open'), { id: 'open-schedule', ariaLabel: 'Open the schedule' });
  return h('div', 'row', lines('Schedule', 'Alarms, opening hours, announcements'), open);
}

export function startMissedTimes() {
  let missed = { code: '', count: 0 };
  const load = async () => {
    const { code } = visit;
    const order = visit.may('manage') ? await showOrder() : null;
    if (!order?.isWhole || code !== visit.code) return;
    // An older node sends no count.
    missed = { code, count: order.missed_times ?? 0 };
    changed();
  };
  const isNew = changes();
  watch(undefined, () => isNew([visit.may('manage')]) && load());
  watchOrder(new AbortController().signal, load);
  const count = () =>
    missed.code === visit.code && visit.may('manage') && currentPath() !== path() ? missed.count : 0;
  const notice = () =>
    count() > 0 && [
      h('p', '', `${counted(count(), 'scheduled time')} did not go as planned`),
      link(path(), 'button', 'See why'),
    ];
  notices.append(live(undefined, () => [count(), visit.code], notice, h('div', { id: 'missed', className: 'notice' })));
}
