// Who is here and how well in step; and for owners and DJs the room's settings and members.

import { people as texts } from '../texts.js';
import { changes, command, dialog, find, lines, make, show, stepLabel, tint, write } from './dom.js';

/** @import {Room} from '../net/room.js' */

/** Returns what draws it. @param {Room} room */
export function peopleView(room) {
  const changed = { here: changes(), rules: changes() };
  find('open-rules').onclick = () => dialog('rules-dialog').showModal();
  return () => {
    show({ 'open-rules': room.may('kick') });
    if (changed.here(room.here)) drawHere(room.here);
    if (changed.rules([room.state?.settings, room.state?.members, room.you])) drawRules(room);
  };
}

/** @param {import('../api.js').Here} here */
function drawHere({ total, listeners }) {
  const rows = listeners.map(({ user, device, state, bound_ns: boundNs }) => {
    const avatar = tint(make('span', { className: 'avatar' }, [...user][0]?.toUpperCase() ?? ''), user);
    avatar.setAttribute('aria-hidden', 'true');
    const label = stepLabel(state, boundNs);
    const step = make('span', { className: 'state' }, label.text);
    step.dataset.state = label.state;
    return make('li', {}, avatar, lines(user, device), step);
  });
  if (total > rows.length) rows.push(make('li', { className: 'quiet' }, texts.more(total - rows.length)));
  write('here-title', texts.here(total));
  find('listeners').replaceChildren(...rows);
}

/** @param {Room} room */
function drawRules(room) {
  const { settings = {}, members = [] } = room.state ?? {};
  // What is refused leaves its control in the wrong place, so all is drawn again.
  const send = async (/** @type {import('../api.js').Command} */ change) => {
    write('rules-problem', '');
    if (!(await command(room, change, (text) => write('rules-problem', text)))) drawRules(room);
  };
  const focused = find('rules-dialog').querySelector(':focus')?.id;
  const switches = Object.entries(room.may('manage') ? texts.settings : {}).map(([setting, text]) => {
    const box = make('input', { type: 'checkbox', id: `setting-${setting}`, checked: settings[setting] === 'on' });
    box.onchange = () => send({ kind: 'configure', setting, value: box.checked ? 'on' : 'off' });
    return make('label', { className: 'row' }, make('span', { className: 'grow' }, text), box);
  });
  find('settings').replaceChildren(...switches);
  find('members').replaceChildren(...members.map((member) => memberRow(room, member, send)));
  if (focused) document.getElementById(focused)?.focus();
}

/**
 * @param {Room} room
 * @param {import('../api.js').RoomState['members'][0]} member
 * @param {(change: import('../api.js').Command) => void} send
 */
function memberRow(room, { person, role }, send) {
  const isBelowDj = role === 'guest' || role === 'listener';
  const all = [...Object.keys(texts.roles), ...Object.keys(texts.changes)];
  const offered = room.isYou(person) ? [] : room.may('manage') ? all : isBelowDj ? [role, 'kick'] : [];
  if (offered.length === 0) return make('li', {}, lines(person.name), make('span', { className: 'quiet' }, texts.roles[role]));
  const options = offered.map((value) => make('option', { value, selected: value === role }, texts.roles[value] ?? texts.changes[value]));
  const select = make('select', { id: `member-${person.id ?? person.name}` }, ...options);
  select.setAttribute('aria-label', texts.roleOf(person.name));
  select.onchange = () => {
    const change = select.value;
    const isGrave = change === 'owner' || change in texts.changes;
    if (isGrave && !confirm(texts.confirm(change, person.name))) select.value = role;
    else send({ kind: 'member', ...(person.id ? { id: person.id } : { name: person.name }), change });
  };
  return make('li', {}, lines(person.name), select);
}
