// The links beside a room's standing one, and the invitations of new accounts: listing, making and withdrawing them.

import { LINK_HOURS_MAX } from '../../state/link-terms.js';
import { createLink, forgetWall, listInvites, standingLink, withdrawLink } from '../../state/room-links.js';
import { visit } from '../../state/visit.js';
import { button, h, iconButton, lines } from '../../ui/dom.js';
import { capital, counted, dateTime, ROLES } from '../../ui/format.js';
import { ask, field, select } from '../../ui/forms.js';
import { attempt, dialog } from '../../ui/overlays.js';
import { later } from '../../ui/states.js';
import { checkWall, invitableRoles, inviteBox, mayInviteGuests } from './invite.js';

/** @import {Invite} from '../../types.js' */

const NAME_BYTES_MAX = 64;
const USES = { 1: '1', 10: '10', 100: '100', 1000: '1,000' };
const HOURS = { 1: '1 hour', 24: '1 day', 168: '1 week', [LINK_HOURS_MAX]: '90 days' };

/** The open invitations of new accounts. */
export const accountInvites = () =>
  later(async (reload) => {
    const invites = await listInvites(null);
    const rows = invites.map((invite) => inviteRow(invite, reload));
    return inviteList(rows, 'You have no open links.');
  });

export function openOtherLinks() {
  dialog('Other links', ({ close }) => {
    const create = () => {
      close();
      askForLink();
    };
    return [later(roomLinks), button('New link', create, { id: 'new-link', className: 'primary', glyph: 'add' })];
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
  // Below feature level 20, only its id tells the standing link from the others.
  const standing = mayInviteGuests() ? await standingLink() : null;
  const invites = await listInvites(visit.code);
  const walls = invites.filter(({ kind }) => kind === 'wall');
  const others = invites.filter(({ id, kind }) => kind !== 'wall' && id !== standing?.id);

  const rows = others.map((invite) => inviteRow(invite, reload));
  if (walls.length > 0) rows.push(wallRow(walls, reload));
  return inviteList(rows, 'Make a link with another role, for fewer people, or for a shorter time.');
}

/**
 * @param {Invite} invite
 * @param {() => Promise<void>} reload
 */
function inviteRow(invite, reload) {
  const { id, name, secret, purpose, uses_left: uses, expires_unix: expires } = invite;
  const role = ROLES[purpose] ?? capital(purpose);
  const title = name || `${role} link`;
  const withdraw = async () => {
    await withdrawLink(id);
    await reload();
    await checkWall();
  };
  const show = () => dialog(title, () => later(() => inviteBox(invite)));

  return h(
    'li',
    'row',
    lines(title, name && role, `${counted(uses, 'use')} left`, `until ${dateTime(expires)}`),
    secret && iconButton('share', `Show ${title}`, show),
    button('Withdraw', () => attempt(withdraw), { ariaLabel: `Withdraw ${title}` }),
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
    lines('Wall screen', `until ${dateTime(expires)}`),
    button('Withdraw', () => attempt(withdraw), { ariaLabel: 'Withdraw Wall screen' }),
  );
}

function askForLink() {
  const fields = [
    field('Name', 'name', { placeholder: 'Such as Neighbours', pattern: '.*\\S.*', maxLength: NAME_BYTES_MAX }),
    h(
      'div',
      'inline',
      h('label', 'field', 'Role', select(invitableRoles(), 'guest', { id: 'invite-role', name: 'role' })),
      h('label', 'field', 'People', select(USES, '10', { id: 'invite-uses', name: 'uses' })),
      h('label', 'field', 'Valid for', select(HOURS, '24', { name: 'hours' })),
    ),
  ];

  ask('New link', 'Create the link', fields, async (values) => {
    const name = values.name.trim();
    if (new TextEncoder().encode(name).length > NAME_BYTES_MAX) throw new Error('this name is too long');
    const made = await createLink({ name, role: values.role, uses: Number(values.uses), hours: Number(values.hours) });
    dialog(name, () => [later(() => inviteBox(made)), later(() => warnUnlessKept(made.id))]);
  });
}

/**
 * Below feature level 20, the cluster keeps neither a link's name nor its secret.
 * @param {string} id
 */
async function warnUnlessKept(id) {
  const invites = await listInvites(visit.code);
  const isLost = invites.some((invite) => invite.id === id && !invite.secret);
  return isLost && h('p', 'problem', 'Copy it now. Until the server is upgraded, it cannot show a link again.');
}
