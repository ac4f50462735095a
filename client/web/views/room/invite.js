// Inviting people, setting up a wall screen, and withdrawing links.

import { keep } from '../../kept.js';
import { events, hasAccount, nodes, rpc, userName } from '../../state/app.js';
import { connectedRoom, submit } from '../../state/commands.js';
import { publicLink, roomInvite, sharedInvite, wallKey, wallLink, wallSecret } from '../../state/links.js';
import { makeFair } from '../../state/rooms.js';
import { visit } from '../../state/visit.js';
import { button, fill, h, iconButton, lines } from '../../ui/dom.js';
import { capital, counted, dateTime, ROLES } from '../../ui/format.js';
import { select } from '../../ui/forms.js';
import { attempt, dialog, toast } from '../../ui/overlays.js';
import { linkBox } from '../../ui/share.js';
import { later } from '../../ui/states.js';
import { lazy } from '../lazy.js';
import { inviteToJam } from '../social/invite.js';
import { notices } from './status.js';

const CHECK_WALL_MS = 20_000;
/** A link can be valid for at most 90 days. */
const LINK_HOURS_MAX = 2160;
const DEFAULT_USES = 100;
const HOUR_SECS = 3600;

/**
 * Turns the personal room into an ordinary one. That way the music goes on, and guests never see what the user listens
 * to later.
 */
async function startJam() {
  const room = connectedRoom();
  await room.send({ kind: 'rename', name: `${userName()}’s jam` });
  await rpc('Library/ChangeRoom', { room: room.code, guests_search: true });
  await makeFair(room);
  await room.send({ kind: 'configure', setting: 'personal', value: 'off' });
}

/**
 * Creates an invite to the current room, and shows it as a QR code and as text.
 * @param {string} role
 * @param {number} uses
 * @param {number} hours
 */
async function inviteBox(role, uses, hours, isShared = false) {
  const invite = isShared ? await sharedInvite(uses, hours) : await roomInvite(role, uses, hours);
  const about = `It lets ${counted(invite.uses, 'person', 'people')} in until ${dateTime(invite.expiresUnix)}.`;
  const url = await publicLink(`/j/${visit.code}#${invite.secret}`);
  return linkBox(url, about);
}

/**
 * Bans somebody, and shows the link that replaces theirs. Resolves with whether it was applied.
 * @param {import('../../api.js').Person} person
 */
export async function banPerson({ id, name }) {
  const applied = await submit({ kind: 'member', ...(id ? { id } : { name }), change: 'ban' });
  if (!applied) return false;

  const closed = applied.closed_link;
  if (!closed) {
    toast(`${name} is banned. No link has changed.`);
    return true;
  }

  // The new link lasts as long as the old one would have.
  const hoursLeft = Math.ceil((closed.expires_unix - Date.now() / 1000) / HOUR_SECS);
  const hours = Math.min(Math.max(1, hoursLeft), LINK_HOURS_MAX);
  // An older cluster ends only the person's own link, and does not report its uses.
  const isShared = closed.role === 'guest' && closed.uses > 0;
  const about = isShared
    ? 'The link that they came by and all earlier guest links no longer work. This Guest link replaces them.'
    : `The link that they came by no longer works for anybody. This ${ROLES[closed.role]} link replaces it.`;
  dialog(`${name} is banned`, () => [
    h('p', '', about),
    later(() => inviteBox(closed.role, closed.uses || DEFAULT_USES, hours, isShared)),
  ]);
  return true;
}

/** The labels of the roles that the user can invite people as: up to their own role, but never as the owner. */
function invitableRoles() {
  const ownRank = Object.keys(ROLES).indexOf(visit.room?.you?.role ?? '');
  const upToOwn = Object.entries(ROLES).slice(0, ownRank + 1);
  return Object.fromEntries(upToOwn.filter(([role]) => role !== 'owner'));
}

