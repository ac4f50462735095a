// The tabs of a room's views, and the number of people that those views show.

import { visit } from '../../state/visit.js';
import { chips } from '../../ui/dom.js';
import { t, tIn } from '../../ui/language.js';
import { peopleLabel } from './status.js';

/**
 * The tabs of the room's views.
 * @param {string} part The current view's path below the room's, such as `/played`.
 */
export function roomTabs(part) {
  const base = `/j/${visit.code}`;
  const labels = {
    [base]: tIn('tab', 'Queue'),
    [`${base}/played`]: t('Played'),
    ...(visit.isJam && { [`${base}/people`]: peopleLabel() }),
    [`${base}/settings`]: visit.may('manage') ? t('Settings') : t('About'),
  };
  return chips(labels, base + part);
}

/**
 * How many people are here. A person with several devices counts once. An older node counts only devices, so there each
 * device that is not listed counts as a person.
 */
export function headcount() {
  const { total = 0, people = 0, listeners = [] } = visit.room?.here ?? {};
  if (people) return people;
  return total - listeners.length + new Set(listeners.map(({ user }) => user)).size;
}
