// Inviting people by the room's standing link, and setting up a wall screen.

import { events, hasAccount, rpc, userName } from '../../state/app.js';
import { connectedRoom } from '../../state/commands.js';
import { termsAfterBan } from '../../state/link-terms.js';
import { publicLink } from '../../state/links.js';
import { makeFair } from '../../state/new-room.js';
import {
  createLink,
  forgetWall,
  linksChanged,
  roomUrl,
  standingLink,
  wallInvite,
  wallKey,
  wallLink,
  withdrawLink,
} from '../../state/room-links.js';
import { visit } from '../../state/visit.js';
import { confirm, dialog } from '../../ui/dialogs.js';
import { button, fill, h, iconButton, link } from '../../ui/dom.js';
import { dateTime, ROLES } from '../../ui/format.js';
import { plural, t } from '../../ui/language.js';
import { attempt, toast } from '../../ui/overlays.js';
import { linkBox } from '../../ui/share.js';
import { later } from '../../ui/states.js';
import { lazy } from '../lazy.js';
import { inviteToJam } from '../social/invite.js';
import { doorNotice } from './door.js';
import { notices } from './status.js';

/** @import {Link} from '../../state/room-links.js' */

const CHECK_WALL_MS = 20_000;
/** By the role of the link that a ban has ended. @type {Record<string, string>} */
const REPLACEMENTS = {
  listener: t('The link that they came by no longer works for anybody. This Listener link replaces it.'),
  guest: t('The link that they came by no longer works for anybody. This Guest link replaces it.'),
  dj: t('The link that they came by no longer works for anybody. This DJ link replaces it.'),
  owner: t('The link that they came by no longer works for anybody. This Owner link replaces it.'),
};

/**
 * Turns the personal room into an ordinary one. That way the music goes on, and guests never see what the user listens
 * to later.
 */
async function startParty() {
  const room = connectedRoom();
  await room.send({ kind: 'rename', name: t('Party with {{name}}', { name: userName() }) });
  await rpc('Library/ChangeRoom', { room: room.code, guests_search: true });
  await makeFair(room);
  await room.send({ kind: 'configure', setting: 'personal', value: 'off' });
}

/** @param {Link} link */
export const describeLink = ({ uses_left: uses, expires_unix: expires }) =>
  plural(uses, 'It lets {{count}} person in until {{time}}.', 'It lets {{count}} people in until {{time}}.', {
    time: dateTime(expires),
  });

/**
 * A link to the current room, as a QR code and as text.
 * @param {Link} link
 */
export const inviteBox = async (link) => linkBox(await roomUrl(link.secret), describeLink(link));

/**
 * Offers to stop admitting people after a ban, and shows the link that replaces those which it has ended.
 * @param {string} title
 * @param {import('../../api.js').ClosedLink | null | undefined} closed
 */
export function showAfterBan(title, closed) {
  const offer = t('They can come back under another name if they see a link, or the code on a wall.');
  const replacement = closed && replacementLink(closed);
  dialog(title, ({ signal }) => [doorNotice(signal, { offer }), replacement]);
}

/** @param {import('../../api.js').ClosedLink} closed */
function replacementLink(closed) {
  // A guest link without uses is the person's own, which was used up.
  const isStanding = closed.role === 'guest' && closed.uses > 0;
  const about = isStanding
    ? t('The link that they came by and all earlier guest links no longer work. This Guest link replaces them.')
    : REPLACEMENTS[closed.role];

  const terms = termsAfterBan(closed, Date.now() / 1000);
  const build = async () => {
    const replacement = await (isStanding ? createLink(terms, '') : createLink(terms));
    checkWall();
    return inviteBox(replacement);
  };
  return h('div', 'contents', h('p', '', about), later(build));
}

export async function replaceStandingLink() {
  const about = t('The old link and its QR code stop working. People who have joined stay.');
  if (!(await confirm(t('Replace the guest link?'), about, t('Replace')))) return;

  const { id } = await standingLink();
  await withdrawLink(id);
  await standingLink().finally(linksChanged);
  toast(t('The guest link is new'));
}

/** The labels of the roles that the user can invite people as: up to their own role, but never as the owner. */
export function invitableRoles() {
  const ownRank = Object.keys(ROLES).indexOf(visit.room?.you?.role ?? '');
  const upToOwn = Object.entries(ROLES).slice(0, ownRank + 1);
  return Object.fromEntries(upToOwn.filter(([role]) => role !== 'owner'));
}

export const mayInviteGuests = () => visit.may('invite') && 'guest' in invitableRoles();

export async function openInvite() {
  if (!visit.isJam && visit.may('manage')) await startParty();
  visit.awaitsGuests = true;

  const panel = link(`/j/${visit.code}/people`, 'button', t('Wall screen and other links'));
  panel.id = 'open-party';
  dialog(t('Invite people'), ({ signal, close }) => [
    doorNotice(signal),
    mayInviteGuests() && later(async () => inviteBox(await standingLink())),
    inviteToJam(visit.code, invitableRoles(), close),
    visit.may('manage') && h('p', 'quiet small', t('At a party, a tap on a song adds it to the queue.')),
    !document.getElementById('guest-link') && panel,
  ]);
}

export function openWall() {
  dialog(t('Wall screen'), ({ signal, close }) =>
    later(async () => {
      const [{ here, elsewhere }, tv, { codeForm }] = await Promise.all([
        wallLink(),
        publicLink('/tv'),
        lazy.approve(),
      ]);
      const address = h('b', { id: 'tv-address' }, tv);
      const longLink = await linkBox(elsewhere, t('Open this on the screen. Do not give it to guests.'));
      checkWall();

      return [
        doorNotice(signal),
        h('p', 'quiet', t('A wall shows the music and a guest link, and controls nothing.')),
        hasAccount() && h('p', 'quiet', t('Open this address on the TV, and enter the code that it shows.'), address),
        hasAccount() && codeForm(signal, close, { wallOnly: true }),
        h(
          'details',
          { id: 'wall-link', open: !hasAccount() },
          h('summary', '', t('Use a link')),
          h('div', '', longLink),
        ),
        h('a', { id: 'open-screen', className: 'button', href: here, target: '_blank' }, t('Open it on this device')),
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
  const isWorking = await wallInvite(key).then(
    ({ secret }) => !!secret,
    () => true,
  );
  if (isWorking) return fill(wallNotice);

  const replace = async () => {
    await wallInvite(key, { create: true });
    linksChanged();
    fill(wallNotice);
    toast(t('The wall shows a new link in a few seconds'));
  };
  const dismiss = () => {
    forgetWall();
    fill(wallNotice);
  };
  fill(
    wallNotice,
    h('p', { role: 'alert' }, t('The link on the wall has ended.')),
    button(t('Replace it'), () => attempt(replace), { id: 'replace-wall-link' }),
    iconButton('close', t('I no longer use the wall'), dismiss),
  );
}

export function watchWall() {
  setInterval(() => {
    if (!document.hidden) checkWall();
  }, CHECK_WALL_MS);
  events.addEventListener('room', () => visit.ready.then(checkWall));
  checkWall();
}