export async function openInvite() {
  if (!visit.isJam && visit.may('manage')) await startJam();

  const roles = invitableRoles();
  const role = select(roles, 'guest', { id: 'invite-role' });
  const uses = select({ 1: '1', 10: '10', 100: '100', 1000: '1,000' }, `${DEFAULT_USES}`, { id: 'invite-uses' });
  const hours = select({ 1: '1 hour', 24: '1 day', 168: '1 week', [LINK_HOURS_MAX]: '90 days' }, '24', {});

  const box = h('div', 'contents');
  const build = () => inviteBox(role.value, Number(uses.value), Number(hours.value));
  const draw = () => fill(box, later(build));
  for (const control of [role, uses, hours]) control.onchange = draw;
  draw();

  dialog('Invite people', ({ close }) => {
    const setUpWall = () => {
      close();
      openWall();
    };
    return [
      box,
      h(
        'div',
        'inline',
        h('label', 'field', 'Role', role),
        h('label', 'field', 'People', uses),
        h('label', 'field', 'Valid for', hours),
      ),
      inviteToJam(visit.code, roles, close),
      'guest' in roles && button('Set up a wall screen', setUpWall, { id: 'open-wall', glyph: 'screen' }),
    ];
  });
}

function openWall() {
  dialog('Wall screen', ({ signal, close }) =>
    later(async () => {
      const [{ here, elsewhere }, tv, { codeForm }] = await Promise.all([
        wallLink(),
        publicLink('/tv'),
        lazy.approve(),
      ]);
      const address = h('b', { id: 'tv-address' }, tv);
      const longLink = await linkBox(elsewhere, 'Open this on the screen. Do not give it to guests.');
      checkWall();

      return [
        h('p', 'quiet', 'A wall shows the music and a guest link, and controls nothing.'),
        hasAccount() && h('p', 'quiet', 'Open this address on the TV, and enter the code that it shows.', address),
        hasAccount() && codeForm(signal, close, { wallOnly: true }),
        h('details', { id: 'wall-link', open: !hasAccount() }, h('summary', '', 'Use a link'), h('div', '', longLink)),
        h('a', { id: 'open-screen', className: 'button', href: here, target: '_blank' }, 'Open it on this device'),
      ];
    }),
  );
}

const wallNotice = notices.appendChild(h('div', { id: 'wall-notice', className: 'notice problem' }));

/** Offers to replace the link on a wall that this browser set up, once that link has ended. */
export async function checkWall() {
  const key = visit.may('invite') && wallKey();
  if (!key) return fill(wallNotice);
  // A failed check counts as a working link, and the next check tries again.
  const isWorking = await wallSecret(key).then(Boolean, () => true);
  if (isWorking) return fill(wallNotice);

  const replace = async () => {
    await wallSecret(key, true);
    fill(wallNotice);
    toast('The wall shows a new link in a few seconds');
  };
  const forgetWall = () => {
    keep(`wall.${visit.code}`, '');
    fill(wallNotice);
  };
  fill(
    wallNotice,
    h('p', { role: 'alert' }, 'The link on the wall has ended.'),
    button('Replace it', () => attempt(replace), { id: 'replace-wall-link' }),
    iconButton('close', 'I no longer use the wall', forgetWall),
  );
}

export function watchWall() {
  setInterval(() => {
    if (!document.hidden) checkWall();
  }, CHECK_WALL_MS);
  events.addEventListener('room', () => visit.ready.then(checkWall));
  checkWall();
}

/**
 * The user's open invites, with buttons that withdraw them.
 * @param {string | null} room Null lists the invites for new accounts.
 */
export const inviteList = (room) =>
  later(async (reload) => {
    const { invites } = await nodes.post('/web/account', { action: 'invites' });
    // The first operator's setup code no longer works once there is an operator.
    const open = invites.filter((invite) => invite.room === room && invite.purpose !== 'claim');
    const rows = open.map((invite) => inviteRow(invite, reload));
    return rows.length > 0 ? h('ul', { id: 'invites' }, rows) : h('p', 'quiet', 'You have no open links.');
  });

/**
 * @param {import('../../types.js').Invite} invite
 * @param {() => Promise<void>} reload
 */
function inviteRow({ id, purpose, uses_left: uses, expires_unix: expires }, reload) {
  const withdraw = async () => {
    await nodes.post('/web/account', { action: 'withdraw', invite: id });
    await reload();
    await checkWall();
  };
  const names = lines(
    `${ROLES[purpose] ?? capital(purpose)} link`,
    `${counted(uses, 'use')} left`,
    `until ${dateTime(expires)}`,
  );
  return h(
    'li',
    'row',
    names,
    button('Withdraw', () => attempt(withdraw)),
  );
}
