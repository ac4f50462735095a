// An account's login methods: its password, and its link to the OpenID Connect provider.

import { reload } from '../../state/address.js';
import { nodes } from '../../state/app.js';
import { HOME, visitProvider } from '../../state/logins.js';
import { button, h } from '../../ui/dom.js';
import { capital } from '../../ui/format.js';
import { ask, passwordField, setting } from '../../ui/forms.js';
import { attempt, confirm, toast } from '../../ui/overlays.js';

/** @import {LoginMethods} from '../../calls.js' */

const PATH = '/web/session/methods';

export async function loginMethods() {
  const methods = await nodes.post(PATH, { action: 'show' }, HOME);
  const { provider, linked_issuer: issuer } = methods;
  const isLinked = provider?.issuer === issuer;

  /**
   * @param {string} label
   * @param {string} verb
   * @param {string} id
   * @param {(methods: LoginMethods) => unknown} run
   */
  const row = (label, verb, id, run) =>
    setting(
      label,
      button(verb, () => attempt(() => run(methods)), { id }),
    );

  return [
    row('Password', methods.asks_password ? 'Change' : 'Set', 'change-password', setPassword),
    provider && !isLinked && row(capital(provider.name), 'Link', 'link-provider', linkProvider),
    issuer && row(`Linked to ${isLinked ? provider?.name : issuer}`, 'Unlink', 'unlink-provider', unlinkProvider),
  ];
}

/** @param {LoginMethods} methods */
function setPassword({ asks_password: asksPassword }) {
  const fields = [
    asksPassword && passwordField('Current password', 'old', 'current'),
    passwordField('New password, at least 8 characters', 'password', 'new'),
    h('p', 'quiet small', 'This logs out your other devices and apps.'),
  ];

  ask(asksPassword ? 'Change your password' : 'Set a password', 'Save', fields, async ({ old, password }) => {
    if (asksPassword) await nodes.post('/web/account', { action: 'set_password', old, password });
    else await nodes.post(PATH, { action: 'set_password', password }, HOME);
    reload();
    toast(`Password ${asksPassword ? 'changed' : 'set'}. Your other devices are logged out.`);
  });
}

/** @param {LoginMethods} methods */
function linkProvider({ asks_password: asksPassword, provider }) {
  const fields = [
    h('p', 'quiet', 'You log in there next. From then on, that login opens this account.'),
    asksPassword && passwordField('Your Jam password', 'password', 'current'),
  ];
  ask(`Link to ${provider?.name}`, 'Continue', fields, ({ password }) => visitProvider({ password }));
}

/** @param {LoginMethods} methods */
async function unlinkProvider({ has_password: hasPassword }) {
  if (!hasPassword) throw new Error('set a password first, or you could not log in again');
  if (!(await confirm('Unlink?', 'Your devices stay logged in. New logins need your password.', 'Unlink'))) return;

  await nodes.post(PATH, { action: 'unlink' }, HOME);
  reload();
}
