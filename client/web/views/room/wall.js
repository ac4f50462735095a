// The wall: a read-only view for a TV, with the current song, the next songs, who is here, and a guest link.

import { isOnLan } from '../../net/lan.js';
import { linkSecret, roomCode } from '../../state/address.js';
import { changed, changes, nodes, player } from '../../state/app.js';
import { WALL_NAME } from '../../state/attendance.js';
import { asRow } from '../../state/catalog.js';
import { headcount } from '../../state/headcount.js';
import { preview, publicLink } from '../../state/links.js';
import { liveProblem, liveRow } from '../../state/live.js';
import { showOrder, watchOrder } from '../../state/order.js';
import { titleOf } from '../../state/queue.js';
import { wallInvite, wallKey } from '../../state/room-links.js';
import { headings, publicTitle } from '../../state/sections.js';
import { visit } from '../../state/visit.js';
import { waveformPeaks } from '../../state/waveform.js';
import { shownTitle } from '../../texts.js';
import { cover } from '../../ui/cover.js';
import { avatar, button, fill, h, lines, live, write } from '../../ui/dom.js';
import { parts, plural, t } from '../../ui/language.js';
import { qrCode } from '../../ui/share.js';
import { languagePicker } from '../language-picker.js';
import { wallRecap } from '../party/recap.js';
import { wallNews } from '../party/wall-news.js';
import { wallLyrics } from '../player/lyrics.js';
import { timeline, waveforms } from '../player/timeline.js';
import { requesterName } from './requester-name.js';
import { activity, soundOrigin } from './status.js';
import { stayAwake } from './stay-awake.js';

const CHECK_LINK_MS = 3_000;
const NEXT_SONGS = 3;
const AVATARS_MAX = 8;

const isOver = () => !!visit.state?.requests_closed && !visit.hasSound;
const isShut = () => visit.state?.settings.admit === 'off';
const addressKey = () => location.hash.match(/&wall=([0-9a-f]{64})/)?.[1];

/** @param {import('../../types.js').Context} context */
export async function wallView({ signal, id }) {
  const secret = linkSecret();
  // A member needs no invite, so a failure is ignored, and the room decides when the page connects.
  if (secret && nodes.person) await nodes.post('/web/accept', { invite: secret }).catch(() => {});
  else if (secret && nodes.needsLogin) await nodes.enter(WALL_NAME, secret);
  await visit.open(roomCode(id), { isWall: true });

  const root = h('div', { id: 'wall', className: 'bare' });
  if (signal.aborted) return root;
  waveforms.peaksOf = waveformPeaks(nodes, changed);
  const { upNext, ownerMessage } = orderParts(signal);
  const endKey = () => isOver() && visit.code;
  const coverKey = () => [currentRow().id, visit.live?.stream];
  fill(
    root,
    topBar(signal),
    live(signal, coverKey, () => cover(currentRow(), root), h('div', 'art')),
    currentSong(signal),
    upNext,
    ...guestLink(signal, secret),
    live(signal, endKey, () => isOver() && wallRecap(addressKey() ?? wallKey()), h('div', { id: 'wall-end' })),
    ownerMessage,
    wallNews(signal),
    stayAwake(signal),
  );
  return root;
}

/**
 * Keeps an element's text equal to the result of `read`.
 * @param {AbortSignal} signal
 * @param {() => string | undefined | null} read
 * @param {HTMLElement} element
 */
const liveText = (signal, read, element) => live(signal, read, read, element);

/** The live sound or the current song, or a placeholder if there is neither. */
const currentRow = () => liveRow() ?? (visit.current ? asRow(visit.current) : { type: 'song', id: '', title: '' });

/**
 * A list's title on the wall. A playlist that is named like a search keeps its name.
 * @param {string} title
 * @param {string} [kind]
 */
const wallTitle = (title, kind) => (kind === 'name' ? title : publicTitle(title));

/** @param {AbortSignal} signal */
function currentSong(signal) {
  const news = () =>
    [visit.state?.requests_closed && t('Last song'), liveProblem(), activity()].filter(Boolean).join(' · ');
  const isSearch = (/** @type {string} */ title) => wallTitle(title, visit.state?.list?.title_kind) !== title;
  const remarks = () => [soundOrigin(isSearch), visit.playing.entry?.note].filter(Boolean).join(' · ');
  return h(
    'div',
    'song',
    liveText(signal, news, h('p', { className: 'news', role: 'status' })),
    liveText(signal, () => shownTitle(currentRow()) || t('Nothing is playing'), h('h2', { id: 'title', dir: 'auto' })),
    liveText(signal, () => currentRow().artist, h('p', { className: 'by', dir: 'auto' })),
    liveText(signal, remarks, h('p', 'quiet')),
    wallLyrics(signal),
    timeline(signal),
  );
}

/**
 * The next songs, and the line that the owner has set for the wall. That line stays while the wall has no connection.
 * @param {AbortSignal} signal
 */
