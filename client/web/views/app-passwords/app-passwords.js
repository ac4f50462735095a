// The passwords with which Subsonic apps log in.

import { randomHex } from '../../net/random.js';
import { rpc } from '../../state/app.js';
import { isLoopback, publicLink } from '../../state/links.js';
import { confirm, dialog } from '../../ui/dialogs.js';
import { button, h, lines, section } from '../../ui/dom.js';
import { field } from '../../ui/form.js';
import { dateTime } from '../../ui/format.js';
import { ask } from '../../ui/forms.js';
import { t } from '../../ui/language.js';
import { attempt, toast } from '../../ui/overlays.js';
import { later } from '../../ui/states.js';

/** @import {AppPassword} from '../../wire.js' */

/**
 * Creates or revokes a password. Without a request, it only lists them.
 * @param {import('../../calls.js').Request<'AppPasswords/Manage'>} [request]
 */
const manage = (request) => rpc('AppPasswords/Manage', request);

export function appPasswords() {
  let reload = async () => {};
  const list = later(async (reloadList) => {
    reload = reloadList;
    const { passwords } = await manage();
    const rows = passwords.map((password) => credentialRow(password, manage, reloadList));
    return h('ul', { id: 'app-passwords' }, rows);
  });

  return section(
    t('App passwords'),
    button(t('Connect an app'), () => create(reload), { id: 'new-app-password' }),
    h('p', 'quiet', t('Each Subsonic app logs in with its own password. Your account’s password does not work there.')),
    list,
  );
}

/**
 * The row of an app password or an API token.
 * @param {AppPassword} credential
 * @param {(request: {revoke: string}) => Promise<unknown>} send
 * @param {() => Promise<void>} reload
 */
export function credentialRow({ id, name, created_unix: created }, send, reload) {
  const revoke = async () => {
    if (!(await confirm(t('Revoke {{name}}?', { name }), t('The app that uses it is logged out.'), t('Revoke'))))
      return;
    await send({ revoke: id });
    await reload();
  };
  return h(
    'li',
    'row',
    lines(name, t('Created {{date}}', { date: dateTime(created) })),
    button(t('Revoke'), () => attempt(revoke), { ariaLabel: t('Revoke {{name}}', { name }) }),
  );
}

/** @param {() => Promise<void>} reload */
function create(reload) {
  /**
   * Request ids by name, so that submitting the form again after a lost response returns the same password.
   * @type {Map<string, string>}
   */
  const requestIds = new Map();
  ask(
    t('Connect an app'),
    t('Create a password'),
    [field(t('Name of the app or device'), 'name')],
    async ({ name }) => {
      if (!requestIds.has(name)) requestIds.set(name, randomHex(16));
      const address = await publicLink('');
      const { user, password } = await manage({ create: name.trim(), request: requestIds.get(name) });
      reload();

      dialog(t('Enter this in the app'), () => [
        copyField(t('Server address'), 'app-server', address),
        isLoopback(address) && h('p', 'problem small', t('This address works only on this computer.')),
        copyField(t('User name'), 'app-user', user),
        copyField(t('Password or API key'), 'app-password', password),
        h('p', 'quiet', t('The password is shown only now.')),
      ]);
    },
  );
}

/**
 * @param {string} label
 * @param {string} id
 * @param {string} value
 */
export function copyField(label, id, value) {
  const input = h('input', { id, value, readOnly: true });
  const copy = () => {
    input.select();
    // Unlike the Clipboard API, this also works over plain HTTP.
    toast(document.execCommand('copy') ? t('Copied') : t('The text is selected: copy it'));
  };

  const row = h('div', 'inline', input, button(t('Copy'), copy, { ariaLabel: t('Copy: {{label}}', { label }) }));
  return h('div', 'field', h('label', { htmlFor: id }, label), row);
}
