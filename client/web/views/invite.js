// A link to the room with its QR code: in a dialog, and on the wall screen.

import { randomHex } from '../net/random.js';
import { explain, invite as texts, people } from '../texts.js';
import { dialog, find, input, make, show, toast, write } from './dom.js';

/** @import {Room} from '../net/room.js' */
/** @import {Nodes} from '../net/nodes.js' */

/** `jam invite` makes links that last longer. */
const HOURS = 24;
const ROLES = ['listener', 'guest', 'dj'];
/** Light modules around the code, as its standard asks. */
const QUIET_ZONE = 4;

/** Returns what draws it. @param {Room} room @param {Nodes} nodes */
export function inviteView(room, nodes) {
  /** By role and size: a person may have only so many invites open. @type {Map<string, {link: string, secret: string}>} */
  const made = new Map();
  const [role, uses, link] = [input('invite-role'), input('invite-uses'), input('invite-link')];
  const say = (/** @type {string} */ text) => write('invite-state', text);
  const chosen = () => `${role.value} ${uses.value}`;
  const invite = async () => {
    const wanted = chosen();
    link.value = '';
    show({ 'invite-qr': false });
    const invite = made.get(wanted) ?? (await makeInvite(room, nodes, role.value, Number(uses.value)));
    made.set(wanted, invite);
    await drawQr('invite-qr', nodes, invite.link);
    if (wanted !== chosen()) return;
    link.value = invite.link;
    find('open-screen').setAttribute('href', `/j/${room.code}/screen#${invite.secret}`);
    show({ 'invite-qr': true });
    say(texts.lasts(Number(uses.value), HOURS));
  };
  role.onchange = uses.onchange = () => invite().catch((failure) => say(explain(failure)));
  find('open-invite').onclick = () => {
    const offered = ROLES.slice(0, ROLES.indexOf(room.you?.role ?? '') + 1 || ROLES.length);
    role.replaceChildren(...offered.map((value) => make('option', { value, selected: value === 'guest' }, people.roles[value])));
    dialog('invite-dialog').showModal();
    role.dispatchEvent(new Event('change'));
  };
  write('share', 'share' in navigator ? texts.share : texts.copy);
  find('share').onclick = () => share(link, say);
  return () => show({ 'open-invite': room.may('invite') });
}

/** Without an invite in its address, the wall shows the room's own link. @param {Room} room @param {Nodes} nodes @param {string | null} secret */
export function showWallInvite(room, nodes, secret) {
  const link = `${location.origin}/j/${room.code}${secret ? `#${secret}` : ''}`;
  drawQr('wall-qr', nodes, link).catch((failure) => toast(explain(failure)));
}

/** @param {Room} room @param {Nodes} nodes @param {string} role @param {number} uses */
async function makeInvite(room, nodes, role, uses) {
  const secret = randomHex(16);
  const made = await nodes.post('/web/invites', { room: room.code, role, secret, uses, lifetime_secs: HOURS * 3600 });
  return { secret, link: `${made.public_url ?? location.origin}/j/${room.code}#${secret}` };
}

/** Browsers share and copy on secure origins only. @param {HTMLInputElement} link @param {(text: string) => void} say */
async function share(link, say) {
  try {
    if (typeof navigator.share === 'function') return await navigator.share({ url: link.value });
    await navigator.clipboard.writeText(link.value);
    say(texts.copied);
  } catch {
    link.select();
    say(texts.copyYourself);
  }
}

/** @param {string} id Of a canvas. @param {Nodes} nodes @param {string} text */
async function drawQr(id, nodes, text) {
  /** @type {{rows: string[]}} */
  const { rows } = await nodes.post('/web/qr', { text });
  const canvas = /** @type {HTMLCanvasElement} */ (find(id));
  canvas.width = canvas.height = rows.length + 2 * QUIET_ZONE;
  const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'));
  pen.fillStyle = '#fff';
  pen.fillRect(0, 0, canvas.width, canvas.height);
  pen.fillStyle = '#000';
  rows.forEach((row, y) => [...row].forEach((module, x) => module === '1' && pen.fillRect(QUIET_ZONE + x, QUIET_ZONE + y, 1, 1)));
}