function orderParts(signal) {
  const upNext = h('ul', 'next');
  const ownerMessage = h('p', { id: 'wall-text', dir: 'auto' });
  const isNew = changes();
  let latestLoad = 0;
  const load = async () => {
    const thisLoad = ++latestLoad;
    const order = await showOrder(0, NEXT_SONGS);
    if (thisLoad !== latestLoad) return;
    if (order.isWhole) write(ownerMessage, order.wall_text);

    const list = order.list && { ...order.list, title: wallTitle(order.list.title, order.list.title_kind) };
    const titles = order.isWhole ? headings({ ...order, list }) : [{ title: t('Up next'), at: 0 }];
    if (!isNew([order.rows, titles])) return;

    const items = order.rows.map((row) => {
      const title = titles.find(({ at }) => at === row.at)?.title;
      const names = lines(
        titleOf(row),
        row.upvotes > 0 && `▲ ${row.upvotes}`,
        row.section !== 'list' && requesterName(row.by),
        row.song.artist,
      );
      return h('li', '', title && h('h2', 'eyebrow', title), cover(row.song), names);
    });
    fill(upNext, items);
  };

  watchOrder(signal, load);
  load();
  return { upNext, ownerMessage };
}

/** @param {AbortSignal} signal */
function topBar(signal) {
  const isPerson = (/** @type {string} */ name) =>
    !visit.state?.members.some((member) => member.is_wall && member.person.name === name);
  const names = () => {
    const { listeners = [], away_names: away = [] } = visit.room?.here ?? {};
    return [...new Set([...listeners.map(({ user }) => user), ...away])].filter(isPerson).slice(0, AVATARS_MAX);
  };
  const isSilent = () => ['remote', 'blocked'].includes(player.state);
  const toggleSound = () => (isSilent() ? player.listen() : player.stopListening());
  return h(
    'div',
    'top',
    liveText(signal, () => visit.state?.name, h('h1', { dir: 'auto' })),
    languagePicker(),
    live(signal, isSilent, () => button(isSilent() ? t('Play sound here') : t('Stop sound here'), toggleSound)),
    live(signal, names, () => names().map(avatar), h('div', 'faces')),
    liveText(signal, () => plural(headcount(visit.room?.here), '{{count}} here', '{{count}} here'), h('span', '')),
  );
}

/**
 * The guest link, or null if none works. It never grants more than a guest's rights. Its `secret` is empty if the room
 * needs no invite, and only the standing link has a short `code`.
 * @param {string} secret The invite with which the wall was opened.
 * @returns {Promise<{secret: string, code?: string | null} | null>}
 */
async function guestInvite(secret) {
  const keyInAddress = addressKey();
  if (!keyInAddress && secret) {
    const { invite } = await preview(secret);
    if (['guest', 'listener'].includes(invite?.role ?? '')) return { secret };
  }

  const key = keyInAddress ?? wallKey();
  if (key) {
    const shown = await wallInvite(key);
    return shown.secret ? { secret: shown.secret, code: shown.code } : null;
  }

  return nodes.needsLogin || visit.state?.settings.access === 'private' ? null : { secret: '' };
}

/**
 * The guest link as a QR code and as text. It is checked periodically, since it can end or be replaced.
 * @param {AbortSignal} signal
 * @param {string} secret
 */
function guestLink(signal, secret) {
  const figure = h('figure', { id: 'wall-invite' });
  const address = h('p', { id: 'wall-address' });
  let isNew = changes();

  const check = async () => {
    if (signal.aborted) return;
    try {
      const invite = isShut() ? null : await guestInvite(secret);
      const base = await publicLink('');
      const fragment = invite?.secret ? `#${invite.secret}` : '';
      const url = invite && `${base}/j/${visit.code}${fragment}`;
      const caption = url ? t('Scan to join') : whyNoLink();
      if (isNew([url, invite?.code, caption])) {
        fill(figure, url && (await qrCode(url)), h('figcaption', '', caption));
        fill(address, url && (invite.code ? howToJoinByCode(base, invite.code) : howToJoin(url)));
      }
    } catch {
      // The wall already shows connection trouble. Forgetting the URL makes the next check draw again.
      isNew = changes();
    }
    setTimeout(check, CHECK_LINK_MS);
  };

  check();
  return [figure, address];
}

const whyNoLink = () =>
  isShut() ? t('The host admits no more people.') : t('The guest link has ended. The host can replace it in Jam.');

/**
 * A browser assumes `http://`, so nobody has to type it.
 * @param {string} url
 */
const asTyped = (url) => url.replace(/^http:\/\//, '');

/** @param {string} url */
function howToJoin(url) {
  const address = h('b', '', asTyped(url));
  return isOnLan(url)
    ? parts('Join the host’s Wi-Fi first. Then scan the QR code, or type {{address}}', { address })
    : parts('Scan the QR code, or type {{address}}', { address });
}

/**
 * @param {string} base The app's public URL.
 * @param {string} code
 */
function howToJoinByCode(base, code) {
  const scan = isOnLan(base) ? t('Join the host’s Wi-Fi first. Then scan the QR code.') : t('Scan the QR code.');
  const type = parts('Or go to {{address}} and type {{code}}', {
    address: h('b', '', asTyped(`${base}/join`)),
    code: h('b', { id: 'wall-code' }, code),
  });
  return [scan, ' ', h('span', 'by-code', type)];
}
