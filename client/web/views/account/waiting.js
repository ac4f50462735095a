// A browser or a TV that waits for a logged-in device to let it in.

import { keep, recall } from '../../kept.js';
import { randomHex } from '../../net/random.js';
import { go } from '../../state/address.js';
import { nodes } from '../../state/app.js';
import { HOME, poll, proceed } from '../../state/logins.js';
import { listRooms } from '../../state/rooms.js';
import { explain } from '../../texts.js';
import { button, fill, h, link, write } from '../../ui/dom.js';
import { gate, loading } from '../../ui/states.js';

/** @import {Context} from '../../types.js' */

/** A paired screen returns to its wall, unless the address ends in `?new`. @param {Context} context */
export async function tvView({ signal, query }) {
  const wall = !query.has('new') && (await pairedWall());
  if (wall && !signal.aborted) go(wall, { replace: true });
  if (wall || signal.aborted) return loading();
  const about = 'In your jam, choose Invite, then “Set up a wall screen”, and enter this code.';
  const view = gate('Show a jam on this screen', about, codeBox(signal, { is_wall: true }));
  view.classList.add('tv');
  return view;
}

/** The path of the wall that this screen showed last, if it is still a member of that room. */
async function pairedWall() {
  const path = recall('tv');
  if (!path || !nodes.person) return null;
  const rooms = await listRooms().catch((failure) => {
    if (failure.outcome === 'refused') return [];
    throw failure;
  });
  return rooms.some(({ room }) => path.startsWith(`/j/${room}/`)) ? path : null;
}

/** @param {Context} context */
export const codeView = ({ signal }) =>
  gate(
    'Log in with a code',
    'On a device where you are logged in, open your account, choose “Enter a code”, and type this one.',
    codeBox(signal, {}),
    link('/login', 'button plain', 'Back'),
  );

/** It takes a tap, so that a link alone neither changes who is logged in nor uses the code up. @param {AbortSignal} signal @param {string} offer */
export function scannedView(signal, offer) {
  const start = () => {
    history.replaceState(history.state, '', location.pathname);
    const about = 'Check that it shows the same code.';
    /** @param {HTMLElement} problem */
    const fail = (problem) => {
      const onward = link('/login/code', 'button primary', 'Log in with a code');
      waiting.replaceWith(gate('That did not work', '', problem, onward, cancel));
      onward.focus();
    };
    const waiting = gate('Confirm on your other device', about, codeBox(signal, { offer }, fail), cancel);
    view.replaceWith(waiting);
  };
  const cancel = link('/', 'button plain', 'Cancel');
  const replaced = nodes.person ? ` It replaces your login as ${nodes.person.name}.` : '';
  const view = gate(
    'Log in on this device?',
    `Continue only if you scanned the QR code on a device of your own.${replaced}`,
    button('Continue', start, { id: 'come-in', className: 'primary' }),
    cancel,
  );
  return view;
}

/** @param {AbortSignal} signal @param {{offer?: string, is_wall?: boolean}} request @param {(problem: HTMLElement) => void} [fail] Replaces the offer of a new code. */
function codeBox(signal, request, fail) {
  const box = h('div', 'contents');
  const code = h('p', { id: 'own-code', className: 'device-code', role: 'status' });
  const status = h('p', { id: 'code-status', className: 'quiet', role: 'status' });
  const wait = async () => {
    const attempt = randomHex(32);
    const ask = async () => {
      const reply = await nodes.post('/web/session/wait', { attempt, ...request }, HOME);
      if (reply.login || reply.wall) return reply;
      write(code, reply.code ?? '');
      write(status, reply.approver ? `Waiting for ${reply.approver} to confirm…` : 'Waiting…');
      return null;
    };
    const reply = await poll(signal, ask, (failure) => write(status, explain(failure)));
    if (reply?.wall) return showWall(reply.wall);
    if (!reply?.login) return;
    nodes.adopt(reply.login);
    proceed();
  };
  const start = () => {
    write(code, '');
    fill(box, code, status);
    wait().catch(({ message }) => {
      const problem = h('p', { className: 'problem', role: 'alert' }, explain({ message }));
      if (fail) return fail(problem);
      const again = button('Get a new code', start, { id: 'new-code', className: 'primary' });
      fill(box, problem, again);
      again.focus();
    });
  };
  start();
  return box;
}

/** Enters as a guest also where the server needs no login, since the room may be private. @param {string} path */
async function showWall(path) {
  if (!nodes.person) await nodes.enter('Wall screen', path.split(/[#&]/)[1]);
  keep('tv', path);
  go(path, { replace: true });
}
