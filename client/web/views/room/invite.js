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
const LINK_HOURS_MAX = 2160;

/** The personal room becomes an ordinary one, so the music goes on, and guests never see later listening. */
async function startJam() {
  const room = connectedRoom();
  await room.send({ kind: 'rename', name: `${userName()}’s jam` });
  await rpc('Library/ChangeRoom', { room: room.code, guests_search: true });
  await makeFair(room);
  await room.send({ kind: 'configure', setting: 'personal', value: 'off' });
}

/** @param {string} role @param {number} uses @param {number} hours */
async function inviteBox(role, uses, hours, isShared = false) {
  const invite = await (isShared ? sharedInvite(uses, hours) : roomInvite(role, uses, hours));
  const about = `It lets ${counted(invite.uses, 'person', 'people')} in until ${dateTime(invite.expiresUnix)}.`;
  return linkBox(await publicLink(`/j/${visit.code}#${invite.secret}`), about);
}

/** Bans somebody, and shows the link that replaces theirs. Resolves with whether it was applied. @param {import('../../api.js').Person} person */
export async function banPerson({ id, name }) {
  const applied = await submit({ kind: 'member', ...(id ? { id } : { name }), change: 'ban' });
  if (!applied) return false;
  const closed = applied.closed_link;
  if (!closed) {
    toast(`${name} is banned. No link has changed.`);
    return true;
  }
  const hours = Math.min(Math.max(1, Math.ceil((closed.expires_unix - Date.now() / 1000) / 3600)), LINK_HOURS_MAX);
  // An older cluster ends only the person's own link, and does not tell its uses.
  const isShared = closed.role === 'guest' && closed.uses > 0;
  const about = isShared
    ? 'The link that they came by and all earlier guest links no longer work. This Guest link replaces them.'
    : `The link that they came by no longer works for anybody. This ${ROLES[closed.role]} link replaces it.`;
  dialog(`${name} is banned`, () => [
    h('p', '', about),
    later(() => inviteBox(closed.role, closed.uses || 100, hours, isShared)),
  ]);
  return true;
}

export async function openInvite() {
  if (!visit.isJam && visit.may('manage')) await startJam();
  const offered = Object.entries(ROLES).slice(
    0,
    Math.min(3, Object.keys(ROLES).indexOf(visit.room?.you?.role ?? '') + 1),
  );
  const role = select(Object.fromEntries(offered), 'guest', { id: 'invite-role' });
  const uses = select({ 1: '1', 10: '10', 100: '100', 1000: '1,000' }, '100', { id: 'invite-uses' });
  const hours = select({ 1: '1 hour', 24: '1 day', 168: '1 week', [LINK_HOURS_MAX]: '90 days' }, '24', {});
  const box = h('div', 'contents');
  const build = () => inviteBox(role.value, Number(uses.value), Number(hours.value));
  role.onchange = uses.onchange = hours.onchange = () => fill(box, later(build));
  fill(box, later(build));
  dialog('Invite people', ({ close }) => [
    box,
    h(
      'div',
      'inline',
      h('label', 'field', 'Role', role),
      h('label', 'field', 'People', uses),
      h('label', 'field', 'Valid for', hours),
    ),
    inviteToJam(visit.code, Object.fromEntries(offered), close),
    offered.length > 1 &&
      button('Set up a wall screen', () => [close(), openWall()], { id: 'open-wall', glyph: 'screen' }),
  ]);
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
  // If the check fails, the next one tells.
  if (!key || (await wallSecret(key).catch(() => 'unknown'))) return fill(wallNotice);
  const replace = async () => {
    await wallSecret(key, true);
    fill(wallNotice);
    toast('The wall shows a new link in a few seconds');
  };
  fill(
    wallNotice,
    h('p', { role: 'alert' }, 'The link on the wall has ended.'),
    button('Replace it', () => attempt(replace), { id: 'replace-wall-link' }),
    iconButton('close', 'I no longer use the wall', () => [keep(`wall.${visit.code}`, ''), fill(wallNotice)]),
  );
}

export function watchWall() {
  setInterval(() => document.hidden || checkWall(), CHECK_WALL_MS);
  events.addEventListener('room', () => visit.ready.then(checkWall));
  checkWall();
}

/** The user's open invites to a room, or those for accounts. @param {string | null} room */
export const inviteList = (room) =>
  later(async (again) => {
    const { invites } = await nodes.post('/web/account', { action: 'invites' });
    const rows = invites
      // The first operator's setup code no longer works once there is an operator.
      .filter((invite) => invite.room === room && invite.purpose !== 'claim')
      .map(({ id, purpose, uses_left: uses, expires_unix: expires }) => {
        const withdraw = () =>
          attempt(() => nodes.post('/web/account', { action: 'withdraw', invite: id }).then(again).then(checkWall));
        return h(
          'li',
          'row',
          lines(
            `${ROLES[purpose] ?? capital(purpose)} link`,
            `${counted(uses, 'use')} left`,
            `until ${dateTime(expires)}`,
          ),
          button('Withdraw', withdraw),
        );
      });
    return rows.length > 0 ? h('ul', { id: 'invites' }, rows) : h('p', 'quiet', 'You have no open links.');
  });
