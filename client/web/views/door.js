// The way in: by a link and a name, by a login, or by a name alone where the cluster asks for no more. And the list of rooms.

import { keep, recall } from '../kept.js';
import { door, explain } from '../texts.js';
import { find, input, make, show, write } from './dom.js';

/** @import {Nodes} from '../net/nodes.js' */
/** @typedef {{code: string, secret: string | null, isScreen: boolean}} Link */

/** @param {string} text */
export const showProblem = (text) => write('door-problem', text);

/**
 * Shows the door until somebody has come in. Resolves with their name.
 * @param {Link} link
 * @param {Nodes} nodes
 * @param {import('../sound/player.js').Player} player
 * @returns {Promise<string>}
 */
export async function comeIn({ secret, isScreen }, nodes, player) {
  if (isScreen && (nodes.person || !nodes.needsLogin)) {
    // The login may be from another room. A member needs no invite, so if this fails the room still decides.
    if (nodes.person && secret) await nodes.post('/web/accept', { invite: secret }).catch((failure) => showProblem(explain(failure)));
    return nodes.person?.name ?? recall('name') ?? 'screen';
  }
  let asksPassword = !nodes.person && !secret && nodes.needsLogin;
  const draw = () => {
    const about = nodes.person ? door.again(nodes.person.name) : asksPassword && !secret ? door.needsLogin : door.about;
    open(secret ? door.invited : door.join, about, { asksName: !nodes.person, asksPassword });
    write('come-in', isScreen ? door.showScreen : door.listen);
    show({ 'as-remote': !isScreen, 'has-account': !nodes.person && !asksPassword });
  };
  find('has-account').onclick = () => {
    asksPassword = true;
    draw();
    find('name').focus();
  };
  draw();
  return submitted(async (name, submitter) => {
    // Before anything is awaited: a browser lets sound begin only inside the tap.
    if (!isScreen && submitter !== find('as-remote')) player.listen();
    try {
      if (!nodes.person && asksPassword) await nodes.logIn(name, input('password').value);
      if (secret) await (nodes.person ? nodes.post('/web/accept', { invite: secret }) : nodes.enter(name, secret));
    } catch (failure) {
      // Whoever has a login may be a member already, and then needs no invite.
      if (nodes.person && /** @type {import('../api.js').Failure} */ (failure).code === 'invite_void') return name;
      player.stopListening();
      throw failure;
    }
    return name;
  });
}

/** The rooms of whoever is here, after a login if that is needed. @param {Nodes} nodes */
export async function showHome(nodes) {
  if (!nodes.person && nodes.needsLogin) {
    open(door.home, door.homeLogin, { asksName: true, asksPassword: true });
    write('come-in', door.logIn);
    await submitted((name) => nodes.logIn(name, input('password').value));
  }
  open(door.home, '', null);
  show({ 'log-out': !!nodes.person });
  const tell = (/** @type {import('../api.js').Failure} */ failure) => showProblem(explain(failure));
  find('log-out').onclick = () => nodes.logOut().then(() => location.reload(), tell);
  /** @param {{rooms: {room: string, name: string}[]}} answer */
  const list = ({ rooms }) => {
    write('door-about', rooms.length > 0 ? door.rooms : door.noRooms);
    const links = rooms.map(({ room, name }) => make('a', { className: 'button', href: `/j/${room}`, dir: 'auto' }, name));
    find('rooms').replaceChildren(...links.map((link) => make('li', {}, link)));
  };
  await nodes.post('/web/rooms', {}).then(list, tell);
}

/** The visit is over, and not by one's own wish. @param {string} why */
export function showEnd(why) {
  open(door.home, why, null);
  find('door-title').focus();
}

/** @param {string} title @param {string} about @param {{asksName: boolean, asksPassword: boolean} | null} form */
function open(title, about, form) {
  write('door-title', title);
  write('door-about', about);
  const [asksName, asksPassword] = [form?.asksName ?? false, form?.asksPassword ?? false];
  show({ door: true, 'door-form': !!form, 'name-field': asksName, 'password-field': asksPassword });
  show({ 'as-remote': false, 'has-account': false, 'log-out': false });
  const name = input('name');
  name.value ||= recall('name') ?? '';
  name.placeholder = asksPassword ? '' : door.names.map((words) => words[Math.floor(Math.random() * words.length)]).join(' ');
  name.required = input('password').required = asksPassword;
}

/**
 * Resolves with what `attempt` gives, once the form was sent and that has succeeded.
 * @template T
 * @param {(name: string, submitter: HTMLElement | null) => Promise<T>} attempt
 * @returns {Promise<T>}
 */
function submitted(attempt) {
  return new Promise((resolve) => {
    find('door-form').onsubmit = (event) => {
      event.preventDefault();
      if (input('come-in').disabled) return;
      const name = input('name').value.trim() || input('name').placeholder;
      input('come-in').disabled = true;
      showProblem('');
      attempt(name, event.submitter)
        .then((result) => {
          if (!find('name-field').hidden) keep('name', name);
          input('password').value = '';
          resolve(result);
        })
        .catch((failure) => showProblem(failure instanceof Error ? failure.message : explain(failure)))
        .finally(() => (input('come-in').disabled = false));
    };
  });
}
