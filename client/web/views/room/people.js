// Who is here and how well in step, the room's members, and its bans.

import { changes, nodes, watch } from '../../state/app.js';
import { command } from '../../state/commands.js';
import { visit } from '../../state/visit.js';
import { avatar, button, h, iconButton, lines, live, section } from '../../ui/dom.js';
import { counted, ROLES } from '../../ui/format.js';
import { confirm, menu } from '../../ui/overlays.js';
import { later } from '../../ui/states.js';
import { banPerson, checkWall } from './invite.js';
import { headcount, roomTabs, stepLabel } from './status.js';

/** @import {Person} from '../../api.js' */

const OUTDATED = { state: 'out-of-step', text: 'Must upgrade', title: 'This player is too old for live sound' };

/** @param {import('../../types.js').Context} context */
export function peopleView({ signal }) {
  let reload = async () => {};
  const members = later(async (again) => {
    reload = again;
    const all = await nodes.post('/web/members', { room: visit.code });
    const bannedRow = (/** @type {Person} */ person) =>
      h(
        'li',
        'row',
        avatar(person.name),
        lines(person.name),
        button('Lift the ban', () => change(person, 'unban').then(again)),
      );
    return [
      section(
        'Members',
        null,
        h(
          'ul',
          { id: 'members' },
          all.members.map((member) => memberRow(member, again)),
        ),
      ),
      visit.may('manage') &&
        all.banned.length > 0 &&
        section('Banned', null, h('ul', { id: 'banned' }, all.banned.map(bannedRow))),
    ];
  });
  const [isNew, key] = [changes(), () => [visit.state?.members, visit.room?.you]];
  isNew(key());
  watch(signal, () => isNew(key()) && visit.room && reload());
  return h(
    'div',
    'view narrow',
    h('h1', 'unseen', 'People'),
    roomTabs('/people'),
    live(signal, () => [visit.room?.here, !visit.live], here),
    members,
  );
}

function here() {
  const { total = 0, listeners = [] } = visit.room?.here ?? {};
  const rows = listeners.map(({ user, device, state, bound_ns: boundNs, must_upgrade: isOutdated }) => {
    const label = isOutdated && visit.live ? OUTDATED : stepLabel(state, boundNs);
    const step = h('span', { className: 'state', title: label.title ?? '' }, label.text);
    step.dataset.state = label.state;
    return h('li', 'row', avatar(user), lines(user, device), step);
  });
  return section(
    `Here now · ${headcount()}`,
    null,
    h('ul', { id: 'listeners' }, rows),
    total > rows.length && h('p', 'quiet', `and ${counted(total - rows.length, 'other')}`),
  );
}

/** @typedef {Extract<import('../../wire.js').Command, {kind: 'member'}>['change']} MemberChange */

/** @param {Person} person @param {MemberChange} change */
const change = (person, change) =>
  change === 'ban'
    ? banPerson(person)
    : command({ kind: 'member', ...(person.id ? { id: person.id } : { name: person.name }), change });

/** @param {{person: Person, role: string}} member @param {() => unknown} reload */
function memberRow({ person, role }, reload) {
  const [{ name }, isYou, isOwner] = [person, visit.room?.isYou(person), visit.may('manage')];
  /** @param {MemberChange} what @param {[title: string, about: string, verb: string]} [question] */
  const apply = (what, question) => async () => {
    if ((question && !(await confirm(...question))) || !(await change(person, what))) return;
    reload();
    checkWall();
  };
  /** @type {import('../../ui/overlays.js').MenuItem[]} */
  const roles = /** @type {const} */ (['dj', 'guest', 'listener']).map(
    (other) => isOwner && other !== role && ['artist', `Make ${ROLES[other]}`, apply(other)],
  );
  const ban =
    'This also ends the link that they came by, and every guest link of the room. Members stay, and you get a new link.';
  const open = (/** @type {MouseEvent} */ event) =>
    menu(event, name, [
      ...roles,
      isOwner && [
        'people',
        'Hand the room over',
        apply('owner', [`Hand the room over to ${name}?`, 'You become a DJ.', 'Hand over']),
      ],
      [
        'leave',
        'Remove from the room',
        apply('kick', [`Remove ${name}?`, 'They can come back with a valid link.', 'Remove']),
      ],
      isOwner && ['warning', 'Ban', apply('ban', [`Ban ${name}?`, ban, 'Ban'])],
    ]);
  const mayChange = !isYou && (isOwner || (visit.may('kick') && ['guest', 'listener'].includes(role)));
  return h(
    'li',
    'row',
    avatar(name),
    lines(name, ROLES[role], isYou && 'you'),
    mayChange && iconButton('more', `Manage ${name}`, open),
  );
}
