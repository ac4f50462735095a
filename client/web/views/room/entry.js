// The way into a room, and the page that explains why a visit has ended.

import { keep, recall } from '../../kept.js';
import { BASE } from '../../net/base.js';
import { dialEarly } from '../../net/early-sockets.js';
import { randomHex } from '../../net/random.js';
import { currentPath, go, linkSecret, reload, roomCode } from '../../state/address.js';
import { hasAccount, isAdmitted, nodes, player, rpc } from '../../state/app.js';
import { isOwnPersonal, listRooms } from '../../state/rooms.js';
import { sound } from '../../state/sound.js';
import { visit } from '../../state/visit.js';
import { explain, guestNames } from '../../texts.js';
import { button, h, lines, link } from '../../ui/dom.js';
import { counted } from '../../ui/format.js';
import { field, form } from '../../ui/forms.js';
import { icon } from '../../ui/icons.js';
import { gate, loading } from '../../ui/states.js';
import { lazy } from '../lazy.js';

/** @import {Failure} from '../../api.js' */

/** A retry of the host's link must be the same attempt, since the link works once. */
const hostLogin = { secret: '', attempt: randomHex(32) };

/** @param {string} secret */
const preview = async (secret) => (await nodes.post('/web/preview', { invite: secret })).invite;

/** The answer for the link that the page was opened with. @type {{secret: string, invite: ReturnType<typeof preview>} | null} */
let prefetched = null;

export function prefetchEntry() {
  const secret = linkSecret();
  if (secret) prefetched = { secret, invite: preview(secret) };
  // The view reports it.
  prefetched?.invite.catch(() => {});
  dialEarly(nodes.origin);
}

/**
 * The prefetched answer serves once, since a link can end.
 * @param {string} secret
 */
function inviteOf(secret) {
  const known = prefetched;
  prefetched = null;
  return known?.secret === secret ? known.invite : preview(secret);
}

/** @param {import('../../types.js').Context} context */
export async function entryView(context) {
  const [code, secret] = [roomCode(context.id), linkSecret()];
  hostLogin.secret ||= linkSecret('login=');
  if (hostLogin.secret) return landHost(code);
  const invite = secret ? await inviteOf(secret) : null;
  const known = !invite && isAdmitted() ? (await listRooms()).find(({ room }) => room === code) : null;
  if (known && isOwnPersonal(known)) {
    await visit.open(code);
    if (visit.room) go(currentPath(), { replace: true });
    return loading();
  }
  const logIn = button('I have an account', async () => view.replaceWith(await (await lazy.login()).loginView()), {
    id: 'has-account',
    className: 'plain',
  });
  /** @type {HTMLElement} */
  let view;
  if (location.hash && !invite && !known) {
    const [title, why] = secret
      ? ['This link has ended', 'It has expired, is used up, or was withdrawn.']
      : ['This link is incomplete', 'A part of it is missing.'];
    view = gate(
      title,
      `${why} Ask the host for a new one.`,
      recapLink(code),
      !hasAccount() && logIn,
      link('/', 'button', 'Home'),
    );
  } else if (!invite && !isAdmitted()) {
    view = gate('This room needs an invite', 'Ask somebody in the room for a link, or log in.', logIn);
  } else {
    const host = invite?.host ?? known?.owner?.name;
    const others = (invite?.members ?? 0) - 1;
    const about = [
      invite && 'You are invited.',
      host && `${host} is hosting.`,
      others > 0 && `${counted(others, 'other has', 'others have')} joined.`,
      nodes.person && `You are joining as ${nodes.person.name}.`,
    ];
    view = gate(
      invite?.name ?? known?.name ?? 'Join the jam',
      about.filter(Boolean).join(' '),
      nowPlaying(invite?.song ?? (known?.playing ? known.current : null)),
      !invite && !known && recapLink(code),
      entryForm(invite?.room ?? code, invite ? secret : '', invite?.role),
      hasAccount() ? link('/', 'button plain', 'Not now') : logIn,
    );
  }
  return view;
}

/** @param {{title: string, artist: string} | null | undefined} song */
const nowPlaying = (song) =>
  song &&
  h(
    'div',
    'now-card',
    icon('jam'),
    h('div', 'lines', h('span', 'eyebrow', 'Now playing'), lines(song.title, song.artist)),
  );

