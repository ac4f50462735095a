// The owner's links to the schedule and the alarms, and a notice in every view after a time was missed.

import { currentPath } from '../../state/address.js';
import { changed, changes, watch } from '../../state/app.js';
import { showOrder, watchOrder } from '../../state/order.js';
import { visit } from '../../state/visit.js';
import { h, lines, link, live } from '../../ui/dom.js';
import { plural, t } from '../../ui/language.js';
import { notices } from '../room/status.js';

const schedulePath = () => `/j/${visit.code}/schedule`;
/** Where the current room's missed times are explained. */
const missesPath = () => (visit.isJam ? schedulePath() : '/speakers');

export function scheduleLink() {
  const open = Object.assign(link(schedulePath(), 'button', t('Open')), {
    id: 'open-schedule',
    ariaLabel: t('Open the schedule'),
  });
  const about = h('span', 'quiet wraps', t('Opening hours, announcements'));
  return h('div', 'row', h('span', 'lines', h('b', 'wraps', t('Weekly schedule')), about), open);
}

export function alarmsLink() {
  const open = link('/speakers', 'button', t('Open'));
  Object.assign(open, { id: 'open-speakers', ariaLabel: t('Open speakers and alarms') });
  return h('div', 'row', lines(t('Speakers and alarms'), t('Wake up to music')), open);
}

/** Keeps the notice about missed times current. Only the room's owner sees it. */
export function startMissedTimes() {
  let missed = { code: '', count: 0 };
  const load = async () => {
    const { code } = visit;
    const order = visit.may('manage') ? await showOrder() : null;
    if (!order?.isWhole || code !== visit.code) return;
    missed = { code, count: order.missed_times };
    changed();
  };
  const isNew = changes();
  watch(undefined, () => {
    if (isNew([visit.may('manage')])) load();
  });
  // This signal never aborts, since the notice lasts as long as the page.
  watchOrder(new AbortController().signal, load);

  const isExplained = () => [schedulePath(), missesPath()].includes(currentPath());
  const count = () => (missed.code === visit.code && visit.may('manage') && !isExplained() ? missed.count : 0);
  const notice = () =>
    count() > 0 && [
      h(
        'p',
        '',
        plural(
          count(),
          '{{count}} scheduled time did not go as planned',
          '{{count}} scheduled times did not go as planned',
        ),
      ),
      link(missesPath(), 'button', t('See why')),
    ];
  notices.append(
    live(undefined, () => [count(), missesPath()], notice, h('div', { id: 'missed', className: 'notice' })),
  );
}
