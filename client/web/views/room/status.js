// What everybody is told about the room: who paused or skipped, the votes, and how well a device is in step.

import { player } from '../../state/app.js';
import { visit } from '../../state/visit.js';
import { sound } from '../../texts.js';
import { chips, h } from '../../ui/dom.js';
import { capital } from '../../ui/format.js';

/** From about this offset on, two speakers in one room are heard as doubled beats. */
const AUDIBLE_NS = 20e6;
const NEWS_NS = 15e9;

/** Messages that stay above every view. */
export const notices = h('div', { id: 'notices' });

/** A bound in milliseconds, rounded up. @param {number} ns */
export const boundMs = (ns) => (ns < 5e6 ? Math.ceil(ns / 1e5) / 10 : Math.ceil(ns / 1e6));

/**
 * The text for a device's state, the state that colours it, and the measurement as a tooltip.
 * @param {string} state
 * @param {number | null} boundNs
 * @returns {{state: string, text: string, title?: string}}
 */
export function stepLabel(state, boundNs) {
  if (state !== 'playing' || !boundNs)
    return { state, text: Object.hasOwn(sound.states, state) ? sound.states[state] : state };
  const title = sound.bound(boundMs(boundNs));
  if (boundNs > AUDIBLE_NS) return { state: 'out-of-step', text: sound.outOfStep, title };
  return { state, text: sound.inStep, title };
}

/** Where the current song or the live sound comes from. */
export function origin() {
  const { current, live, state } = visit;
  if (live) return `live, started by ${visit.nameOf(live.by)}`;
  if (current && state?.list?.entries.includes(current.entry)) return `from ${state.list.title}`;
  return current && visit.isJam ? `added by ${visit.nameOf(current.added_by)}` : '';
}

export function activity() {
  const { state } = visit;
  if (!state) return '';
  const { votes, last_action: last, stopped } = state;
  const parts = [];
  if (visit.hasSound && !visit.isPlaying) {
    const owner = state.members.find(({ role }) => role === 'owner')?.person.name ?? 'a DJ';
    if (stopped?.what === 'paused') parts.push(stopped.by.name ? `Paused by ${visit.nameOf(stopped.by)}` : 'Paused');
    else parts.push(visit.may('pause') ? 'Press play to start the music' : `Waiting for ${owner} to press play`);
  }
  if (votes.by.length > 0) {
    const names = votes.by
      .slice(0, 3)
      .map((person) => visit.nameOf(person))
      .join(', ');
    parts.push(`${votes.by.length} of ${votes.needed} votes to skip: ${names}${votes.by.length > 3 ? ', …' : ''}`);
  } else if (last && (player.nowNs() ?? Infinity) - last.at_ns < NEWS_NS) {
    if (last.what === 'voted') parts.push('Previous song skipped by vote');
    const verb = { skipped: 'previous song skipped', went_back: 'turned back', cleared: 'queue cleared' }[last.what];
    const isRefilled = last.what === 'cleared' && visit.entries.slice(1).some((it) => it.added_by.name !== 'autoplay');
    if (verb && last.by.name && !isRefilled && !state.requests_closed)
      parts.push(`${capital(verb)} by ${visit.nameOf(last.by)}`);
  }
  return parts.join(' · ');
}

/** Links between the views of the room. @param {string} part */
export function roomTabs(part) {
  const base = `/j/${visit.code}`;
  const labels = {
    [base]: 'Queue',
    [`${base}/played`]: 'Played',
    [`${base}/people`]: 'Who’s here',
    [`${base}/settings`]: visit.may('manage') ? 'Settings' : 'About',
  };
  return chips(labels, base + part);
}

/** A person counts once. An older node counts only devices, and lists the first of them. */
export function headcount() {
  const { total = 0, people = 0, listeners = [] } = visit.room?.here ?? {};
  if (people && total > listeners.length) return people;
  return total - listeners.length + new Set(listeners.map(({ user }) => user)).size;
}