/** Appears if the room has left a recap for this person. @param {string} room */
function recapLink(room) {
  const anchor = Object.assign(link(`/recap/${room}`, 'button primary', 'See the recap'), { hidden: true });
  if (isAdmitted())
    rpc('Party/Recap', { room }).then(
      ({ recap }) => anchor.toggleAttribute('hidden', !recap),
      () => {},
    );
  return anchor;
}

/** @param {string} code @param {string} secret @param {string | undefined} role */
function entryForm(code, secret, role) {
  const placeholder = guestNames.map((words) => words[Math.floor(Math.random() * words.length)]).join(' ');
  // The view behind the form loads while the person reads and types. It reports a failure when it opens.
  (secret && role !== 'listener' ? lazy.search() : lazy.queue()).catch(() => {});
  /** @param {Record<string, string>} values @param {string} submitter */
  const enter = async (values, submitter) => {
    const [name, listens] = [values.name?.trim() || placeholder, submitter !== 'as-remote'];
    // Before anything is awaited: a browser lets sound begin only inside the tap.
    if (listens) player.listen();
    dialEarly(nodes.origin);
    try {
      if (secret) await (nodes.person ? nodes.post('/web/accept', { invite: secret }) : nodes.enter(name, secret));
    } catch (failure) {
      if (!visit.room) player.stopListening();
      throw failure;
    }
    if ('name' in values) keep('name', name);
    if (listens) keep('listens', 'yes');
    else sound.stop();
    await visit.open(code);
    // For the wall. Nobody needs to know if it fails.
    if (visit.state?.requests_closed === false) rpc('Party/React', { room: code, kind: 'hello' }).catch(() => {});
    const part = currentPath().split('/')[3];
    if (visit.room)
      go(secret && visit.may('add') ? '/search' : `/j/${code}${part ? `/${part}` : ''}`, { replace: true });
  };
  const choices = [
    h(
      'button',
      { id: 'as-remote' },
      icon('queue'),
      role === 'listener' ? 'Join without sound' : 'Join and choose songs',
    ),
    h('button', { id: 'come-in' }, icon('sound'), 'Listen on this device'),
  ];
  // Invited guests mostly stand next to the speakers, where their phones should stay silent.
  const isSilentFirst = role === 'guest' || role === 'dj';
  const [first, second] = isSilentFirst ? choices : choices.reverse();
  first.className = 'primary';
  return form(
    enter,
    !nodes.person &&
      field('Your name', 'name', {
        required: false,
        maxLength: 32,
        placeholder,
        value: recall('name') ?? '',
        autocapitalize: 'words',
      }),
    first,
    isSilentFirst && h('p', 'quiet small', 'This device stays silent. Joining from elsewhere?'),
    second,
  );
}

/** The one-time link of `jam host`. That machine already plays, so the page starts as a remote. @param {string} code */
async function landHost(code) {
  history.replaceState(history.state, '', location.pathname);
  const failure = await nodes
    .admit({ action: 'redeem', ...hostLogin })
    .catch((/** @type {Failure} */ caught) => caught);
  if (failure && failure.outcome !== 'refused') throw failure;
  hostLogin.secret = '';
  if (failure && !hasAccount()) {
    return gate(
      'This login link has ended',
      explain({ message: failure.message }),
      link('/login', 'button', 'Log in with a password'),
    );
  }
  sound.stop();
  await visit.open(code);
  if (visit.room) reload();
  return loading();
}

export function endedView() {
  const { failure, code, wasInside } = /** @type {NonNullable<typeof visit.ended>} */ (visit.ended);
  visit.ended = null;
  const home = link('/', failure.code === 'room_closed' ? 'button' : 'button primary', 'Home');
  if (['logged_out', 'unauthenticated'].includes(failure.code)) {
    return gate(
      'You are logged out',
      explain(failure),
      button('Log in', () => location.assign(`${BASE}/login`), { className: 'primary' }),
    );
  }
  if (failure.code === 'room_closed') return gate('The jam is over', explain(failure), recapLink(code), home);
  const title =
    wasInside && failure.code === 'not_member' ? 'You were removed from the room' : 'You cannot enter this room';
  return gate(title, explain(failure), home, link(`/j/${code}`, 'button', 'Try again'));
}
