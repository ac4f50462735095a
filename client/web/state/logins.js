// Code that the login methods share: polling, and the redirect to the OpenID Connect provider and back.

import { keep, recall } from '../kept.js';
import { BASE } from '../net/base.js';
import { randomHex } from '../net/random.js';
import { t } from '../ui/language.js';
import { currentPath, go } from './address.js';
import { nodes } from './app.js';
import { visit } from './visit.js';

/** The login cookie reaches only the node that served the page. */
export const HOME = location.origin + BASE;
const POLL_MS = 1_000;

/**
 * Repeats `ask` until it returns something or is refused. It keeps trying during outages, and resolves with null once
 * it is aborted.
 * @template Found
 * @param {AbortSignal} signal
 * @param {() => Promise<Found | null>} ask
 * @param {(failure: unknown) => void} [onOutage]
 */
export async function poll(signal, ask, onOutage) {
  while (!signal.aborted) {
    const found = await ask().catch((failure) => {
      if (failure instanceof Error || failure.outcome === 'refused') throw failure;
      onOutage?.(failure);
      return null;
    });
    if (found) return found;
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  return null;
}

/** The view to show after a login, which is the one that was asked for. */
const destination = () =>
  /^\/(login|register|reset)/.test(currentPath()) ? '/' : currentPath() + location.search + location.hash;

/** Opens a view after a login. It leaves any open room, which belongs to the previous login. */
export function proceed(path = destination()) {
  if (visit.room) visit.leave();
  go(path, { replace: true });
}

/**
 * Navigates to the provider's login page.
 * @param {{password?: string}} [link] Links the current account instead of logging in.
 */
export async function visitProvider(link) {
  const secret = randomHex(32);
  const { url } = await (link
    ? nodes.post('/web/session/methods', { action: 'begin_link', secret, ...link }, HOME)
    : nodes.post('/web/session/oidc', { action: 'begin', secret }, HOME));

  const state = new URL(url).searchParams.get('state');
  keep('oidc', JSON.stringify({ secret, state, isLink: !!link, path: destination() }));
  location.assign(url);
}

/**
 * Finishes what `visitProvider` began.
 * @param {URLSearchParams} query The provider's answer.
 */
export async function returnFromProvider(query) {
  /** @type {{secret: string, state: string, isLink: boolean, path: string}} */
  const { secret, state, isLink, path } = JSON.parse(recall('oidc') || '{}');
  if (state !== query.get('state')) throw new Error(t('This login has ended, or began in another browser.'));
  keep('oidc', '');

  const code = query.get('code');
  const reason = query.get('error_description') ?? query.get('error') ?? '';
  if (!code) throw new Error(t('The provider refused: {{reason}}.', { reason }));

  if (isLink) {
    await nodes.post('/web/session/methods', { action: 'link', secret, state, code }, HOME);
  } else {
    const attempt = randomHex(32);
    const { login } = await nodes.post('/web/session/oidc', { action: 'finish', secret, state, code, attempt }, HOME);
    nodes.adopt(login);
  }

  proceed(path);
}
