// Logging in, registering, the first-run setup, and resetting a password through a link.

import { randomHex } from '../../net/random.js';
import { currentPath, linkSecret } from '../../state/address.js';
import { hasAccount, nodes } from '../../state/app.js';
import { preview } from '../../state/links.js';
import { proceed, returnFromProvider, visitProvider } from '../../state/logins.js';
import { explain } from '../../texts.js';
import { h, link } from '../../ui/dom.js';
import { field, form } from '../../ui/form.js';
import { passwordField } from '../../ui/forms.js';
import { t } from '../../ui/language.js';
import { gate, loading } from '../../ui/states.js';
import { lazy } from '../lazy.js';
import { providerName } from './provider-name.js';

const nameField = () => field(t('Your name'), 'name', { autocomplete: 'username', maxLength: 32, autofocus: true });
const submitButton = (/** @type {string} */ label) => h('button', { id: 'come-in', className: 'primary' }, label);

/**
 * Chooses among the views below `/login`.
 * @param {import('../../types.js').Context} context
 */
export async function loginRoute(context) {
  if (context.id === 'callback') return callbackView(context.query);
  if (context.id === 'code') return (await lazy.waiting()).codeView(context);
  if (linkSecret()) return (await lazy.waiting()).scannedView(context.signal, linkSecret());
  return loginView();
}

/**
 * The view to which the OpenID Connect provider redirects.
 * @param {URLSearchParams} query
 */
function callbackView(query) {
  history.replaceState(history.state, '', location.pathname);
  const back = link(hasAccount() ? '/account' : '/login', 'button primary', t('Back'));
  return returnFromProvider(query).then(loading, (failure) => gate(t('That did not work'), explain(failure), back));
}

/** @param {string} name */
const providerButton = (name) =>
  form(
    () => visitProvider(),
    h(
      'button',
      { id: 'with-provider', className: 'primary' },
      t('Log in with {{provider}}', { provider: providerName(name) }),
    ),
  );

export async function loginView() {
  const server = await preview('');
  if (server.needs_setup && currentPath() === '/') return setupView('');

  return gate(
    t('Welcome to Jam'),
    t('Guests need no login: open the link that you were given.'),
    server.provider && providerButton(server.provider),
    form(
      ({ name, password }) => nodes.logIn(name, password).then(() => proceed()),
      nameField(),
      passwordField(t('Password'), 'password', 'current'),
      server.provider ? h('button', { id: 'come-in' }, t('Log in with a password')) : submitButton(t('Log in')),
    ),
    link('/login/code', 'button plain', t('Log in with a code')),
    (server.open_registration || server.needs_setup) &&
      link('/register', 'button plain', server.needs_setup ? t('Set up this server') : t('Create an account')),
    h('p', 'quiet small', t('Forgot your password? An operator of this server can send you a reset link.')),
  );
}

/** The view for `/register` and `/reset`. The link's secret and the server's settings decide what it offers. */
export async function registerView() {
  const secret = linkSecret();
  const { invite, needs_setup: needsSetup, open_registration: isOpen } = await preview(secret);
  const logIn = link('/login', 'button plain', t('I have an account'));

  if (invite?.purpose === 'reset') {
    return gate(
      t('Choose a new password'),
      t('For the account {{name}}.', { name: invite.name ?? '' }),
      passwordForm('recover', secret, t('Set the password'), []),
    );
  }

  const isSetup = invite?.purpose === 'claim' || (needsSetup && !location.hash && !isOpen);
  if (isSetup) return setupView(secret);

  const mayRegister = invite || (isOpen && !location.hash && currentPath() === '/register');
  if (mayRegister) {
    return gate(
      t('Create your account'),
      t('Browse the library, keep playlists and host parties.'),
      passwordForm('register', secret, t('Create the account'), [nameField()]),
      logIn,
    );
  }

  return gate(
    location.hash ? t('This link has ended') : t('You need a link'),
    t('Ask an operator of this server for a new one.'),
    logIn,
  );
}

/**
 * Creates the first operator's account.
 * @param {string} secret The setup code from the link. If it is empty, the form asks for the code.
 */
function setupView(secret) {
  const codeFields = secret
    ? []
    : [
        field(t('Setup code'), 'claim', { spellcheck: false }),
        h(
          'p',
          'quiet small',
          t('The server printed it when it started. It is also in the file “{{file}}” in its data folder.', {
            file: 'claim',
          }),
        ),
      ];
  return gate(
    t('Set up Jam'),
    t('The first account operates this server.'),
    passwordForm('register', secret, t('Create the account'), [...codeFields, nameField()]),
    link('/login', 'button plain', t('I have an account')),
  );
}

/**
 * A form that sets a new password, and then logs in with it.
 * @param {'register' | 'recover'} action
 * @param {string} secret
 * @param {string} verb
 * @param {HTMLElement[]} fields Shown above the password.
 */
function passwordForm(action, secret, verb, fields) {
  // An attempt whose response was lost may have used up the link, so the next tap repeats the same attempt.
  const attempt = randomHex(32);

  /** @param {Record<string, string>} values */
  const submit = async ({ claim, name, password }) => {
    const invite = claim === undefined ? secret : claim.match(/[0-9a-f]{32}/i)?.[0];
    if (invite === undefined) throw new Error(t('A setup code has 32 letters and digits.'));

    await nodes.admit({ action, attempt, invite, name, password }).catch((failure) => {
      throw claim && failure.code === 'invite_void'
        ? new Error(t('This setup code is wrong or has expired.'))
        : failure;
    });
    proceed();
  };

  return form(
    submit,
    fields,
    passwordField(t('Password, at least 8 characters'), 'password', 'new'),
    submitButton(verb),
  );
}
