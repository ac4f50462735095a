// A room's name, rules and links, and the ways out of it.

import { go } from '../../state/address.js';
import { hasAccount, nodes, rpc } from '../../state/app.js';
import { command } from '../../state/commands.js';
import { namesOf, offerNextParty, scheduleOfRoom, speakersOfRoom } from '../../state/next-party.js';
import { changeRoom, watchRoomLibrary } from '../../state/radio.js';
import { visit } from '../../state/visit.js';
import { button, h, lines, live, section } from '../../ui/dom.js';
import { counted, ROLES } from '../../ui/format.js';
import { ask, field, select, setting, toggle } from '../../ui/forms.js';
import { attempt, confirm } from '../../ui/overlays.js';
import { editRegions } from '../account/regions.js';
import { scheduleLink } from '../schedules/links.js';
import { inviteList } from './invite.js';
import { roomTabs } from './status.js';

/** @import {RoomLibrary} from '../../types.js' */

const GUESTS_MAY = {
  'guests-add': 'Add songs',
  'guests-add-next': 'Put a song next',
  'guests-skip': 'Skip songs',
  'guests-pause': 'Pause and play',
  'guests-seek': 'Seek',
  'guests-move': 'Reorder the queue',
  'guests-remove': 'Remove other people’s songs',
};

/** @param {import('../../types.js').Context} context */
export async function settingsView({ signal }) {
  const rename = () =>
    ask(
      'Rename the room',
      'Rename',
      [field('Name', 'name', { value: visit.state?.name, maxLength: 100 })],
      ({ name }) => visit.room?.send({ kind: 'rename', name }),
    );
  const first = await rpc('Library/ShowRoom', { room: visit.code });
  const library = watchRoomLibrary(signal, () => visit.code, first);
  const links = visit.may('invite') && section('Your links', null, inviteList(visit.code));
  const parts = live(
    signal,
    () => [visit.state?.name, visit.state?.settings, visit.room?.you, library()],
    () => [
      h(
        'div',
        'row',
        lines(visit.state?.name, `Code ${visit.code}`),
        visit.may('manage') && button('Rename', rename, { id: 'rename-room' }),
      ),
      visit.may('manage') && scheduleLink(),
      ...(visit.may('manage') ? rules(library() ?? first) : [summary(library() ?? first)]),
      region(first.region),
      links,
      h('div', 'actions', exits()),
    ],
  );
  return h(
    'div',
    'view narrow',
    h('h1', 'unseen', visit.may('manage') ? 'Room settings' : 'About the room'),
    roomTabs('/settings'),
    parts,
  );
}

/** @param {string} title @param {...(HTMLElement | HTMLElement[] | false)} settings */
const group = (title, ...settings) => section(title, null, h('div', 'group', ...settings));

/** @param {RoomLibrary} library @param {'guests_search' | 'autoplay' | 'exclude_explicit'} name @param {string} id @param {string} label */
const libraryFlag = (library, name, id, label) =>
  toggle(label, id, library[name], (isOn) => attempt(() => changeRoom({ [name]: isOn })));

/** @param {RoomLibrary} library */
const sourceFlags = ({ restricted_sources: sources }) =>
  sources.map((source, index) =>
    toggle(`Use the restricted source “${source.name}”`, `open-source-${index}`, source.open, (isOn) => {
      const names = sources.filter((it) => (it === source ? isOn : it.open)).map(({ name }) => name);
      return attempt(async () => {
        await changeRoom({ open_sources: { names } });
        source.open = isOn;
      });
    }),
  );

/** Only operators set it. @param {string} name */
function region(name) {
  const edit = () => editRegions({ type: 'room', id: visit.code, title: visit.state?.name ?? '', regions: [name] });
  const change = nodes.person?.kind === 'operator' && button('Change', edit, { id: 'room-region' });
  return (name || change) && group('Region', h('div', 'setting', h('span', '', name || 'None'), change));
}

