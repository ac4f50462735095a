// The page at /join, where a guest types the short code that a wall shows.

import { go } from '../../state/address.js';
import { nodes } from '../../state/app.js';
import { h } from '../../ui/dom.js';
import { field, form } from '../../ui/form.js';
import { t } from '../../ui/language.js';
import { gate } from '../../ui/states.js';

const WRONG_CODE = t('This code is wrong or has expired. Type the one that the screen shows now.');
/** By the failure's code. The usual texts speak of links. @type {Record<string, string>} */
const REFUSALS = {
  invalid: t('A code has eight letters, such as {{code}}.', { code: 'BCDF-GHJK' }),
  invite_void: WRONG_CODE,
  too_fast: t('Too many codes were tried. Wait a moment, or scan the QR code.'),
};

export function joinView() {
  const input = { className: 'device-code', placeholder: 'XXXX-XXXX', maxLength: 12, autofocus: true };
  return gate(
    t('Join the party'),
    t('Type the code that you see on the screen.'),
    form(
      ({ code }) => redeem(code),
      field(t('Code'), 'code', { ...input, autocapitalize: 'characters', spellcheck: false }),
      h('button', { id: 'submit', className: 'primary' }, t('Continue')),
    ),
  );
}

/**
 * Goes on to the link that a code stands for.
 * @param {string} code
 */
async function redeem(code) {
  const { invite, secret } = await nodes.post('/web/preview', { code }).catch((failure) => {
    throw Object.hasOwn(REFUSALS, failure.code) ? new Error(REFUSALS[failure.code]) : failure;
  });
  if (!invite || !secret) throw new Error(WRONG_CODE);
  go(`/j/${invite.room}#${secret}`, { replace: true });
}
