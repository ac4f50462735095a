// The services to which an account's plays are sent: ListenBrainz, other servers with its API, and Last.fm.

import { randomHex } from '../../net/random.js';
import { nodes, rpc } from '../../state/app.js';
import { confirm } from '../../ui/dialogs.js';
import { button, h, lines, section } from '../../ui/dom.js';
import { field } from '../../ui/form.js';
import { dateTime } from '../../ui/format.js';
import { ask, setting } from '../../ui/forms.js';
import { plural, t } from '../../ui/language.js';
import { attempt } from '../../ui/overlays.js';
import { later } from '../../ui/states.js';

/** @import {Scrobbler} from '../../wire.js' */
/** @typedef {() => Promise<void>} Reload */

export function scrobbling() {
  return section(
    t('Scrobbling'),
    null,
    h('p', 'quiet', t('A song is sent once you have heard half of it or four minutes, in Jam or in a Subsonic app.')),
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
  const keyVerb = list.has_lastfm_key ? t('Change') : t('Set');
  return [
    list.is_history_off &&
      rows.length > 0 &&
      h('p', 'problem small', t('Your listening history is off, so nothing new is sent.')),
    h('ul', { id: 'scrobblers' }, rows),
    h(
      'div',
      'group',
      action(t('ListenBrainz, or a server with its API'), t('Connect'), 'connect-listenbrainz', () =>
        connectListenBrainz('', reload),
      ),
      mayConnectLastFm && action('Last.fm', t('Connect'), 'connect-lastfm', () => connectLastFm(reload)),
      isOperator && action(t('This server’s key for Last.fm'), keyVerb, 'lastfm-key', () => setLastFmKey(reload)),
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
    const about =
      waiting > 0
        ? t('Jam deletes its token. The plays that are waiting ({{waiting}}) are never sent.', { waiting })
        : t('Jam deletes its token.');
    if (!(await confirm(t('Disconnect {{service}}?', { service: title }), about, t('Disconnect')))) return;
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
      lines(
        title,
        user,
        plural(sent, '{{count}} sent', '{{count}} sent'),
        waiting > 0 && plural(waiting, '{{count}} waiting', '{{count}} waiting'),
      ),
      button(t('Disconnect'), () => attempt(disconnect), {
        ariaLabel: t('Disconnect {{service}}', { service: title }),
      }),
    ),
    sent > 0 && h('p', 'quiet small', t('Last sent {{date}}', { date: dateTime(scrobbler.sent_unix) })),
    rejected > 0 &&
      h(
        'p',
        'quiet small',
        plural(
          rejected,
          '{{count}} rejected. The last was {{rejection}}',
          '{{count}} rejected. The last was {{rejection}}',
          { rejection: scrobbler.rejection },
        ),
      ),
    dropped > 0 &&
      h(
        'p',
        'quiet small',
        plural(
          dropped,
          '{{count}} dropped, because too many were waiting.',
          '{{count}} dropped, because too many were waiting.',
        ),
      ),
    state === 'needs_token' &&
      h('p', 'problem small', t('Stopped: {{problem}} Your plays are kept until you connect again.', { problem })),
    state === 'needs_token' &&
      h(
        'div',
        'actions',
        button(t('Connect again'), () => attempt(reconnect), {
          className: 'primary',
          ariaLabel: t('Connect again: {{service}}', { service: title }),
        }),
      ),
    state === 'delayed' && h('p', 'problem small', t('Delayed, and Jam keeps trying: {{problem}}', { problem })),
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
    externalLink('https://listenbrainz.org/settings/', t('Find your token at ListenBrainz')),
    field(t('User token'), 'token', { type: 'password' }),
    field(t('Address, for another server such as Maloja'), 'url', { type: 'url', required: false, value: address }),
  ];
  ask(t('Connect ListenBrainz'), t('Connect'), fields, async ({ token, url }) => {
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
    h('p', 'quiet', t('Allow access at Last.fm, and then come back here.')),
    externalLink(url, t('Open Last.fm')),
  ];

  ask(t('Connect Last.fm'), t('I have allowed it'), steps, async () => {
    const { added } = await rpc('Scrobbling/Add', { service: 'lastfm', token, request });
    if (!added) throw new Error(t('Last.fm has no permission yet; open it and allow access.'));
    reload();
  });
}

/** @param {Reload} reload */
function setLastFmKey(reload) {
  const fields = [
    h('p', 'quiet', t('With an API account of yours, everybody on this server can connect Last.fm.')),
    externalLink('https://www.last.fm/api/account/create', t('Create an API account')),
    field(t('API key'), 'api_key'),
    field(t('Shared secret'), 'secret', { type: 'password' }),
  ];
  ask(t('Key for Last.fm'), t('Save'), fields, async ({ api_key: key, secret }) => {
    await rpc('Scrobbling/SetKey', { api_key: key, secret });
    reload();
  });
}