/** For people who cannot change the rules: only those that affect their requests. @param {RoomLibrary} library */
function summary(library) {
  const values = visit.state?.settings ?? {};
  const allowed = Object.entries(GUESTS_MAY).flatMap(([name, label]) => (values[name] === 'on' ? [label] : []));
  if (library.guests_search) allowed.unshift('Search the library');
  const waitingMax = Number(values.waiting);
  const sentences = [
    allowed.length > 0 && `Guests may ${new Intl.ListFormat('en').format(allowed).toLowerCase()}.`,
    waitingMax > 0 && `Each guest may have ${counted(waitingMax, 'song')} waiting.`,
    values['fair-turns'] === 'on' && 'People take turns in the queue.',
    values['listeners-vote'] === 'on' && 'Listeners can vote to skip a song.',
    library.autoplay && 'Autoplay continues when the queue ends.',
    library.exclude_explicit && 'Songs tagged explicit are excluded.',
  ];
  const rows = sentences.flatMap((text) => (text ? [h('p', 'setting', text)] : []));
  return rows.length > 0 && group('Rules', rows);
}

/** @param {RoomLibrary} library */
function rules(library) {
  const values = visit.state?.settings ?? {};
  /** @param {string} name @param {string} value */
  const set = (name, value) => command({ kind: 'configure', setting: name, value });
  /** @param {string} name @param {string} label */
  const flag = (name, label) =>
    toggle(label, `setting-${name}`, values[name] === 'on', (isOn) => set(name, isOn ? 'on' : 'off'));
  /** @param {string} name @param {string} label @param {Record<string, string>} options */
  const choice = (name, label, options) => {
    const control = select({ ...options, [values[name]]: options[values[name]] ?? values[name] }, values[name], {
      id: `setting-${name}`,
    });
    control.onchange = async () => {
      if (!(await set(name, control.value))) control.value = values[name];
    };
    return setting(label, control);
  };
  return [
    group(
      'Guests may',
      libraryFlag(library, 'guests_search', 'guests-search', 'Search the library'),
      sourceFlags(library),
      Object.entries(GUESTS_MAY).map(([name, label]) => flag(name, label)),
    ),
    group(
      'Queue',
      libraryFlag(library, 'autoplay', 'setting-autoplay', 'Autoplay songs that suit who is here'),
      libraryFlag(library, 'exclude_explicit', 'setting-explicit', 'Exclude songs tagged explicit'),
      flag('fair-turns', 'People take turns'),
      flag('listeners-vote', 'Listeners vote to skip'),
      choice('waiting', 'Waiting songs per guest', {
        1: '1',
        2: '2',
        3: '3',
        5: '5',
        10: '10',
        25: '25',
        any: 'No limit',
      }),
    ),
    group(
      'Access',
      choice('access', 'Who can enter', {
        private: 'Invited people',
        open: 'Anyone with the code',
        listed: 'Anyone on this server',
      }),
      choice('visitors', 'Role without an invite', { listener: ROLES.listener, guest: ROLES.guest, dj: ROLES.dj }),
      choice('invite', 'Lowest role that may invite', ROLES),
      hasAccount() && flag('personal', 'Personal room, which never expires'),
    ),
  ];
}

function exits() {
  const leave = () => {
    visit.leave();
    go('/');
  };
  /** @param {[title: string, about: string, verb: string]} question @param {import('../../api.js').Command} request */
  const end = (question, request) => async () => {
    const { room } = visit;
    if (!room || !(await confirm(...question))) return false;
    visit.endsQuietly = true;
    // The socket may end before the answer arrives.
    const hasEnded = await attempt(() =>
      room.send(request).catch((failure) => room.failure ?? Promise.reject(failure)),
    );
    visit.endsQuietly = false;
    if (hasEnded) leave();
    return hasEnded;
  };
  const close = async () => {
    const speakers = speakersOfRoom();
    const schedule = await scheduleOfRoom();
    const lost = schedule ? ` So is its schedule${schedule.times.length > 0 ? ', with its weekly times' : ''}.` : '';
    const kept = schedule ? ', with the same schedule' : '';
    const next = speakers.length > 0 ? ` You can then start the next party on ${namesOf(speakers)}${kept}.` : '';
    const about = `Its queue and its links are deleted for everybody.${lost}${next}`;
    const isClosed = await end(['Close the room?', about, 'Close the room'], { kind: 'close' })();
    if (isClosed && speakers.length > 0) attempt(() => offerNextParty(speakers, schedule));
  };
  const id = visit.room?.you?.person.id;
  return [
    button('Leave for now', leave, { id: 'leave', glyph: 'leave' }),
    visit.may('manage')
      ? button('Close the room', close, { id: 'close-room', className: 'danger' })
      : id &&
        button(
          'Leave for good',
          end(['Leave for good?', 'You may need a new link to come back.', 'Leave'], {
            kind: 'member',
            id,
            change: 'kick',
          }),
          { className: 'danger' },
        ),
  ];
}
