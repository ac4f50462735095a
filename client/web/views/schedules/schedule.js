// What a room's owner sets up in advance: weekly times, announcements, and the text on the wall.

import { upload } from '../../net/upload.js';
import { changed, nodes, rpc } from '../../state/app.js';
import { watchOrder } from '../../state/order.js';
import { visit } from '../../state/visit.js';
import { button, h, iconButton, lines, live, section } from '../../ui/dom.js';
import { capital, counted, minutes } from '../../ui/format.js';
import { ask, field } from '../../ui/forms.js';
import { attempt, toast } from '../../ui/overlays.js';
import { roomTabs } from '../room/status.js';
import { editTime } from './time-form.js';
import { ACTIONS, instantOf, nextOf, ownZone, warningsOf, whatOf, whenOf, willFire } from './wording.js';

/** @import {Announcement, Input, MissedTime, RoomSchedule, ScheduleReply, WeeklyTime} from '../../wire.js' */
/** @typedef {{room: string, show: (reply: ScheduleReply) => void}} Editor */

/** @param {import('../../types.js').Context} context */
export async function scheduleView({ signal }) {
  const room = visit.code;
  let schedule = await rpc('Schedule/Show', { room });
  let version = 0;
  /** @param {RoomSchedule | null} latest */
  const take = (latest) => {
    version += 1;
    schedule = latest ?? schedule;
    changed();
  };
  watchOrder(signal, async () => {
    const before = version;
    // The shell already shows connection trouble.
    const latest = await rpc('Schedule/Show', { room }).catch(() => null);
    if (before === version) take(latest);
  });
  /** @type {Editor} */
  const editor = { room, show: (reply) => take(reply.schedule) };
  const parts = () => [
    misses(editor, schedule.misses),
    times(editor, schedule),
    announcements(editor, schedule.announcements),
    wallText(editor, schedule.wall_text),
  ];
  return h(
    'div',
    'view narrow schedule',
    roomTabs('/settings'),
    h('h1', '', 'Schedule'),
    live(signal, () => schedule, parts),
  );
}

/** @param {Editor} editor @param {MissedTime[]} all */
function misses({ room, show }, all) {
  const through = all.at(-1)?.number;
  if (!through) return null;
  const dismiss = () => attempt(() => rpc('Schedule/Dismiss', { room, through }).then(show));
  const rows = [...all].reverse().map(({ action, due_unix: due, partly, reason }) => {
    const title = `${instantOf(due)}: ${ACTIONS[action] ?? action}`;
    return h('li', 'row', lines(title, partly ? 'Only in part' : 'Did not happen', capital(reason)));
  });
  return section('Missed', button('Dismiss', dismiss, { id: 'dismiss-misses' }), h('ul', { id: 'misses' }, rows));
}

/** @param {Editor} editor @param {RoomSchedule} schedule */
function times({ room, show }, schedule) {
  const all = schedule.times;
  const save = (/** @type {Input<WeeklyTime>} */ time) => rpc('Schedule/SaveTime', { room, time }).then(show);
  const row = (/** @type {WeeklyTime} */ time) => {
    const { id, off, zone } = time;
    const name = whenOf(time);
    const remove = async () => {
      show(await rpc('Schedule/Remove', { room, id }));
      toast(`Removed ${name}`, () => save({ ...time, id: 0 }));
    };
    const box = h('input', { type: 'checkbox', role: 'switch', id: `time-${id}`, ariaLabel: name, checked: !off });
    box.onchange = async () => {
      if (!(await attempt(() => save({ ...time, off: !off })))) box.checked = !off;
    };
    const next = willFire(time, schedule) && nextOf(time);
    const about = lines(name, whatOf(time), ...warningsOf(time, schedule), zone !== ownZone() && zone, next);
    const edit = () => attempt(() => editTime(time, save));
    return h(
      'li',
      'row',
      h('button', { type: 'button', className: 'main', id: `edit-${id}`, onclick: edit }, about),
      box,
      iconButton('close', `Remove ${name}`, () => attempt(remove)),
    );
  };
  const sorted = [...all].sort((one, other) => one.minute - other.minute);
  return section(
    'Weekly times',
    button('Add', () => attempt(() => editTime(null, save)), { id: 'add-time', glyph: 'add', ariaLabel: 'Add a time' }),
    all.length > 0
      ? h('ul', { id: 'times' }, sorted.map(row))
      : h('p', 'quiet', 'Wake up to a playlist, or open and close the room at the same hours each week.'),
  );
}

