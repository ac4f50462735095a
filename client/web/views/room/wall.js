// A read-only view for a TV: the song, what follows, who is here, and a guest link.

import { isOnLan } from '../../net/lan.js';
import { linkSecret, roomCode } from '../../state/address.js';
import { changes, nodes, player } from '../../state/app.js';
import { asRow } from '../../state/catalog.js';
import { preview, publicLink, wallKey, wallSecret } from '../../state/links.js';
import { liveProblem, liveRow } from '../../state/live.js';
import { showOrder, watchOrder } from '../../state/order.js';
import { titleOf } from '../../state/queue.js';
import { headings } from '../../state/sections.js';
import { visit } from '../../state/visit.js';
import { cover } from '../../ui/cover.js';
import { avatar, button, fill, h, lines, live, write } from '../../ui/dom.js';
import { qrCode } from '../../ui/share.js';
import { wallRecap } from '../party/recap.js';
import { wallNews } from '../party/wall-news.js';
import { wallLyrics } from '../player/lyrics.js';
import { timeline } from '../player/timeline.js';
import { activity, headcount, origin } from './status.js';

const CHECK_LINK_MS = 3_000;
const NEXT_SONGS = 3;

const isOver = () => !!visit.state?.requests_closed && !visit.hasSound;

/** @param {import('../../types.js').Context} context */
export async function wallView({ signal, id }) {
  const secret = linkSecret();
  // A member needs no invite, so if this fails the room still decides.
  if (secret && nodes.person) await nodes.post('/web/accept', { invite: secret }).catch(() => {});
  else if (secret && nodes.needsLogin) await nodes.enter('Wall screen', secret);
  await visit.open(roomCode(id), { isWall: true });
  const root = h('div', { id: 'wall', className: 'bare' });
  if (signal.aborted) return root;
  const row = () => liveRow() ?? (visit.current ? asRow(visit.current) : { type: 'song', id: '', title: '' });
  fill(
    root,
    topBar(signal),
    live(
      signal,
      () => [row().id, visit.live?.stream],
      () => cover(row(), root),
      h('div', 'art'),
    ),
    h(
      'div',
      'song',
      text(
        signal,
        () => [visit.state?.requests_closed && 'Last song', liveProblem(), activity()].filter(Boolean).join(' · '),
        h('p', { className: 'news', role: 'status' }),
      ),
      text(signal, () => row().title || 'Nothing is playing', h('h2', { id: 'title', dir: 'auto' })),
      text(signal, () => row().artist, h('p', { className: 'by', dir: 'auto' })),
      text(signal, () => [origin(), visit.playing.entry?.note].filter(Boolean).join(' · '), h('p', 'quiet')),
      wallLyrics(signal),
      timeline(signal),
    ),
    upNext(signal),
    ...guestLink(signal, secret),
    live(signal, isOver, () => isOver() && wallRecap(), h('div', { id: 'wall-end' })),
    ownersText(signal),
    wallNews(signal),
    stayAwake(signal),
  );
  return root;
}

/** @param {AbortSignal} signal @param {() => string | undefined | null} read @param {HTMLElement} element */
const text = (signal, read, element) => live(signal, read, read, element);

/** @param {AbortSignal} signal */
function upNext(signal) {
  const [root, isNew] = [h('ul', 'next'), changes()];
  let loads = 0;
  const load = async () => {
    const own = ++loads;
    const order = await showOrder(0, NEXT_SONGS);
    const titles = order.isWhole ? headings(order) : [{ title: 'Up next', at: 0 }];
    if (own !== loads || !isNew([order.rows, titles])) return;
    const items = order.rows.map((row) => {
      const title = titles.find(({ at }) => at === row.at)?.title;
      const names = lines(
        titleOf(row),
        row.upvotes > 0 && `▲ ${row.upvotes}`,
        row.section !== 'list' && row.by,
        row.song.artist,
      );
      return h('li', '', title && h('h2', 'eyebrow', title), cover(row.song), names);
    });
    fill(root, items);
  };
  watchOrder(signal, load);
  load();
  return root;
}

