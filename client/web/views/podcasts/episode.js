// An episode or a part of a book: its row, its menu and its page.

import { isAlone } from '../../local/routing.js';
import { add, mayAdd } from '../../state/adding.js';
import { go } from '../../state/address.js';
import { changed, changes, events, isGuest, watch } from '../../state/app.js';
import { setPosition } from '../../state/bookmarks.js';
import { loadEpisode } from '../../state/current.js';
import { deck } from '../../state/deck.js';
import { isCurrent, playEpisode, playEpisodeHere } from '../../state/episodes.js';
import { visit } from '../../state/visit.js';
import { cover } from '../../ui/cover.js';
import { button, fill, h, iconButton, lines, link, live } from '../../ui/dom.js';
import { icon } from '../../ui/icons.js';
import { attempt, menu } from '../../ui/overlays.js';
import { empty } from '../../ui/states.js';
import { banner } from '../library/item.js';
import { pathOf } from '../library/rows.js';
import { episodeDetails } from './details.js';
import { remaining } from './started.js';

/** @import {Episode} from '../../types.js' */

/** @param {Episode} episode */
const showPath = ({ song }) => pathOf({ type: 'podcasts', id: song.album_id ?? '' });

/** @param {Episode} episode */
const published = ({ published_unix: unix }) =>
  unix > 0 && new Date(unix * 1000).toLocaleDateString(undefined, { dateStyle: 'medium' });

/** @param {Episode} episode */
const verb = (episode) => (visit.isJam ? 'Add' : episode.position_ms > 0 ? 'Resume' : 'Play');

export const missing = () =>
  empty(
    'podcast',
    'This is not among your podcasts',
    'It was removed, or belongs to somebody else.',
    link('/podcasts', 'button primary', 'Podcasts'),
  );

/** @param {MouseEvent} event @param {Episode} episode */
export function episodeMenu(event, episode) {
  const { song, finished, position_ms: positionMs } = episode;
  event.preventDefault();
  menu(event, song.title, [
    mayAdd('now') &&
      !isCurrent(episode) && [
        'play',
        'Play now',
        () => (visit.isJam ? add(song, { when: 'now' }) : playEpisode(episode)),
      ],
    !isAlone() && !isGuest() && ['podcast', 'Play on this device only', () => playEpisodeHere(episode)],
    mayAdd('next') && ['skip', 'Play next', () => add(song, { when: 'next' })],
    mayAdd() && ['queue', 'Add to the queue', () => add(song)],
    !finished && ['check', 'Mark as played', () => setPosition(song.id, { position_ms: song.length_ms })],
    (finished || positionMs > 0) && ['history', 'Mark as unplayed', () => setPosition(song.id, { clear: true })],
    ['podcast', episode.book ? 'Go to the book' : 'Go to the podcast', () => go(showPath(episode))],
  ]);
}

/** @param {Episode} episode @param {boolean} namesShow */
export function episodeRow(episode, namesShow) {
  const { song, position_ms: value } = episode;
  const more = (/** @type {MouseEvent} */ event) => episodeMenu(event, episode);
  const names = lines(song.title, remaining(episode), namesShow && song.album, published(episode));
  if (value > 0) names.append(h('progress', { max: song.length_ms || 1, value, ariaHidden: 'true' }));
  return h(
    'li',
    { className: episode.finished ? 'row quiet' : 'row', oncontextmenu: more },
    link(pathOf({ type: 'episode', id: song.id }), 'main', cover({ ...song, type: 'podcasts' }), names),
    rowButton(episode),
    iconButton('more', `More about ${song.title}`, more),
  );
}

/** What a button does with an episode now, if anything. @param {Episode} episode */
function actionOf(episode) {
  if (isCurrent(episode)) return deck().may('pause') && (deck().isPlaying ? 'Pause' : 'Resume');
  return mayAdd() && verb(episode);
}

/** @param {string} action */
const glyphOf = (action) => (action === 'Pause' ? 'pause' : action === 'Add' ? 'add' : 'play');

/** @param {Episode} episode */
const act = (episode) => attempt(() => (isCurrent(episode) ? deck().toggle() : playEpisode(episode)));

/** A row has no signal that would end a watch of its own. @type {WeakMap<Element, () => void>} */
const redraws = new WeakMap();
watch(undefined, () => {
  for (const element of document.getElementsByClassName('episode-play')) redraws.get(element)?.();
});

/** @param {Episode} episode */
function rowButton(episode) {
  const element = iconButton('play', '', () => act(episode), { className: 'episode-play' });
  const isNew = changes();
  const draw = () => {
    const action = actionOf(episode);
    if (!isNew(action)) return;
    element.hidden = !action;
    if (!action) return;
    element.title = `${action} ${episode.song.title}`;
    element.ariaLabel = element.title;
    fill(element, icon(glyphOf(action)));
  };
  redraws.set(element, draw);
  draw();
  return element;
}

/** The main button of a page. @param {AbortSignal} signal @param {() => Episode | null} read */
export function playButton(signal, read) {
  const label = () => {
    const episode = read();
    return episode && actionOf(episode);
  };
  const press = () => {
    const episode = read();
    if (episode) act(episode);
  };
  return live(signal, label, () => {
    const text = label();
    return text && button(text, press, { id: 'play-all', className: 'primary large', glyph: glyphOf(text) });
  });
}

/**
 * Loads something now, and again whenever this page saves a position. If that fails, the last value stays.
 * @template Value
 * @param {AbortSignal} signal
 * @param {() => Promise<Value>} load
 */
export async function withPositions(signal, load) {
  let value = await load();
  const again = async () => {
    value = await load().catch(() => value);
    changed();
  };
  events.addEventListener('positions', again, { signal });
  return () => value;
}

/** @param {import('../../types.js').Context} context */
export async function episodeView({ signal, id }) {
  const latest = await withPositions(signal, () => loadEpisode(id));
  const episode = latest();
  if (!episode) return missing();
  const left = () => remaining(latest() ?? episode);
  const { song, book } = episode;
  const details = [song.album && link(showPath(episode), 'strong', song.album), published(episode)];
  const head = banner(
    { ...song, type: 'podcasts' },
    book ? 'Audiobook' : 'Episode',
    [...details, live(signal, left, left, h('span', ''))],
    [playButton(signal, latest), iconButton('more', 'More', (event) => episodeMenu(event, latest() ?? episode))],
  );
  return h('div', 'view', head, episodeDetails(signal, episode));
}
