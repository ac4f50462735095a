// The one player: a bar on a desktop, a mini-player on a phone, and the full screen on both.

import { isIos } from '../../sound/phone.js';
import { changed, events, watch } from '../../state/app.js';
import { control } from '../../state/commands.js';
import { deck, decks } from '../../state/deck.js';
import { sound } from '../../state/sound.js';
import { visit } from '../../state/visit.js';
import { cover } from '../../ui/cover.js';
import { h, iconButton, live, write } from '../../ui/dom.js';
import { icon } from '../../ui/icons.js';
import { attempt } from '../../ui/overlays.js';
import { lazy } from '../lazy.js';
import { activity, origin } from '../room/status.js';
import { timeline } from './timeline.js';

const slot = () => h('div', 'contents');
/** extras.js, captions.js and party.js fill these. */
export const slots = {
  caption: slot(),
  lyrics: slot(),
  rewind: slot(),
  forward: slot(),
  react: slot(),
  timing: slot(),
  extras: h('div', 'extras'),
  credits: h('span', 'credits quiet'),
  side: h('div', 'side'),
};

/** @param {AbortSignal} signal */
export const queueContent = async (signal) =>
  decks.local ? (await lazy.localQueue()).localQueue(signal) : (await lazy.queue()).queue(signal);

const hasDeck = () => !!(decks.local ?? visit.state);
export const isExpanded = () => hasDeck() && new URLSearchParams(location.search).has('player');

/** The full screen is a step in the history, so Back closes it. */
export function toggleExpanded() {
  const url = new URL(location.href);
  if (!isExpanded()) {
    url.searchParams.set('player', '1');
    history.pushState({ ...history.state, isPlayer: true }, '', url);
  } else if (history.state?.isPlayer) history.back();
  else {
    url.searchParams.delete('player');
    history.replaceState(history.state, '', url);
  }
  changed();
}

export function playerBar() {
  const root = h('section', { id: 'player', ariaLabel: 'Player' });
  const [title, artist] = [
    h('b', { id: 'title', dir: 'auto' }),
    h('span', { id: 'artist', className: 'quiet', dir: 'auto' }),
  ];
  const about = h('p', 'about quiet');
  const row = () => deck().live ?? deck().song ?? { type: 'song', id: '', title: '' };
  const art = live(
    undefined,
    () => [row().id, deck().live?.album, isExpanded()],
    () => cover(deck().isEpisode ? { ...row(), type: 'podcasts' } : row(), root),
    h('div', 'art'),
  );
  art.onclick = toggleExpanded;
  const expand = h(
    'button',
    { id: 'expand', className: 'lines', title: 'Full-screen player', onclick: toggleExpanded },
    title,
  );
  const parts = [
    iconButton('down', 'Close the player', toggleExpanded, { id: 'collapse' }),
    art,
    slots.caption,
    h('div', 'song', h('div', 'names lines', expand, slots.credits, artist), slots.extras, slots.react),
    about,
    controls(),
    timeline(),
    output(),
    slots.side,
  ];
  watch(undefined, () => {
    const current = deck().live ?? deck().song;
    root.hidden = !hasDeck();
    root.className = isExpanded() ? 'full' : 'docked';
    write(title, current?.title ?? 'Nothing is playing');
    const mayAdd = visit.may('add') && !visit.state?.requests_closed;
    write(artist, current ? current.artist || (deck().live ? 'Live' : '') : mayAdd ? 'Add a song to begin' : '');
    const notes = decks.local ? ['On this device'] : [origin(), visit.playing.entry?.note, visit.isJam && activity()];
    write(about, notes.filter(Boolean).join(' · '));
  });
  return live(
    undefined,
    () => visit.isWall,
    () => !visit.isWall && parts,
    root,
  );
}

function controls() {
  const key = () => {
    const { isPlaying, isShared, song, repeat, list } = deck();
    return [
      !decks.local && [visit.room?.you, visit.state?.votes, visit.state?.requests_closed],
      isPlaying,
      isShared,
      !song,
      !deck().live,
      deck().may('skip'),
      repeat,
      list?.shuffle,
      visit.playing.forbids('guest_control'),
    ];
  };
  return live(undefined, key, () => hasDeck() && buttons(deck()), h('div', 'controls'));
}

