// The dialog that adds or edits a weekly time.

import { hasAccount, isGuest, rpc } from '../../state/app.js';
import { catalog } from '../../state/catalog.js';
import { visit } from '../../state/visit.js';
import { speakerName } from '../../texts.js';
import { button, fill, h } from '../../ui/dom.js';
import { capital } from '../../ui/format.js';
import { ask, field, select, setting } from '../../ui/forms.js';
import { attempt } from '../../ui/overlays.js';
import { proposedSpeakers } from './proposal.js';
import { ACTIONS, clockOf, DAYS, ownZone } from './wording.js';

/** @import {Input, ScheduledSpeaker, WeeklyTime} from '../../wire.js' */

const PLAYLISTS_MAX = 500;
const MATCHES_MAX = 8;
const SEARCH_AFTER_MS = 250;

/** @param {WeeklyTime | null} known @param {(time: Input<WeeklyTime>) => Promise<unknown>} save */
export async function editTime(known, save) {
  const [{ playlists }, house, stations] = await Promise.all([
    rpc('Playlists/List', { limit: PLAYLISTS_MAX }),
    hasAccount() ? rpc('Speakers/List').then((list) => list.house) : [],
    isGuest() ? [] : rpc('Stations/List').then((list) => list.stations),
  ]);
  const days = new Set(known?.days ?? [1, 2, 3, 4, 5]);
  const speakers = speakerChoices(house, known ? known.speakers : proposedSpeakers(house, visit.code));
  const action = select(ACTIONS, known?.action ?? 'start', { id: 'time-action', name: 'action' });
  const lists = [
    ...playlists.map(({ row }) => row),
    ...stations.map(({ id, name }) => ({ id, title: `Station: ${name}` })),
  ];
  const starting = h('div', 'starting', musicFields(known, lists), speakerFields(known, speakers));
  const showFields = () => {
    starting.hidden = action.value !== 'start';
  };
  action.onchange = showFields;
  showFields();
  const fields = [
    h(
      'div',
      'action-and-time',
      field('Time', 'time', { type: 'time', value: clockOf(known?.minute ?? 7 * 60) }),
      h('label', 'field', 'What', action),
    ),
    dayButtons(days),
    h('label', 'field', 'Time zone', zoneSelect(known?.zone ?? ownZone())),
    starting,
  ];
  ask(known ? 'Edit the time' : 'Add a time', 'Save', fields, (values) => {
    if (days.size === 0) throw new Error('choose at least one day');
    const [hours, minutes] = values.time.split(':').map(Number);
    const when = { id: known?.id ?? 0, days: [...days], minute: 60 * hours + minutes, zone: values.zone };
    if (values.action !== 'start') return save({ ...when, action: values.action });
    const chosen = speakers.filter(({ id }) => values[id]).map(({ id, name }) => ({ id, name }));
    return save({
      ...when,
      action: 'start',
      list: values.list,
      shuffle: !!values.list && !!values.shuffle,
      speakers: chosen,
      volume: values.volume ? Number(values.volume) : null,
    });
  });
}

/** @param {Set<number>} days */
function dayButtons(days) {
  const buttons = DAYS.map((name, index) => {
    const day = index + 1;
    const flip = () => {
      if (!days.delete(day)) days.add(day);
      element.ariaPressed = `${days.has(day)}`;
    };
    /** @type {HTMLButtonElement} */
    const element = button(name.slice(0, 3), flip, { title: name, ariaPressed: `${days.has(day)}` });
    return element;
  });
  return h('div', { className: 'chips days', role: 'group', ariaLabel: 'Days' }, buttons);
}

/** @param {string} chosen */
function zoneSelect(chosen) {
  const names = [...new Set([chosen, 'UTC', ...(Intl.supportedValuesOf?.('timeZone') ?? [])])].sort();
  const labels = Object.fromEntries(names.map((name) => [name, name.replaceAll('_', ' ')]));
  return select(labels, chosen, { id: 'time-zone', name: 'zone' });
}

/** @param {WeeklyTime | null} known @param {{id: string, title: string}[]} lists */
function musicFields(known, lists) {
  /** @type {Record<string, string>} */
  const labels = { '': 'What the room has queued', library: 'The whole library', 'daily-mix': 'Your daily mix' };
  for (const { id, title } of lists) labels[id] = title;
  if (known?.list) labels[known.list] ??= known.list_title;
  const music = select(labels, known ? known.list : 'library', { id: 'time-list', name: 'list' });
  const found = music.appendChild(h('optgroup', { label: 'Found', hidden: true }));
  const search = h('input', { id: 'time-search', type: 'search', autocomplete: 'off' });
  const find = async () => {
    const words = search.value.trim();
    if (!words) return;
    const { rows } = await catalog('Search', { words, also: ['genre'], limit: MATCHES_MAX });
    if (words !== search.value.trim()) return;
    const label = (/** @type {import('../../wire.js').Row} */ row) =>
      [`${capital(row.type)}: ${row.title}`, row.type !== 'artist' && row.artist].filter(Boolean).join(' · ');
    status.textContent = rows.length > 0 ? '' : 'Nothing found';
    if (rows.length === 0) return;
    const options = rows.map((row) => h('option', { value: row.id }, label(row)));
    fill(found, options);
    found.hidden = false;
    options[0].selected = true;
  };
  const status = h('span', { className: 'quiet', role: 'status' });
  let timer = 0;
  search.oninput = () => {
    clearTimeout(timer);
    timer = setTimeout(() => attempt(find), SEARCH_AFTER_MS);
  };
  // Enter would save the time before the search has answered.
  search.onkeydown = (event) => void (event.key === 'Enter' && event.preventDefault());
  return [
    h('label', 'field', 'Music', music),
    h('label', 'field', 'Or find an album, an artist or a song', search, status),
    setting('Shuffle', switchBox('shuffle', known ? known.shuffle : true)),
  ];
}

/** A speaker that was withdrawn stays listed, so that it can be taken out. @param {ScheduledSpeaker[]} house @param {ScheduledSpeaker[]} chosen */
function speakerChoices(house, chosen) {
  const withdrawn = chosen.filter(({ id }) => house.every((it) => it.id !== id));
  return [...house, ...withdrawn].map(({ id, name }) => ({ id, name, isOn: chosen.some((it) => it.id === id) }));
}

/** @param {WeeklyTime | null} known @param {(ScheduledSpeaker & {isOn: boolean})[]} speakers */
function speakerFields(known, speakers) {
  if (speakers.length === 0) {
    const warning =
      'You have no speaker that stays on. It plays only on devices that are in the room then, such as this page.';
    return [h('p', { id: 'no-speaker', className: 'quiet small' }, warning)];
  }
  const limits = { type: 'number', min: '0', max: '100', required: false, placeholder: 'As it is then' };
  return [
    ...speakers.map(({ id, name, isOn }) => setting(`Play on ${speakerName(name)}`, switchBox(id, isOn))),
    field('Volume of these speakers, from 0 to 100', 'volume', {
      ...limits,
      id: 'time-volume',
      value: `${known?.volume ?? ''}`,
    }),
  ];
}

/** @param {string} name @param {boolean} checked */
const switchBox = (name, checked) => h('input', { type: 'checkbox', role: 'switch', name, checked });
