// The links beside a room's standing one, and the invitations of new accounts: listing, making and withdrawing them.

import { LINK_HOURS_MAX } from '../../state/link-terms.js';
import {
  createLink,
  forgetWall,
  listAccountInvites,
  listInvites,
  standingLink,
  withdrawLink,
} from '../../state/room-links.js';
import { visit } from '../../state/visit.js';
import { dialog } from '../../ui/dialogs.js';
import { button, h, iconButton, lines, section } from '../../ui/dom.js';
import { field } from '../../ui/form.js';
import { dateTime, ROLES } from '../../ui/format.js';
import { ask, select } from '../../ui/forms.js';
import { number, plural, t, tIn } from '../../ui/language.js';
import { attempt } from '../../ui/overlays.js';
import { later } from '../../ui/states.js';
import { checkWall, invitableRoles, inviteBox, mayInviteGuests } from './invite.js';

/** @import {Invite} from '../../types.js' */

const NAME_BYTES_MAX = 64;
const USES = Object.fromEntries([1, 10, 100, 1000].map((uses) => [uses, number(uses)]));
const HOURS = { 1: t('1 hour'), 24: t('1 day'), 168: t('1 week'), [LINK_HOURS_MAX]: t('90 days') };
/** The titles of links without a name, by their purpose. @type {Record<string, string>} */
const TITLES = {
  listener: t('Listener link'),
  guest: t('Guest link'),
  dj: t('DJ link'),
  owner: t('Owner link'),
  account: t('Account link'),
  operator: t('Operator link'),
  reset: t('Reset link'),
};

/** @param {number} unix */
const until = (unix) => t('until {{time}}', { time: dateTime(unix) });

/**
 * The section with the open invitations of new accounts. It is left out for somebody who has none, and may make none.
 * @param {() => unknown} inviteFriend
 */
export const accountInvites = (inviteFriend) =>
  later(async (reload) => {
    const { invites, mayInvite } = await listAccountInvites();
    if (!mayInvite && invites.length === 0) return null;

    const create = mayInvite && button(t('Invite a friend'), inviteFriend, { id: 'invite-account' });
    const rows = invites.map((invite) => inviteRow(invite, reload));
    return section(t('Invitations'), create, inviteList(rows, t('You have no open links.')));
  });

export function openOtherLinks() {
  dialog(t('Other links'), ({ close }) => {
    const create = () => {
      close();
      askForLink();
    };
    return [later(roomLinks), button(t('New link'), create, { id: 'new-link', className: 'primary', glyph: 'add' })];
  });
}

/**
 * @param {HTMLElement[]} rows
 * @param {string} textIfEmpty
 */
const inviteList = (rows, textIfEmpty) =>
  rows.length > 0 ? h('ul', { id: 'invites' }, rows) : h('p', 'quiet', textIfEmpty);

/** @param {() => Promise<void>} reload */
async function roomLinks(reload) {
  // An earlier standing link may still be open, so the id decides and not the kind.
  const standing = mayInviteGuests() ? await standingLink() : null;
  const invites = await listInvites(visit.code);
  const walls = invites.filter(({ kind }) => kind === 'wall');
  const others = invites.filter(({ id, kind }) => kind !== 'wall' && id !== standing?.id);

  const rows = others.map((invite) => inviteRow(invite, reload));
  if (walls.length > 0) rows.push(wallRow(walls, reload));
  return inviteList(rows, t('Make a link with another role, for fewer people, or for a shorter time.'));
}

/**
 * @param {Invite} invite
 * @param {() => Promise<void>} reload
 */
function inviteRow(invite, reload) {
  const { id, name, secret, purpose, uses_left: uses, expires_unix: expires } = invite;
  const title = name || (TITLES[purpose] ?? t('Link'));
  const withdraw = async () => {
    await withdrawLink(id);
    await reload();
    await checkWall();
  };
  const show = () => dialog(title, () => later(() => inviteBox(invite)));

  return h(
    'li',
    'row',
    lines(title, name && ROLES[purpose], plural(uses, '{{count}} use left', '{{count}} uses left'), until(expires)),
    secret && iconButton('share', t('Show {{title}}', { title }), show),
    button(t('Withdraw'), () => attempt(withdraw), { ariaLabel: t('Withdraw {{title}}', { title }) }),
  );
}

/**
 * One row for all invites that walls use.
 * @param {Invite[]} invites
 * @param {() => Promise<void>} reload
 */
function wallRow(invites, reload) {
  const expires = Math.max(...invites.map((invite) => invite.expires_unix));
  const withdraw = async () => {
    for (const { id } of invites) await withdrawLink(id);
    forgetWall();
    await reload();
  };

  return h(
    'li',
    'row',
    lines(t('Wall screen'), until(expires)),
    button(t('Withdraw'), () => attempt(withdraw), { ariaLabel: t('Withdraw Wall screen') }),
  );
}

function askForLink() {
  const fields = [
    field(t('Name'), 'name', { placeholder: t('Such as Neighbours'), pattern: '.*\\S.*', maxLength: NAME_BYTES_MAX }),
    h(
      'div',
      'inline',
      h('label', 'field', t('Role'), select(invitableRoles(), 'guest', { id: 'invite-role', name: 'role' })),
      h('label', 'field', tIn('number', 'People'), select(USES, '10', { id: 'invite-uses', name: 'uses' })),
      h('label', 'field', t('Valid for'), select(HOURS, '24', { name: 'hours' })),
    ),
  ];

  ask(t('New link'), t('Create the link'), fields, async (values) => {
    const name = values.name.trim();
    if (new TextEncoder().encode(name).length > NAME_BYTES_MAX) throw new Error(t('This name is too long.'));
    const made = await createLink({ name, role: values.role, uses: Number(values.uses), hours: Number(values.hours) });
    dialog(name, () => later(() => inviteBox(made)));
  });
}
