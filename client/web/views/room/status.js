// The room's status as everybody sees it: who paused or skipped, the votes, and how well a device is in sync.

import { player } from '../../state/app.js';
import { listTitle } from '../../state/list-titles.js';
import { visit } from '../../state/visit.js';
import { sound } from '../../texts.js';
import { h } from '../../ui/dom.js';
import { COMMA, plural, t } from '../../ui/language.js';

/** @import {Person, RoomState} from '../../api.js' */

/** From about this offset on, two speakers in one room are heard as doubled beats. */
const AUDIBLE_NS = 20e6;
/** How long the last action, such as a skip, is reported. */
const ACTION_SHOWN_NS = 15e9;
/** A smaller error bound is shown with one decimal. */
const PRECISE_BELOW_NS = 5e6;
const VOTERS_NAMED = 3;

/** Messages that stay above every view. */
export const notices = h('div', { id: 'notices' });

/** What the account's speakers play, where the player does not show it. It stays in sight above the full player. */
export const sounding = h('div', { id: 'sounding' }, h('div', { id: 'alarm-slot', className: 'contents' }));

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

/** A wall is read by everybody, so it calls nobody "you". @param {Person} person */
const isYou = (person) => !visit.isWall && !!visit.room?.isYou(person);

/** @param {Person} person */
export function addedBy(person) {
  const { id, name } = person;
  if (id === null && name === 'radio') return t('added by radio');
  if (id === null && name === 'autoplay') return t('added by autoplay');
  return isYou(person) ? t('added by you') : t('added by {{name}}', { name });
}

/**
 * Where the current song or the live sound comes from.
 * @param {(title: string) => boolean} hidesSearch Whether a list of that title is a search whose words stay hidden.
 */
export function soundOrigin(hidesSearch = () => false) {
  const { current, live, state } = visit;
  if (live) return isYou(live.by) ? t('live, started by you') : t('live, started by {{name}}', { name: live.by.name });
  if (current && state?.list?.entries.includes(current.entry)) {
    const { title, title_kind: kind } = state.list;
    return hidesSearch(title) ? t('from a search') : t('from {{title}}', { title: listTitle(title, kind) });
  }
  if (state?.from_list) return '';
  return current && visit.isParty ? addedBy(current.added_by) : '';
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
  if (stopped?.what === 'paused') {
    const { name } = stopped.by;
    if (!name) return t('Paused');
    return isYou(stopped.by) ? t('Paused by you') : t('Paused by {{name}}', { name });
  }
  if (visit.may('pause')) return t('Press play to start the music');
  const owner = members.find(({ role }) => role === 'owner')?.person;
  return owner ? t('Waiting for {{name}} to press play', { name: owner.name }) : t('Waiting for a DJ to press play');
}

/** @param {RoomState} state */
function votesText({ votes }) {
  const names = votes.by.slice(0, VOTERS_NAMED).map((person) => visit.nameOf(person));
  if (votes.by.length > VOTERS_NAMED) names.push('…');
  return plural(
    votes.needed,
    '{{votes}} of {{count}} votes to skip: {{names}}',
    '{{votes}} of {{count}} votes to skip: {{names}}',
    { votes: votes.by.length, names: names.join(COMMA) },
  );
}

/** @param {RoomState} state */
function lastActionText({ last_action: action, requests_closed: isClosed }) {
  const isRecent = action && (player.nowNs() ?? Infinity) - action.at_ns < ACTION_SHOWN_NS;
  if (!isRecent) return '';
  if (action.what === 'voted') return t('Previous song skipped by vote');

  const isRefilled =
    action.what === 'cleared' && visit.entries.slice(1).some((entry) => entry.added_by.name !== 'autoplay');
  const { name } = action.by;
  if (!name || isRefilled || isClosed) return '';

  const isOwn = isYou(action.by);
  /** @type {Record<string, string>} */
  const texts = {
    skipped: isOwn ? t('Previous song skipped by you') : t('Previous song skipped by {{name}}', { name }),
    went_back: isOwn ? t('Turned back by you') : t('Turned back by {{name}}', { name }),
    cleared: isOwn ? t('Queue cleared by you') : t('Queue cleared by {{name}}', { name }),
  };
  return texts[action.what] ?? '';
}

/** The name of the party panel, in which people who cannot invite see only who is here. */
export const peopleLabel = () => (visit.may('invite') ? t('Party') : t('Who’s here'));
