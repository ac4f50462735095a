// Whether a party admits new people. While it does not, no link and no code of a wall lets anybody in.

import { command } from '../../state/commands.js';
import { visit } from '../../state/visit.js';
import { button, h, live } from '../../ui/dom.js';
import { t } from '../../ui/language.js';

export const isAdmitting = () => visit.state?.settings.admit !== 'off';

const mayChange = () => visit.may('manage');

/** @param {'on' | 'off'} value */
const setAdmit = (value) => command({ kind: 'configure', setting: 'admit', value });

/**
 * Says that nobody is admitted, for as long as that is so. Until then, it offers the owner to stop admitting people if
 * there is an `offer`.
 * @param {AbortSignal} signal
 * @param {{offer?: string}} options `offer` is the sentence beside that button.
 */
export function doorNotice(signal, { offer } = {}) {
  const build = () => {
    if (!isAdmitting()) return shutNotice();
    if (!offer || !mayChange()) return null;

    const stop = button(t('Stop admitting people'), () => setAdmit('off'), { className: 'stop-admitting' });
    return h('div', 'admission', h('p', 'quiet', offer), stop);
  };
  return live(signal, () => [isAdmitting(), mayChange()], build);
}

function shutNotice() {
  return h(
    'div',
    'admission',
    h('p', { role: 'status' }, t('No link or code lets anybody in now. People who have joined stay.')),
    mayChange() && button(t('Admit people again'), () => setAdmit('on'), { className: 'admit-again' }),
  );
}
