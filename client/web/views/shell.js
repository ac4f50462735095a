// The frame around every view: navigation, the room's header, notices, the queue panel and the player.

import { keep, recall } from '../kept.js';
import { currentPath } from '../state/address.js';
import { changed, events, hasAccount, isGuest, nodes, offline, player, rpc, userName, watch } from '../state/app.js';
import { decks, queuePath } from '../state/deck.js';
import { liveProblem, upgradeAdvice } from '../state/live.js';
import { sound } from '../state/sound.js';
import { visit } from '../state/visit.js';
import { links, speakerName } from '../texts.js';
import { avatar, button, h, iconButton, isFramed, link, live, write } from '../ui/dom.js';
import { icon } from '../ui/icons.js';
import { attempt, toasts } from '../ui/overlays.js';
import { later } from '../ui/states.js';
import { lazy } from './lazy.js';
import { navigation } from './navigation.js';
import { isExpanded, playerBar, queueContent } from './player/player.js';
import { activity, notices, stepLabel } from './room/status.js';

/** Each status makes a node ask all the others. */
const SPLIT_POLL_MS = 30_000;

const wide = matchMedia('(min-width: 1180px)');
wide.onchange = changed;

export function shell() {
  const outlet = h('main', { id: 'view', className: 'scroller', tabIndex: -1 });
  // Below the view, so that other people's actions move nothing under a finger.
  const news = h('p', { id: 'activity', role: 'status' });
  const parts = [navigation(), h('div', { id: 'center' }, header(), outlet, news), queuePanel()];
  watch(undefined, () => {
    write(news, visit.isJam && !decks.local ? activity() : '');
    for (const part of parts) part.inert = isExpanded();
  });
  takeDrops();
  return { root: h('div', { id: 'app' }, parts, playerBar(), toasts), outlet };
}

/** The room's name, and below it the state of the sound if that is news. */
function roomTitle() {
  const name = h('b', { id: 'room-name', dir: 'auto' });
  const onclick = () => attempt(async () => (await lazy.switcher()).openSwitcher());
  const switcher = h('button', { id: 'switch-room', ariaHasPopup: 'dialog', onclick }, name, icon('down'));
  const step = button('', () => attempt(async () => (await lazy.devices()).openDevices()), {
    id: 'step',
    className: 'state',
  });
  watch(undefined, () => {
    const [{ local }, elsewhere] = [decks, !decks.local && sound.elsewhere];
    const state = local?.isBuffering ? 'starved' : sound.state;
    const label = stepLabel(state, state === 'playing' ? player.boundNs() : null);
    const speakers = sound.speaker?.list.filter((it) => it.sounds && it.room === visit.code).length ?? 0;
    const hasCompany = visit.isJam || (!local && (elsewhere || speakers > 1));
    write(name, visit.state?.name || (isGuest() ? 'Jams' : 'My music'));
    if (local && !local.isBuffering) label.text = 'Playing something else here';
    else if (state === 'remote') label.text = 'This device is silent';
    const more = speakers > 1 ? ` and ${speakers - 1} more` : '';
    write(step, elsewhere ? `Sound on ${speakerName(elsewhere.name)}${more}` : label.text);
    step.title = label.title ?? '';
    [step.dataset.state, step.hidden] = [label.state, !hasCompany && !['starved', 'blocked'].includes(state)];
  });
  return h('div', 'lines', switcher, step);
}

