// The API tokens with which scripts and Home Assistant use an account.

import { randomHex } from '../../net/random.js';
import { rpc } from '../../state/app.js';
import { isLoopback, publicLink } from '../../state/links.js';
import { dialog } from '../../ui/dialogs.js';
import { button, h, section } from '../../ui/dom.js';
import { field } from '../../ui/form.js';
import { ask } from '../../ui/forms.js';
import { t } from '../../ui/language.js';
import { later } from '../../ui/states.js';
import { copyField, credentialRow } from './app-passwords.js';

/**
 * Creates or revokes a token. Without a request, it only lists them.
 * @param {import('../../calls.js').Request<'AppPasswords/ManageTokens'>} [request]
 */
const manage = (request) => rpc('AppPasswords/ManageTokens', request);

export function apiTokens() {
  let reload = async () => {};
  const list = later(async (reloadList) => {
    reload = reloadList;
    const { tokens } = await manage();
    const rows = tokens.map((token) => credentialRow(token, manage, reloadList));
    return h('ul', { id: 'api-tokens' }, rows);
  });

  return section(
    t('API tokens'),
    button(t('Create a token'), () => create(reload), { id: 'new-api-token' }),
    h('p', 'quiet', t('A token lets a script or Home Assistant control your music and speakers, until you revoke it.')),
    list,
  );
}

/** @param {() => Promise<void>} reload */
function create(reload) {
  /**
   * Secrets by name, so that submitting the form again after a lost response returns the same token.
   * @type {Map<string, string>}
   */
  const secrets = new Map();
  ask(t('Create a token'), t('Create a token'), [field(t('Name of the app or device'), 'name')], async ({ name }) => {
    if (!secrets.has(name)) secrets.set(name, randomHex(16));
    const address = await publicLink('');
    const { token } = await manage({ create: name.trim(), secret: secrets.get(name) });
    reload();

    dialog(t('Enter this in the app'), () => [
      copyField(t('Server address'), 'token-server', address),
      isLoopback(address) && h('p', 'problem small', t('This address works only on this computer.')),
      copyField(t('API token'), 'api-token', token),
      h('p', 'quiet', t('The token is shown only now.')),
    ]);
  });
}
