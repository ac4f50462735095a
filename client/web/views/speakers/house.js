// The house's speakers in the device picker: the account's own `jam host`, headless players and bridges, and those that
// other accounts share with it.

import { rpc, userName } from '../../state/app.js';
import { ensureRoom } from '../../state/new-room.js';
import { sound } from '../../state/sound.js';
import { visit } from '../../state/visit.js';
import { speakerName } from '../../texts.js';
import { confirm, dialog, menu } from '../../ui/dialogs.js';
import { avatar, button, h, iconButton, lines, live } from '../../ui/dom.js';
import { field, form } from '../../ui/form.js';
import { icon } from '../../ui/icons.js';
import { t, tIn } from '../../ui/language.js';
import { attempt } from '../../ui/overlays.js';

/** @import {HouseSpeaker} from '../../wire.js' */

/** The speakers to list. One that is not running is listed only if it is shared. */
export const houseSpeakers = () =>
  sound.speaker?.house.filter((speaker) => speaker.is_running || !speaker.is_own || speaker.shared_with.length > 0) ??
  [];

/**
 * A speaker's name where it stands alone.
 * @param {string} name
 */
export const speakerTitle = (name) => (name === 'jam host' ? t('The host computer') : speakerName(name));

/**
 * The state of a speaker that plays this room.
 * @param {boolean} isMuted
 */
export const soundState = (isMuted) => (isMuted ? t('Muted') : t('Sound is on'));

/**
 * Whether a speaker plays the room that this page is in.
 * @param {HouseSpeaker} speaker
 */
const playsHere = ({ room, is_preparing: isPreparing }) => room !== '' && room === visit.code && !isPreparing;

/** @param {HouseSpeaker} speaker */
export function houseDevice(speaker) {
  const { id, name, is_running: isRunning } = speaker;
  const isOn = playsHere(speaker);

  const more = iconButton(
    'more',
    t('More for {{speaker}}', { speaker: speakerName(name) }),
    (event) => openMenu(event, speaker),
    {
      id: `more-${id}`,
    },
  );
  const label = lines(speakerTitle(name), stateOf(speaker), sharingOf(speaker));
  const head = h('div', isOn ? 'row current' : 'row', icon('speaker'), label, isRunning && mainAction(speaker), more);

  return h('li', 'house', head, isOn && h('div', 'level', icon('sound'), volumeSlider(speaker)));
}

/** @param {{id: string, name: string, volume: number, muted: boolean}} speaker */
export function volumeSlider({ id, name, volume, muted }) {
  const ariaLabel = t('Volume of {{speaker}}', { speaker: speakerName(name) });
  const slider = h('input', { type: 'range', id: `volume-${id}`, value: `${muted ? 0 : volume}`, ariaLabel });
  slider.onchange = () => sound.speaker?.setVolume(id, slider.valueAsNumber, false);
  return slider;
}

/** @param {HouseSpeaker} speaker */
function stateOf(speaker) {
  if (!speaker.is_running) return t('Not running');
  if (playsHere(speaker)) return soundState(speaker.muted);
  if (speaker.is_busy) return t('In use by {{name}}', { name: speaker.user });
  if (speaker.is_preparing) return t('Getting ready…');
  return speaker.is_yours ? t('Used for other music') : t('Silent');
}

/** @param {HouseSpeaker} speaker */
function sharingOf({ is_own: isOwn, owner, shared_with: users }) {
  if (!isOwn) return t('Shared by {{name}}', { name: owner });
  return users.length > 0 && t('Shared');
}

/** @param {HouseSpeaker} speaker */
function mainAction(speaker) {
  const { id } = speaker;
  const properties = { id: `use-${id}` };
  const stop = () => sound.speaker?.stop(id);
  if (speaker.is_own && speaker.is_borrowed) return button(t('Take back'), stop, properties);

  if (playsHere(speaker) || (speaker.is_yours && speaker.is_preparing)) {
    // A bridge in its own room is not in the list, and its devices have their own switches.
    const isListed = sound.speaker?.list.some((row) => row.house === id);
    return isListed && button(t('Stop'), stop, properties);
  }
  return button(t('Play there'), () => attempt(() => playOn(speaker, { also: false })), properties);
}

/**
 * @param {HouseSpeaker} speaker
 * @param {{also: boolean}} options `also` keeps the other speakers playing.
 */
async function playOn({ id, name, user, is_busy: takeOver }, { also }) {
  const about = t('{{name}} is using it, and will be told.', { name: user });
  if (takeOver && !(await confirm(t('Take over {{speaker}}?', { speaker: speakerName(name) }), about, t('Take over'))))
    return;
  await ensureRoom();
  sound.speaker?.send(id, { also, takeOver });
}

/**
 * @param {MouseEvent} event
 * @param {HouseSpeaker} speaker
 */
function openMenu(event, speaker) {
  const canPlay = speaker.is_running && !playsHere(speaker);
  const canStop = sound.speaker?.list.some((row) => row.house === speaker.id && row.sounds);
  menu(event, speakerTitle(speaker.name), [
    canPlay && { glyph: 'speaker', label: t('Also play there'), run: () => playOn(speaker, { also: true }) },
    canStop && { glyph: 'close', label: t('Stop'), run: () => sound.speaker?.stop(speaker.id) },
    speaker.is_own
      ? { glyph: 'people', label: t('Share…'), run: () => openSharing(speaker) }
      : { glyph: 'leave', label: t('Remove from my list'), run: () => giveUp(speaker) },
  ]);
}

/**
 * Gives up the use of a speaker that somebody else has shared.
 * @param {HouseSpeaker} speaker
 */
async function giveUp({ id, name, owner }) {
  const about = t('Only {{name}} can share it with you again.', { name: owner });
  if (!(await confirm(t('Remove {{name}}?', { name: speakerName(name) }), about, t('Remove')))) return;
  await changeShare(id, userName(), { withdraw: true });
}

/**
 * @param {string} speaker
 * @param {string} account
 * @param {{withdraw: boolean}} options
 */
async function changeShare(speaker, account, { withdraw }) {
  await rpc('Speakers/Share', { speaker, account, withdraw });
  await sound.speaker?.refresh();
}

/** @param {HouseSpeaker} speaker */
function openSharing({ id, name }) {
  const users = () => sound.speaker?.house.find((speaker) => speaker.id === id)?.shared_with ?? [];
  const row = (/** @type {string} */ user) => {
    const remove = () => attempt(() => changeShare(id, user, { withdraw: true }));
    return h(
      'li',
      'row',
      avatar(user),
      lines(user),
      button(tIn('access', 'Remove'), remove, { ariaLabel: tIn('access', 'Remove {{name}}', { name: user }) }),
    );
  };

  dialog(t('Share {{speaker}}', { speaker: speakerName(name) }), ({ signal }) => {
    const shareForm = form(
      async ({ account }) => {
        await changeShare(id, account, { withdraw: false });
        shareForm.reset();
      },
      field(t('Name of an account'), 'account', { pattern: '.*\\S.*' }),
      h('button', { className: 'primary', id: 'share-speaker' }, t('Share')),
    );
    return [
      h('p', 'quiet', t('They can play their own music on it and set its volume. You can take it back at any time.')),
      live(signal, users, () => users().map(row), h('ul', { id: 'shared-with' })),
      shareForm,
    ];
  });
}
