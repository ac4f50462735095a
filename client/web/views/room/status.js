// The room's status as everybody sees it: who paused or skipped, the votes, and how well a device is in sync.

import { player } from '../../state/app.js';
import { visit } from '../../state/visit.js';
import { sound } from '../../texts.js';
import { chips, h } from '../../ui/dom.js';
import { capital } from '../../ui/format.js';

/** @import {RoomState} from '../../api.js' */

/** From about this offset on, two speakers in one room are heard as doubled beats. */
const AUDIBLE_NS = 20e6;
/** How long the last action, such as a skip, is reported. */
const ACTION_SHOWN_NS = 15e9;
/** A smaller error bound is shown with one decimal. */
const PRECISE_BELOW_NS = 5e6;
const VOTERS_NAMED = 3;

/** Messages that stay above every view. */
export const notices = h('div', { id: 'notices' });

/**
 * An error bound in milliseconds, rounded up.
 * @param {number} ns
 */
export const boundMs = (ns) => (ns < PRECISE_BELOW_NS ? Math.ceil(ns / 1e5) / 10 : Math.ceil(ns / 1e6));

/**
 * Describes a device: `text` is its label, `state` selects its colour, and `title` has its error bound as a tooltip.
 * @param {string} state
 * @param {number | null} boundNs
 * @returns {{state: string, text: string, title?: string}}
 */
export function syncLabel(state, boundNs) {
  if (state !== 'playing' || !boundNs) {
    return { state, text: Object.hasOwn(sound.states, state) ? sound.states[state] : state };
  }

  const title = sound.bound(boundMs(boundNs));
  if (boundNs > AUDIBLE_NS) return { state: 'out-of-step', text: sound.outOfStep, title };
  return { state, text: sound.inStep, title };
}

/**
 * Where the current song or the live sound comes from.
 * @param {(title: string) => string} listName What to call a list of that title.
 */
export function soundOrigin(listName = (title) => title) {
  const { current, live, state } = visit;
  if (live) return `live, started by ${visit.nameOf(live.by)}`;
  if (current && state?.list?.entries.includes(current.entry)) return `from ${listName(state.list.title)}`;
  if (state?.from_list) return '';
  return current && visit.isJam ? `added by ${visit.nameOf(current.added_by)}` : '';
}

/** One line that says why the music has stopped, and reports the votes to skip or else the last action. */
export function activity() {
  const { state } = visit;
  if (!state) return '';
  const news = state.votes.by.length > 0 ? votesText(state) : lastActionText(state);
  return [pauseText(state), news].filter(Boolean).join(' · ');
}

/** @param {RoomState} state */
function pauseText({ stopped, members }) {
  if (!visit.hasSound || visit.isPlaying) return '';
  if (stopped?.what === 'paused') return stopped.by.name ? `Paused by ${visit.nameOf(stopped.by)}` : 'Paused';
  if (visit.may('pause')) return 'Press play to start the music';
  const owner = members.find(({ role }) => role === 'owner')?.person.name ?? 'a DJ';
  return `Waiting for ${owner} to press play`;
}

/** @param {RoomState} state */
function votesText({ votes }) {
  const names = votes.by.slice(0, VOTERS_NAMED).map((person) => visit.nameOf(person));
  const more = votes.by.length > VOTERS_NAMED ? ', …' : '';
  return `${votes.by.length} of ${votes.needed} votes to skip: ${names.join(', ')}${more}`;
}

/** @param {RoomState} state */
function lastActionText({ last_action: action, requests_closed: isClosed }) {
  const isRecent = action && (player.nowNs() ?? Infinity) - action.at_ns < ACTION_SHOWN_NS;
  if (!isRecent) return '';
  if (action.what === 'voted') return 'Previous song skipped by vote';

  const verb = { skipped: 'previous song skipped', went_back: 'turned back', cleared: 'queue cleared' }[action.what];
  const isRefilled =
    action.what === 'cleared' && visit.entries.slice(1).some((entry) => entry.added_by.name !== 'autoplay');
  if (!verb || !action.by.name || isRefilled || isClosed) return '';
  return `${capital(verb)} by ${visit.nameOf(action.by)}`;
}

/** The name of the party panel, in which people who cannot invite see only who is here. */
export const peopleLabel = () => (visit.may('invite') ? 'Party' : 'Who’s here');

/**
 * The tabs of the room's views.
 * @param {string} part The current view's path below the room's, such as `/played`.
 */
export function roomTabs(part) {
  const base = `/j/${visit.code}`;
  const labels = {
    [base]: 'Queue',
    [`${base}/played`]: 'Played',
    ...(visit.isJam && { [`${base}/people`]: peopleLabel() }),
    [`${base}/settings`]: visit.may('manage') ? 'Settings' : 'About',
  };
  return chips(labels, base + part);
}

/**
 * How many people are here. A person with several devices counts once. An older node counts only devices, so there each
 * device that is not listed counts as a person.
 */
export function headcount() {
  const { total = 0, people = 0, listeners = [] } = visit.room?.here ?? {};
  if (people) return people;
  return total - listeners.length + new Set(listeners.map(({ user }) => user)).size;
}
