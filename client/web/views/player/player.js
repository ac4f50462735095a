// The one player: a bar on a desktop, a mini-player on a phone, and the full screen on both.

import { changed, events, isGuest, watch } from '../../state/app.js';
import { asRow } from '../../state/catalog.js';
import { control, cycleRepeat, toggle } from '../../state/commands.js';
import { sound } from '../../state/sound.js';
import { visit } from '../../state/visit.js';
import { cover } from '../../ui/cover.js';
import { button, h, iconButton, live, write } from '../../ui/dom.js';
import { attempt } from '../../ui/overlays.js';
import { lazy } from '../lazy.js';
import { likeButton } from '../library/likes.js';
import { openMenu } from '../library/rows.js';
import { activity, origin } from '../room/status.js';
import { timeline } from './timeline.js';

const slot = () => h('div', 'contents');
/** captions.js and party.js fill these. */
export const slots = { caption: slot(), lyrics: slot(), rewind: slot(), forward: slot(), react: slot() };

export const isExpanded = () => !!visit.state && new URLSearchParams(location.search).has('player');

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
  const row = () => (visit.current ? asRow(visit.current) : { type: 'song', id: '', title: '' });
  const art = live(
    undefined,
    () => [row().id, isExpanded()],
    () => cover(row(), isExpanded() ? 'large' : 'small', root),
    h('div', 'art'),
  );
  art.onclick = toggleExpanded;
  const extras = live(
    undefined,
    () => row().id,
    () =>
      visit.current && [
        !isGuest() && likeButton(row()),
        iconButton('more', 'More about this song', (event) => openMenu(event, row())),
      ],
    h('div', 'extras'),
  );
  const names = h(
    'button',
    { id: 'expand', className: 'lines', title: 'Full-screen player', onclick: toggleExpanded },
    title,
    artist,
  );
  const parts = [
    iconButton('down', 'Close the player', toggleExpanded, { id: 'collapse' }),
    art,
    slots.caption,
    h('div', 'song', names, extras, slots.react),
    about,
    controls(),
    timeline(),
    output(),
  ];
  watch(undefined, () => {
    const { current } = visit;
    root.hidden = !visit.state;
    root.className = isExpanded() ? 'full' : 'docked';
    write(title, current?.title ?? 'Nothing is playing');
    write(
      artist,
      current ? current.artist : visit.may('add') && !visit.state?.requests_closed ? 'Add a song to begin' : '',
    );
    write(about, [current?.album, origin(), current?.note, visit.isJam && activity()].filter(Boolean).join(' · '));
  });
  return live(
    undefined,
    () => visit.isWall,
    () => !visit.isWall && parts,
    root,
  );
}

function controls() {
  const shuffle = () => attempt(async () => (await lazy.edits()).shuffle());
  const withdraw = () => attempt(async () => (await lazy.edits()).withdrawVote());
  const maySkip = () => visit.may('skip', visit.current);
  const key = () => [
    visit.room?.you,
    visit.isPlaying,
    !visit.current,
    maySkip(),
    visit.state?.votes,
    visit.state?.repeat,
    visit.state?.list?.shuffle,
    visit.isJam,
  ];
  return live(
    undefined,
    key,
    () => {
      if (!visit.state) return null;
      const [{ votes, repeat, list }, disabled] = [visit.state, !visit.current];
      const plays = visit.isPlaying && !disabled;
      const hasVoted = votes.by.some((person) => visit.room?.isYou(person));
      return [
        visit.may('move') &&
          iconButton('shuffle', 'Shuffle', shuffle, {
            id: 'shuffle',
            disabled,
            ariaPressed: list && `${list.shuffle}`,
          }),
        visit.may('back') && iconButton('back', 'Previous song', () => control('back'), { id: 'back' }),
        slots.rewind,
        visit.may('pause') &&
          iconButton(
            plays ? 'pause' : 'play',
            `${plays ? 'Pause' : 'Play'}${visit.isJam ? ' for everybody' : ''}`,
            toggle,
            { id: 'toggle', disabled },
          ),
        slots.forward,
        maySkip() && iconButton('skip', 'Next song', () => control('skip'), { id: 'skip', disabled }),
        !disabled &&
          !maySkip() &&
          visit.may('vote') &&
          button(
            votes.by.length > 0 ? `Skip · ${votes.by.length} of ${votes.needed}` : 'Vote to skip',
            hasVoted ? withdraw : () => control('vote'),
            { id: 'vote', ariaPressed: `${hasVoted}` },
          ),
        visit.isDj &&
          iconButton(repeat === 'one' ? 'repeatOne' : 'repeat', `Repeat: ${repeat}`, cycleRepeat, {
            id: 'repeat',
            ariaPressed: `${repeat !== 'off'}`,
          }),
      ];
    },
    h('div', 'controls'),
  );
}

/** The volume is that of the device that sounds. */
function output() {
  const level = () => sound.elsewhere ?? { volume: sound.volume, muted: sound.isMuted };
  /** @param {number} percent @param {boolean} isMuted */
  const set = (percent, isMuted) =>
    sound.elsewhere ? sound.speaker?.setVolume(sound.elsewhere.id, percent, isMuted) : sound.mute(isMuted, percent);
  const volume = h('input', { id: 'volume', type: 'range', ariaLabel: 'Volume' });
  volume.oninput = () => set(volume.valueAsNumber, false);
  watch(undefined, () => {
    if (!volume.matches(':active')) volume.value = `${level().volume}`;
  });
  const mute = live(
    undefined,
    () => level().muted,
    () =>
      iconButton(level().muted ? 'muted' : 'sound', 'Mute', () => set(level().volume, !level().muted), {
        id: 'mute',
        ariaPressed: `${level().muted}`,
      }),
  );
  const showQueue = () =>
    isExpanded() ? document.getElementById('tab-queue')?.click() : events.dispatchEvent(new Event('panel'));
  return h(
    'div',
    'output',
    slots.lyrics,
    iconButton('speaker', 'Devices and sound', () => attempt(async () => (await lazy.devices()).openDevices()), {
      id: 'open-devices',
    }),
    mute,
    volume,
    iconButton('queue', 'Queue', showQueue),
  );
}