/** It stays while the wall has no connection. @param {AbortSignal} signal */
function ownersText(signal) {
  const root = h('p', { id: 'wall-text', dir: 'auto' });
  let loads = 0;
  const load = async () => {
    const own = ++loads;
    const order = await showOrder(0, NEXT_SONGS);
    // An older node sends no text.
    if (own === loads && order.isWhole) write(root, order.wall_text ?? '');
  };
  watchOrder(signal, load);
  load();
  return root;
}

/** @param {AbortSignal} signal */
function topBar(signal) {
  const names = () => [...new Set(visit.room?.here.listeners.map(({ user }) => user))].slice(0, 8);
  const isSilent = () => ['remote', 'blocked'].includes(player.state);
  return h(
    'div',
    'top',
    text(signal, () => visit.state?.name, h('h1', { dir: 'auto' })),
    live(signal, isSilent, () =>
      button(isSilent() ? 'Play sound here' : 'Stop sound here', () =>
        isSilent() ? player.listen() : player.stopListening(),
      ),
    ),
    live(signal, names, () => names().map(avatar), h('div', 'faces')),
    text(signal, () => `${headcount()} here`, h('span', '')),
  );
}

/** The fragment of the link to show, or null. It never carries more than a guest's rights. @param {string} secret */
async function guestFragment(secret) {
  const key = location.hash.match(/&wall=([0-9a-f]{64})/)?.[1];
  if (!key && secret && ['guest', 'listener'].includes((await preview(secret)).invite?.role ?? '')) return `#${secret}`;
  const shared = key ?? wallKey();
  if (shared) return wallSecret(shared).then((found) => found && `#${found}`);
  return nodes.needsLogin || visit.state?.settings.access === 'private' ? null : '';
}

/** @param {AbortSignal} signal @param {string} secret */
function guestLink(signal, secret) {
  const figure = h('figure', { id: 'wall-invite' });
  const address = h('p', { id: 'wall-address' });
  let isNew = changes();
  const check = async () => {
    if (signal.aborted) return;
    try {
      const fragment = await guestFragment(secret);
      const url = fragment !== null && (await publicLink(`/j/${visit.code}${fragment}`));
      const caption = url ? 'Scan to join' : 'The guest link has ended. The host can replace it in Jam.';
      if (isNew(url)) {
        fill(figure, url && (await qrCode(url)), h('figcaption', '', caption));
        fill(address, url && howToJoin(url));
      }
    } catch {
      // The wall already shows connection trouble.
      isNew = changes();
    }
    setTimeout(check, CHECK_LINK_MS);
  };
  check();
  return [figure, address];
}

/** @param {string} url */
const howToJoin = (url) => [
  isOnLan(url) ? 'Join the host’s Wi-Fi first. Then scan the code, or type ' : 'Scan the code, or type ',
  h('b', '', url.replace(/^http:\/\//, '')),
];

/** Plain HTTP has no wake lock, but browsers keep the screen on for a large video that plays. @param {AbortSignal} signal */
function stayAwake(signal) {
  if (navigator.wakeLock) {
    // The lock ends whenever the page is hidden, and a battery saver may refuse it.
    const lock = () =>
      navigator.wakeLock.request('screen').then(
        (held) => signal.addEventListener('abort', () => held.release()),
        () => {},
      );
    document.addEventListener('visibilitychange', lock, { signal });
    lock();
    return null;
  }
  const canvas = h('canvas', { width: 16, height: 9 });
  const pen = canvas.getContext('2d');
  const timer = setInterval(() => pen?.fillRect(0, 0, 16, 9), 1_000);
  signal.addEventListener('abort', () => clearInterval(timer));
  return h('video', {
    srcObject: canvas.captureStream?.(),
    muted: true,
    autoplay: true,
    playsInline: true,
    ariaHidden: 'true',
  });
}