/** @param {Editor} editor @param {Announcement[]} all */
function announcements(editor, all) {
  const { room, show } = editor;
  const row = (/** @type {Announcement} */ clip) => {
    const { id, track, title, every_minutes: every } = clip;
    const play = async () => {
      show(await rpc('Schedule/Announce', { room, track, next: true }));
      toast(`${title} is next`);
    };
    const remove = async () => {
      show(await rpc('Schedule/Remove', { room, id }));
      toast(`Removed ${title}`, () =>
        rpc('Schedule/Announce', { room, track, title, every_minutes: every }).then(show),
      );
    };
    const when = every > 0 ? `Every ${counted(every, 'minute')}` : 'On request';
    const about = lines(title, when, minutes(clip.length_ms), clip.lost && 'Its clip is lost; add the file again');
    const edit = () => editAnnouncement(editor, clip);
    return h(
      'li',
      'row',
      h('button', { type: 'button', className: 'main', id: `edit-${id}`, onclick: edit }, about),
      button('Play next', () => attempt(play), { id: `announce-${id}`, ariaLabel: `Play next: ${title}` }),
      iconButton('close', `Remove ${title}`, () => attempt(remove)),
    );
  };
  const more = { id: 'add-announcement', ariaLabel: 'Add an announcement' };
  return section(
    'Announcements',
    button('Add', () => editAnnouncement(editor, null), { ...more, glyph: 'add' }),
    all.length > 0
      ? h('ul', { id: 'announcements' }, all.map(row))
      : h('p', 'quiet', 'A short clip that plays between songs. Guests cannot skip it.'),
  );
}

/** @param {Editor} editor @param {Announcement | null} known */
function editAnnouncement({ room, show }, known) {
  const file = h('input', { type: 'file', id: 'clip', required: true });
  const interval = { type: 'number', min: '1', max: '1440', required: false, placeholder: 'Only on request' };
  const fields = [
    !known && h('label', 'field', 'An audio file of up to two minutes', file),
    field('Title', 'clip-title', { value: known?.title ?? '', required: false, maxLength: 100 }),
    field('Every so many minutes', 'every', { ...interval, value: `${known?.every_minutes || ''}` }),
  ];
  ask(known ? 'Edit the announcement' : 'Add an announcement', 'Save', fields, async (values) => {
    const chosen = file.files?.[0];
    const track = chosen ? (await upload(nodes, chosen, () => {})).track : known?.track;
    const asked = { room, track, title: values['clip-title'], every_minutes: Number(values.every) };
    show(await rpc('Schedule/Announce', asked));
  });
}

/** @param {Editor} editor @param {string} shown */
function wallText({ room, show }, shown) {
  const edit = () =>
    ask(
      'Text on the wall',
      'Save',
      [field('One line, or nothing', 'text', { value: shown, required: false, maxLength: 120 })],
      ({ text }) => rpc('Schedule/SetWallText', { room, text }).then(show),
    );
  return section(
    'On the wall',
    button('Edit', edit, { id: 'edit-wall-text', glyph: 'edit', ariaLabel: 'Edit the text on the wall' }),
    h('p', { className: shown ? '' : 'quiet', dir: 'auto' }, shown || 'A line of your own, such as today’s offer.'),
  );
}