/** @param {import('../../types.js').Deck} it */
function buttons(it) {
  const { repeat, list } = it;
  const disabled = !it.song && !it.live;
  const plays = it.isPlaying && !disabled;
  const isClosed = !decks.local && !!visit.state?.requests_closed;
  const verb = `${plays ? 'Pause' : 'Play'}${it.isShared ? ' for everybody' : ''}`;
  return [
    it.may('move') &&
      iconButton('shuffle', 'Shuffle', () => attempt(() => it.shuffle()), {
        id: 'shuffle',
        disabled: !it.song,
        ariaPressed: list && `${list.shuffle}`,
      }),
    it.may('back') &&
      iconButton('back', 'Previous song', () => it.back(), {
        id: 'back',
        disabled: isClosed || !!it.forbids?.('go_back'),
      }),
    slots.rewind,
    it.may('pause') && iconButton(plays ? 'pause' : 'play', verb, () => it.toggle(), { id: 'toggle', disabled }),
    slots.forward,
    it.may('skip')
      ? iconButton('skip', it.live ? 'End the live sound' : 'Next song', () => it.skip(), { id: 'skip', disabled })
      : !disabled && voteButton(),
    it.may('back') &&
      iconButton(repeat === 'one' ? 'repeatOne' : 'repeat', `Repeat: ${repeat}`, () => it.cycleRepeat(), {
        id: 'repeat',
        disabled: isClosed,
        ariaPressed: `${repeat !== 'off'}`,
      }),
  ];
}

function voteButton() {
  if (visit.playing.forbids('guest_control')) return null;
  if (!visit.state || !visit.may('vote')) return null;
  const { by, needed } = visit.state.votes;
  const hasVoted = by.some((person) => visit.room?.isYou(person));
  const withdraw = () => attempt(async () => (await lazy.edits()).withdrawVote());
  const onclick = hasVoted ? withdraw : () => control('vote');
  return h(
    'button',
    { id: 'vote', className: 'plain', ariaPressed: `${hasVoted}`, onclick },
    icon('skip'),
    h('span', 'label', 'Vote to skip'),
    by.length > 0 && `${by.length} of ${needed}`,
  );
}

/** The volume is that of the device that sounds. */
function output() {
  const level = () => (!decks.local && sound.elsewhere) || { volume: sound.volume, muted: sound.isMuted };
  /** @param {number} percent @param {boolean} isMuted */
  const set = (percent, isMuted) =>
    sound.elsewhere && !decks.local
      ? sound.speaker?.setVolume(sound.elsewhere.id, percent, isMuted)
      : sound.mute(isMuted, percent);
  const volume = h('input', { id: 'volume', type: 'range', ariaLabel: 'Volume' });
  volume.oninput = () => set(volume.valueAsNumber, false);
  watch(undefined, () => {
    // iOS ignores the volume of a media element.
    volume.hidden = isIos && !!decks.local;
    if (!volume.matches(':active')) volume.value = `${level().volume}`;
  });
  const toggleMute = () =>
    sound.elsewhere && !decks.local
      ? attempt(async () => (await import('../../state/remote.js')).muteControlled(!level().muted))
      : sound.mute(!sound.isMuted);
  const mute = live(
    undefined,
    () => level().muted,
    () =>
      iconButton(level().muted ? 'muted' : 'sound', 'Mute', toggleMute, {
        id: 'mute',
        ariaPressed: `${level().muted}`,
      }),
  );
  const showQueue = () =>
    isExpanded() ? document.getElementById('tab-queue')?.click() : events.dispatchEvent(new Event('panel'));
  return h(
    'div',
    'output',
    slots.timing,
    slots.lyrics,
    iconButton('speaker', 'Devices and sound', () => attempt(async () => (await lazy.devices()).openDevices()), {
      id: 'open-devices',
    }),
    mute,
    volume,
    iconButton('queue', 'Queue', showQueue),
  );
}
