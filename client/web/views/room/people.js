// The people who are here and how well their devices are in sync, the room's members, and its bans.

import { changes, nodes, watch } from '../../state/app.js';
import { command } from '../../state/commands.js';
import { visit } from '../../state/visit.js';
import { avatar, button, h, iconButton, lines, live, section } from '../../ui/dom.js';
import { counted, ROLES } from '../../ui/format.js';
import { confirm, menu } from '../../ui/overlays.js';
import { later } from '../../ui/states.js';
import { banPerson, checkWall } from './invite.js';
import { headcount, roomTabs, syncLabel } from './status.js';

/** @import {Person} from '../../api.js' */
/** @typedef {Extract<import('../../wire.js').Command, {kind: 'member'}>['change']} MemberChange */
/** @import {MenuItem} from '../../ui/overlays.js' */

const OUTDATED = { state: 'out-of-step', text: 'Must upgrade', title: 'This player is too old for live sound' };

/** @param {import('../../types.js').Context} context */
export function peopleView({ signal }) {
  let reload = async () => {};
  const members = later((reloadMembers) => {
    reload = reloadMembers;
    return memberSections(reloadMembers);
  });

  const isNew = changes();
  const key = () => [visit.state?.members, visit.room?.you];
  // The first call only records the key, since the members are loading already.
  isNew(key());
  watch(signal, () => {
    if (isNew(key()) && visit.room) reload();
  });

  return h(
    'div',
    'view narrow',
    h('h1', 'unseen', 'People'),
    roomTabs('/people'),
    live(signal, () => [visit.room?.here, !visit.live], listenerSection),
    members,
  );
}

/** @param {() => Promise<void>} reload */
async function memberSections(reload) {
  const { members, banned } = await nodes.post('/web/members', { room: visit.code });
  const memberRows = members.map((member) => memberRow(member, reload));
  const bannedRow = (/** @type {Person} */ person) => {
    const unban = () => changeMember(person, 'unban').then(reload);
    return h('li', 'row', avatar(person.name), lines(person.name), button('Lift the ban', unban));
  };

  return [
    section('Members', null, h('ul', { id: 'members' }, memberRows)),
    visit.may('manage') &&
      banned.length > 0 &&
      section('Banned', null, h('ul', { id: 'banned' }, banned.map(bannedRow))),
  ];
}

function listenerSection() {
  const { total = 0, listeners = [] } = visit.room?.here ?? {};
  const rows = listeners.map(({ user, device, state, bound_ns: boundNs, must_upgrade: isOutdated }) => {
    const label = isOutdated && visit.live ? OUTDATED : syncLabel(state, boundNs);
    const badge = h('span', { className: 'state', title: label.title ?? '' }, label.text);
    badge.dataset.state = label.state;
    return h('li', 'row', avatar(user), lines(user, device), badge);
  });
  return section(
    `Here now · ${headcount()}`,
    null,
    h('ul', { id: 'listeners' }, rows),
    total > rows.length && h('p', 'quiet', `and ${counted(total - rows.length, 'other')}`),
  );
}

/**
 * Resolves with whether the change was applied.
 * @param {Person} person
 * @param {MemberChange} change
 */
function changeMember(person, change) {
  if (change === 'ban') return banPerson(person);
  return command({ kind: 'member', ...(person.id ? { id: person.id } : { name: person.name }), change });
}

/**
 * @param {{person: Person, role: string}} member
 * @param {() => unknown} reload
 */
function memberRow(member, reload) {
  const { person, role } = member;
  const isYou = visit.room?.isYou(person);
  const mayChange = !isYou && (visit.may('manage') || (visit.may('kick') && ['guest', 'listener'].includes(role)));
  const items = memberItems(member, reload);
  return h(
    'li',
    'row',
    avatar(person.name),
    lines(person.name, ROLES[role], isYou && 'you'),
    mayChange && iconButton('more', `Manage ${person.name}`, (event) => menu(event, person.name, items)),
  );
}

/**
 * @param {{person: Person, role: string}} member
 * @param {() => unknown} reload
 * @returns {MenuItem[]}
 */
function memberItems({ person, role }, reload) {
  const { name } = person;
  const isOwner = visit.may('manage');

  const apply = async (/** @type {MemberChange} */ change) => {
    if (!(await changeMember(person, change))) return;
    reload();
    checkWall();
  };
  const handOver = async () => {
    if (await confirm(`Hand the room over to ${name}?`, 'You become a DJ.', 'Hand over')) await apply('owner');
  };
  const kick = async () => {
    if (await confirm(`Remove ${name}?`, 'They can come back with a valid link.', 'Remove')) await apply('kick');
  };
  const ban = async () => {
    const about =
      'This also ends the link that they came by, and every guest link of the room. ' +
      'Members stay, and you get a new link.';
    if (await confirm(`Ban ${name}?`, about, 'Ban')) await apply('ban');
  };

  /** @type {MenuItem[]} */
  const roles = /** @type {const} */ (['dj', 'guest', 'listener']).map(
    (other) => isOwner && other !== role && { glyph: 'artist', label: `Make ${ROLES[other]}`, run: () => apply(other) },
  );
  return [
    ...roles,
    isOwner && { glyph: 'people', label: 'Hand the room over', run: handOver },
    { glyph: 'leave', label: 'Remove from the room', run: kick },
    isOwner && { glyph: 'warning', label: 'Ban', run: ban },
  ];
}