function header() {
  const invite = () => attempt(async () => (await lazy.switcher()).invite());
  const inbox = h('div', { id: 'inbox-slot', className: 'contents' });
  const actions = live(
    undefined,
    () => [visit.may('invite'), visit.isJam, userName()],
    () => [
      visit.may('invite') &&
        button(visit.isJam ? 'Invite' : 'Start a jam', invite, { id: 'open-invite', glyph: 'people' }),
      inbox,
      Object.assign(link('/account', 'me', avatar(userName())), { id: 'open-account', ariaLabel: 'Your account' }),
    ],
  );
  const trouble = h('p', { id: 'trouble', className: 'notice problem', role: 'status' });
  const listen = button('Tap to hear the music', () => sound.listen(), {
    id: 'listen',
    className: 'primary notice',
    glyph: 'sound',
  });
  watch(undefined, () => {
    write(trouble, nodes.proxyProblem || (links[offline.isOn ? 'offline' : visit.trouble] ?? ''));
    const wasListening =
      player.state === 'remote' && !!recall('listens') && !sound.elsewhere && visit.isPlaying && visit.hasSound;
    const isMissingOut = sound.isInterrupted && visit.hasSound;
    listen.hidden =
      !visit.state || !(wasListening || sound.state === 'blocked' || isMissingOut || sound.speaker?.needsTap);
  });
  notices.append(trouble, splitWarning(), listen, liveNotice());
  const back = iconButton('left', 'Back', () => history.back());
  watch(undefined, () => {
    back.hidden = !/^\/(album|artist|genre|song|playlist|similar|mix|podcasts|episode|people)\/|^\/lyrics/.test(
      currentPath(),
    );
  });
  return h('header', '', h('div', 'bar', back, roomTitle(), actions), notices);
}

/** Only a DJ can do something about players that are too old. Others see them under *Who’s here*. */
function liveNotice() {
  const notice = h('p', { id: 'live-notice', className: 'notice problem', role: 'status' });
  watch(undefined, () => write(notice, liveProblem() || (visit.isDj ? upgradeAdvice() : '')));
  return notice;
}

/** Says that a recovery has left two clusters with this party. Guests cannot act on it, and may be many. */
function splitWarning() {
  const warning = h('p', { id: 'split', className: 'notice problem', role: 'status' });
  let dueMs = 0;
  watch(undefined, async () => {
    if (!hasAccount() || offline.isOn) return write(warning, '');
    if (!isFramed() || performance.now() < dueMs) return;
    dueMs = performance.now() + SPLIT_POLL_MS;
    // The notice above it reports nodes that do not answer.
    const status = await rpc('Cluster/Status').catch(() => null);
    if (status) write(warning, status.split_warning ?? '');
  });
  return warning;
}

function queuePanel() {
  const panel = h('aside', { id: 'panel', className: 'scroller', ariaLabel: 'Queue' });
  const isShown = () =>
    wide.matches &&
    !!(decks.local ?? visit.state) &&
    !visit.isWall &&
    !isExpanded() &&
    recall('panel') !== 'off' &&
    currentPath() !== queuePath();
  events.addEventListener('panel', () => {
    if (wide.matches) keep('panel', recall('panel') === 'off' ? 'on' : 'off');
    else document.getElementById('tab-queue')?.click();
    changed();
  });
  let life = new AbortController();
  return live(
    undefined,
    () => isShown() && queuePath(),
    () => {
      life.abort();
      life = new AbortController();
      const { signal } = life;
      panel.hidden = !isShown();
      return isShown() && later(() => queueContent(signal));
    },
    panel,
  );
}

/** The overlay is the target of a drag: a drop on an element that a view has just replaced would not bubble. */
function takeDrops() {
  /** @type {EventTarget | null} */
  let target = null;
  /** @param {DragEvent} event */
  const follow = (event) => {
    if (!event.dataTransfer?.types.includes('Files')) return;
    event.preventDefault();
    // The next element is entered before the previous one is left.
    if (event.type === 'dragleave' && event.target !== target) return;
    target = event.target;
    document.body.classList.toggle('dropping', ['dragenter', 'dragover'].includes(event.type));
    if (event.type !== 'drop') return;
    // The items are gone once this handler returns.
    const dropped = [...event.dataTransfer.items].flatMap((item) => {
      const entry = item.webkitGetAsEntry();
      return (entry?.isDirectory ? entry : item.getAsFile()) ?? [];
    });
    attempt(async () => (await lazy.uploads()).uploadAll(dropped, currentPath().startsWith('/library') && !isGuest()));
  };
  document.ondragenter = document.ondragover = document.ondragleave = document.ondrop = follow;
  // A drag fires no pointer events, so it has ended.
  addEventListener('pointermove', () => document.body.classList.toggle('dropping', false));
}
