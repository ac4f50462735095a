// npm's oidc-provider on loopback, with a login form that accepts any subject.

import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { require } from './browsers.js';
import { freePort } from './server.js';

const { default: OidcProvider } = await import(require.resolve('oidc-provider'));

export const CLIENT_SECRET = 'a secret+of/the:client';

export class Provider {
  /** User names, by subject. */
  names = {};
  /** Handlers that replace the provider's, by path. */
  faults = {};
  #server = createServer((request, response) => this.#serve(request, response));
  #provider;
  #callbacks;

  /** Its own address makes it another site for the browser. */
  async reserve() {
    this.issuer = `http://127.0.0.4:${await freePort()}`;
  }

  async start(callbacks) {
    this.#callbacks = callbacks;
    this.rotateKey();
    const { port, hostname } = new URL(this.issuer);
    await once(this.#server.listen(port, hostname), 'listening');
  }

  rotateKey() {
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    this.#provider = new OidcProvider(this.issuer, {
      clients: [{ client_id: 'jam', client_secret: CLIENT_SECRET, redirect_uris: this.#callbacks }],
      jwks: { keys: [{ ...privateKey.export({ format: 'jwk' }), kid: randomUUID() }] },
      cookies: { keys: [randomUUID()] },
      pkce: { required: () => true },
      claims: { profile: ['preferred_username'] },
      features: { devInteractions: { enabled: false } },
      ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
      findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, preferred_username: this.names[sub] }) }),
    });
  }

  /** Logs in without a browser, and returns the query of the callback. */
  async authorize(start, subject) {
    const cookies = new Map();
    let url = new URL(start);
    while (url.origin === this.issuer) {
      if (url.pathname.startsWith('/interaction/')) url.searchParams.set('subject', subject);
      const reply = await fetch(url, { redirect: 'manual', headers: { cookie: [...cookies.values()].join('; ') } });
      if (reply.status !== 303) throw new Error(await reply.text());
      for (const line of reply.headers.getSetCookie()) cookies.set(line.split('=')[0], line.split(';')[0]);
      url = new URL(reply.headers.get('location'), url);
    }
    return Object.fromEntries(url.searchParams);
  }

  async #serve(request, response) {
    const { pathname, searchParams } = new URL(request.url, this.issuer);
    if (this.faults[pathname]) return this.faults[pathname](response);
    if (!pathname.startsWith('/interaction/')) return this.#provider.callback()(request, response);
    const accountId = searchParams.get('subject');
    if (!accountId)
      return response.setHeader('content-type', 'text/html').end('<form><input id="subject" name="subject"></form>');
    const grant = new this.#provider.Grant({ accountId, clientId: 'jam' });
    grant.addOIDCScope('openid profile');
    const result = { login: { accountId }, consent: { grantId: await grant.save() } };
    return this.#provider.interactionFinished(request, response, result);
  }

  stop() {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}
