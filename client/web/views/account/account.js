// The user's name, password, devices, privacy and data.

import { keep, recall } from '../../kept.js';
import { BASE } from '../../net/base.js';
import { readExport } from '../../net/export.js';
import { randomHex } from '../../net/random.js';
import { reload } from '../../state/address.js';
import { hasAccount, isGuest, nodes, rpc, userName } from '../../state/app.js';
import { visit } from '../../state/visit.js';
import { button, h, heading, lines, link, section } from '../../ui/dom.js';
import { ask, field, setting, toggle } from '../../ui/forms.js';
import { attempt, confirm, toast } from '../../ui/overlays.js';
import { download, showLink } from '../../ui/share.js';
import { later } from '../../ui/states.js';
import { appPasswords } from '../app-passwords/app-passwords.js';
import { lazy } from '../lazy.js';
import { showShortcuts } from '../player/shortcuts.js';
import { inviteList } from '../room/invite.js';
import { scrobbling } from '../scrobbling/scrobbling.js';
import { chooseSpeakers, shareWithInvite } from '../speakers/speaker-shares.js';
import { loginMethods } from './methods.js';

const LINK_DAYS = 7;

/** Makes and shows a link that works once. @param {string} title @param {'account' | 'operator' | {reset: string}} purpose */
export async function accountLink(title, purpose) {
  const secret = randomHex(16);
  const speakers = purpose === 'account' ? await chooseSpeakers() : [];
  if (!speakers) return;
  const lifetime = LINK_DAYS * 86_400;
  const { invite } = await nodes.post('/web/account', { action: 'invite', purpose, secret, lifetime_secs: lifetime });
  await shareWithInvite(speakers, invite.id);
  const shown = showLink(
    title,
    `/${typeof purpose === 'string' ? 'register' : 'reset'}#${secret}`,
    `It works once, within ${LINK_DAYS} days.`,
  );
  shown.addEventListener('close', reload);
}

export function accountView() {
  /** @param {string} label @param {string} verb @param {string} id @param {() => unknown} run */
  const action = (label, verb, id, run) =>
    setting(
      label,
      button(verb, () => attempt(run), { id }),
    );
  return h(
    'div',
    'view narrow',
    heading(
      userName(),
      hasAccount() && link('/people/me', 'button', 'Profile'),
      !hasAccount() && link('/login', 'button', 'Log in'),
      nodes.person && button('Log out', () => attempt(logOut), { id: 'log-out', glyph: 'leave' }),
    ),
    nodes.person?.kind === 'operator' && h('div', 'phone', link('/server', 'button', 'Manage the server')),
    h(
      'div',
      'group',
      action('Name', 'Change', 'rename', rename),
      hasAccount() && later(loginMethods),
      h('div', 'desktop', action('Keyboard shortcuts', 'Show', 'shortcuts', showShortcuts)),
    ),
    section('Privacy', null, h('div', 'group', later(privacy))),
    hasAccount() && section('Logged-in devices', null, later(devices), connectDevice()),
    hasAccount() && appPasswords(),
    hasAccount() && scrobbling(),
    hasAccount() &&
      section(
        'Invitations',
        button('Invite a friend', () => attempt(() => accountLink('Link for a new account', 'account')), {
          id: 'invite-account',
        }),
        inviteList(null),
      ),
    section(
      'Your data',
      null,
      h(
        'div',
        'group',
        action('Download everything stored about you', 'Export', 'export', exportAll),
        nodes.person && action('Delete your account', 'Delete', 'delete-account', erase),
      ),
    ),
  );
}

/** A new document forgets everything that the old login has loaded. @param {() => Promise<unknown>} end */
async function endLogin(end) {
  visit.leave();
  await (recall('downloads') ? (await lazy.offline()).endWithDownloads(end) : end());
  keep('name', '');
  location.assign(`${BASE}/`);
}

async function logOut() {
  if (!isGuest() || (await confirm('Log out?', 'As a guest, you need a link to come back.', 'Log out')))
    await endLogin(() => nodes.logOut());
}

function erase() {
  const about = h(
    'p',
    'quiet',
    'Your playlists, likes and history are deleted, and your rooms pass to other members. This cannot be undone.',
  );
  ask('Delete your account?', 'Delete for good', [about, field('Type your name to confirm', 'name')], ({ name }) => {
    if (name.trim() !== userName()) throw new Error('that is not your name');
    return endLogin(() => nodes.post('/web/account', { action: 'delete', person: nodes.person?.id ?? '' }));
  });
}

function rename() {
  ask('Change your name', 'Save', [field('Name', 'name', { value: userName(), maxLength: 32 })], async ({ name }) => {
    if (nodes.person) await nodes.post('/web/account', { action: 'rename', name }).then(() => nodes.renew());
    keep('name', name);
    if (!nodes.person && visit.room) await visit.open(visit.code);
    reload();
  });
}

async function privacy() {
  const values = await rpc('Plays/Privacy');
  /** @param {import('../../calls.js').Request<'Plays/Privacy'>} change */
  const save = (change) => attempt(() => rpc('Plays/Privacy', change));
  /** @param {keyof typeof values} name @param {string} label */
  const flag = (name, label) => toggle(label, `privacy-${name}`, values[name], (isOn) => save({ [name]: isOn }));
  return [
    flag('history', 'Keep my listening history'),
    hasAccount() && flag('listening_now', 'Show others what I am listening to, and count my plays in Popular'),
  ];
}

function connectDevice() {
  const offer = () => attempt(async () => (await lazy.approve()).offerLogin(reload));
  return h(
    'div',
    'actions',
    button('Log in another device', offer, { id: 'offer-login' }),
    link('/link', 'button', 'Enter a code'),
  );
}

/** @param {() => Promise<void>} again */
async function devices(again) {
  const me = await nodes.post('/web/account', { action: 'show' });
  return h(
    'ul',
    { id: 'devices' },
    me.devices.map(({ id, name, seen_unix: seen, is_this: isThis }) =>
      h(
        'li',
        'row',
        lines(
          name,
          isThis
            ? 'This device'
            : `Last used ${new Date(seen * 1000).toLocaleDateString(undefined, { timeZone: 'UTC' })}`,
        ),
        !isThis &&
          button('Log out', () =>
            attempt(() => nodes.post('/web/account', { action: 'log_out', device: id }).then(again)),
          ),
      ),
    ),
  );
}

async function exportAll() {
  toast('Collecting your data…');
  download('jam-export.json', await readExport((cursor) => rpc('DataExport/Read', { cursor })));
}
