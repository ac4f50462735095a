// The services to which an account's plays are sent: ListenBrainz, other servers with its API, and Last.fm.

import { randomHex } from '../../net/random.js';
import { nodes, rpc } from '../../state/app.js';
import { button, h, lines, section } from '../../ui/dom.js';
import { dateTime } from '../../ui/format.js';
import { ask, field, setting } from '../../ui/forms.js';
import { attempt, confirm } from '../../ui/overlays.js';
import { later } from '../../ui/states.js';

/** @import {Scrobbler} from '../../wire.js' */
/** @typedef {() => Promise<void>} Reload */

export function scrobbling() {
  return section(
    'Scrobbling',
    null,
    h('p', 'quiet', 'A song is sent once you have heard half of it or four minutes, in Jam or in a Subsonic app.'),
    later(services),
  );
}

/** @param {Reload} reload */
async function services(reload) {
  const list = await rpc('Scrobbling/List');
  const mayConnectLastFm = list.has_lastfm_key && !list.scrobblers.some(({ service }) => service === 'lastfm');
  /**
   * @param {string} label
   * @param {string} verb
   * @param {string} id
   * @param {() => unknown} run
   */
  const action = (label, verb, id, run) =>
    setting(
      label,
      button(verb, () => attempt(run), { id }),
    );

  const rows = list.scrobblers.map((scrobbler) => serviceRow(scrobbler, reload));
  const isOperator = nodes.person?.kind === 'operator';
  const keyVerb = list.has_lastfm_key ? 'Change' : 'Set';
  return [
    list.is_history_off &&
      rows.length > 0 &&
      h('p', 'problem small', 'Your listening history is off, so nothing new is sent.'),
    h('ul', { id: 'scrobblers' }, rows),
    h(
      'div',
      'group',
      action('ListenBrainz, or a server with its API', 'Connect', 'connect-listenbrainz', () =>
        connectListenBrainz('', reload),
      ),
      mayConnectLastFm && action('Last.fm', 'Connect', 'connect-lastfm', () => connectLastFm(reload)),
      isOperator && action('This server’s key for Last.fm', keyVerb, 'lastfm-key', () => setLastFmKey(reload)),
    ),
  ];
}

/**
 * @param {Scrobbler} scrobbler
 * @param {Reload} reload
 */
function serviceRow(scrobbler, reload) {
  const { id, title, user, state, problem, waiting, sent, rejected, dropped } = scrobbler;
  const disconnect = async () => {
    const loss = waiting > 0 ? ` The plays that are waiting (${waiting}) are never sent.` : '';
    if (!(await confirm(`Disconnect ${title}?`, `Jam deletes its token.${loss}`, 'Disconnect'))) return;
    await rpc('Scrobbling/Remove', { id });
    await reload();
  };
  const reconnect = () =>
    scrobbler.service === 'lastfm' ? connectLastFm(reload) : connectListenBrainz(scrobbler.url, reload);

  return h(
    'li',
    '',
    h(
      'div',
      'row',
      lines(title, user, `${sent} sent`, waiting > 0 && `${waiting} waiting`),
      button('Disconnect', () => attempt(disconnect), { ariaLabel: `Disconnect ${title}` }),
    ),
    sent > 0 && h('p', 'quiet small', `Last sent ${dateTime(scrobbler.sent_unix)}`),
    rejected > 0 && h('p', 'quiet small', `${rejected} rejected. The last was ${scrobbler.rejection}`),
    dropped > 0 && h('p', 'quiet small', `${dropped} dropped, because too many were waiting.`),
    state === 'needs_token' &&
      h('p', 'problem small', `Stopped: ${problem}. Your plays are kept until you connect again.`),
    state === 'needs_token' &&
      h(
        'div',
        'actions',
        button('Connect again', () => attempt(reconnect), {
          className: 'primary',
          ariaLabel: `Connect again: ${title}`,
        }),
      ),
    state === 'delayed' && h('p', 'problem small', `Delayed, and Jam keeps trying: ${problem}.`),
  );
}

/**
 * @param {string} href
 * @param {string} label
 */
const externalLink = (href, label) =>
  h('div', 'actions', h('a', { href, className: 'button', target: '_blank', rel: 'noopener noreferrer' }, label));

/**
 * @param {string} address
 * @param {Reload} reload
 */
function connectListenBrainz(address, reload) {
  const fields = [
    externalLink('https://listenbrainz.org/settings/', 'Find your token at ListenBrainz'),
    field('User token', 'token', { type: 'password' }),
    field('Address, for another server such as Maloja', 'url', { type: 'url', required: false, value: address }),
  ];
  ask('Connect ListenBrainz', 'Connect', fields, async ({ token, url }) => {
    await rpc('Scrobbling/Add', { service: 'listenbrainz', token, url });
    reload();
  });
}

/** @param {Reload} reload */
async function connectLastFm(reload) {
  const { url, token } = await rpc('Scrobbling/Authorize');
  // Last.fm accepts the token only once, so submitting the form again must get the first response.
  const request = randomHex(16);
  const steps = [
    h('p', 'quiet', 'Allow access at Last.fm, and then come back here.'),
    externalLink(url, 'Open Last.fm'),
  ];

  ask('Connect Last.fm', 'I have allowed it', steps, async () => {
    const { added } = await rpc('Scrobbling/Add', { service: 'lastfm', token, request });
    if (!added) throw new Error('Last.fm has no permission yet; open it and allow access');
    reload();
  });
}

/** @param {Reload} reload */
function setLastFmKey(reload) {
  const fields = [
    h('p', 'quiet', 'With an API account of yours, everybody on this server can connect Last.fm.'),
    externalLink('https://www.last.fm/api/account/create', 'Create an API account'),
    field('API key', 'api_key'),
    field('Shared secret', 'secret', { type: 'password' }),
  ];
  ask('Key for Last.fm', 'Save', fields, async ({ api_key: key, secret }) => {
    await rpc('Scrobbling/SetKey', { api_key: key, secret });
    reload();
  });
}
