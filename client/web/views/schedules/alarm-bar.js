// The banner of an alarm that rings or is snoozed, in every view.

import { alarm, snoozeAlarm, stopAlarm } from '../../state/alarm.js';
import { speakerName } from '../../texts.js';
import { button, h, live } from '../../ui/dom.js';
import { icon } from '../../ui/icons.js';
import { list, t } from '../../ui/language.js';
import { attempt } from '../../ui/overlays.js';
import { sounding } from '../room/status.js';
import { clockAt } from './wording.js';

/** @import {Alarm} from '../../wire.js' */

export function startAlarmBar() {
  const banner = () => {
    const current = alarm();
    if (!current) return null;
    return current.snoozed_until_unix ? snoozed(current) : ringing(current);
  };
  sounding.querySelector('#alarm-slot')?.append(live(undefined, alarm, banner));
}

/** @param {Alarm} current */
function ringing({ speakers }) {
  const title =
    speakers.length > 0 ? t('Alarm on {{speakers}}', { speakers: list(speakers.map(speakerName)) }) : t('Alarm');
  return h(
    'div',
    { id: 'alarm', className: 'alarm ringing' },
    h('p', { role: 'alert' }, icon('bell'), title),
    button(t('Snooze'), () => attempt(snoozeAlarm), { id: 'snooze-alarm' }),
    button(t('Stop'), () => attempt(stopAlarm), { id: 'stop-alarm', className: 'primary' }),
  );
}

/** @param {Alarm} current */
function snoozed({ snoozed_until_unix: until }) {
  return h(
    'div',
    { id: 'alarm', className: 'alarm' },
    h('p', { role: 'status' }, icon('bell'), t('The alarm rings again at {{time}}', { time: clockAt(until) })),
    button(t('Turn off'), () => attempt(stopAlarm), { id: 'stop-alarm' }),
  );
}
