// The user's podcasts and audiobooks, and the page of one of them.

import { reload } from '../../state/address.js';
import { events, isGuest, rpc } from '../../state/app.js';
import { loadEpisode } from '../../state/current.js';
import { visit } from '../../state/visit.js';
import { cover } from '../../ui/cover.js';
import { showTitle } from '../../ui/default-names.js';
import { button, h, heading, iconButton, lines, link, live, section } from '../../ui/dom.js';
import { plural, t, tIn } from '../../ui/language.js';
import { VirtualList } from '../../ui/list.js';
import { empty } from '../../ui/states.js';
import { libraryTabs } from '../library/browse.js';
import { banner } from '../library/item.js';
import { pathOf } from '../library/rows.js';
import { addPodcasts } from './adding.js';
import { episodeRow, playButton, podcastNotFound, withPositions } from './episode.js';
import { announceChange, listSubscriptions, podcastsMenu, showMenu, subscriptionState } from './subscription.js';

/** @import {Episode, Show, Subscription} from '../../types.js' */

/**
 * A show, with its subscription if the cluster keeps that.
 * @typedef {{show: Show, subscription?: Subscription}} Shelved
 */

const STARTED_SHOWN = 4;
/** How often a view looks for new episodes while the cluster fetches some. */
const BUSY_POLL_MS = 1_500;

/**
 * @param {string} id A show's id, `started`, or an empty string for all shows.
 * @param {number} limit
 * @returns {Promise<{shows: Show[], episodes: Episode[], total: number}>}
 */
const listEpisodes = (id, limit, offset = 0) => rpc('Podcasts/List', { id, offset, limit });

/**
 * @param {Show} show
 * @returns {import('../../types.js').Row}
 */
const showRow = ({ id, title, cover }) => ({ type: 'podcasts', id, title, cover });

/**
 * The page of one show, or the overview if there is no id.
 * @param {import('../../types.js').Context} context
 */
export async function podcastsView({ signal, id }) {
  /** @type {import('../../types.js').Source<Episode>} */
  const source = async (offset, limit) => {
    const page = await listEpisodes(id, limit, offset);
    return { rows: page.episodes, total: page.total };
  };
  const shelf = await withPositions(signal, () => loadShelf(id));
  const episodes = await new VirtualList({ signal, source, row: (episode) => episodeRow(episode, !id) }).start();
  episodes.element.id = 'episodes';
  events.addEventListener('positions', () => episodes.refresh(), { signal });
  followFetching(signal, shelf, episodes);

  if (!id) return overview(signal, shelf, episodes.element);
  const [first] = shelf();
  if (!first) return podcastNotFound();
  const head = await showHead(signal, () => shelf()[0] ?? first);
  return h('div', 'view', head, episodes.element);
}

/**
 * The shows that `id` selects, and the subscriptions among them that have no episode yet.
 * @param {string} id
 * @returns {Promise<Shelved[]>}
 */
async function loadShelf(id) {
  // The subscriptions come first, so that a refresh that has ended is listed with all its episodes.
  const subscriptions = await listSubscriptions();
  const { shows } = await listEpisodes(id, 1);

  const waiting = subscriptions.filter(({ show }) => (!id || show === id) && shows.every((it) => it.id !== show));
  const nothing = { book: false, cover: '', episodes: 0, unfinished: 0, next: '', subscribed_on: '' };
  const emptyShows = waiting.map(({ show, key, title, author }) => ({ ...nothing, id: show, key, title, author }));
  return [...emptyShows, ...shows].map((show) => ({
    show,
    subscription: subscriptions.find((subscription) => subscription.show === show.id),
  }));
}

/**
 * Shows episodes as the cluster fetches them.
 * @param {AbortSignal} signal
 * @param {() => Shelved[]} shelf
 * @param {{total: number}} list
 */
function followFetching(signal, shelf, list) {
  let wasBusy = false;
  const look = () => {
    const isBusy = shelf().some(({ subscription }) => subscription?.busy);
    // An empty list loads nothing by itself.
    const isOutdated = list.total === 0 && shelf().some(({ show }) => show.episodes > 0);
    if (isOutdated && !document.querySelector('dialog')) reload();
    else if (isBusy || wasBusy) announceChange();
    wasBusy = isBusy;
  };
  const timer = setInterval(look, BUSY_POLL_MS);
  signal.addEventListener('abort', () => clearInterval(timer));
  if (signal.aborted) clearInterval(timer);
}

/**
 * A show's banner, with a button that plays its next episode, and the state of its subscription.
 * @param {AbortSignal} signal
 * @param {() => Shelved} read
 */
async function showHead(signal, read) {
  const { show } = read();
  const next = await withPositions(signal, async () => {
    const { shows, episodes } = await listEpisodes(show.id, 1);
    return shows[0]?.next ? loadEpisode(shows[0].next) : (episodes[0] ?? null);
  });
  const title = () => next()?.song.title;
  const size = () =>
    show.book
      ? plural(read().show.episodes, '{{count}} part', '{{count}} parts')
      : plural(read().show.episodes, '{{count}} episode', '{{count}} episodes');
  const openMenu = (/** @type {MouseEvent} */ event) => showMenu(event, show, read().subscription);

  const head = banner(
    showRow(show),
    show.book ? t('Audiobook') : t('Podcast'),
    [show.author, live(signal, size, size, h('span', ''))],
    [
      playButton(signal, next),
      // Shows of the shared library have no key.
      show.key && iconButton('more', t('More'), openMenu, { id: 'show-menu' }),
      show.episodes > 1 && live(signal, title, title, h('bdi', 'small')),
    ],
  );
  const subscription = () => read().subscription;
  return [head, live(signal, subscription, () => subscriptionState(subscription()))];
}

/**
 * @param {AbortSignal} signal
 * @param {() => Shelved[]} shelf
 * @param {HTMLElement} episodes
 */
async function overview(signal, shelf, episodes) {
  const subscriptions = () => shelf().flatMap(({ subscription }) => subscription ?? []);
  const openMenu = (/** @type {MouseEvent} */ event) => podcastsMenu(event, subscriptions());
  const actions = [
    !isGuest() && button(t('Add'), addPodcasts, { id: 'add-podcasts', glyph: 'add' }),
    subscriptions().length > 0 && iconButton('more', t('More'), openMenu, { id: 'podcasts-menu' }),
  ];
  const head = [heading(t('Library'), ...actions), libraryTabs('/podcasts')];
  if (shelf().length === 0) return h('div', 'view', head, nothingYet());

  const started = await withPositions(signal, async () => (await listEpisodes('started', STARTED_SHOWN)).episodes);
  const key = () => [started(), visit.isParty, visit.room?.you, isGuest()];
  const resume = () => {
    const rows = started().map((episode) => episodeRow(episode, true));
    return rows.length > 0 && section(t('Continue listening'), null, h('ul', { id: 'started' }, rows));
  };
  const cards = live(signal, shelf, () => shelf().map(showCard), h('ul', 'cards'));
  return h(
    'div',
    'view',
    head,
    live(signal, key, resume),
    section(t('Podcasts and audiobooks'), null, cards),
    section(t('Episodes'), null, episodes),
  );
}

function nothingYet() {
  const title = t('No podcasts or audiobooks yet');
  if (isGuest()) return empty('podcast', title, t('Podcasts need an account.'));

  const add = button(t('Add a podcast'), addPodcasts, { className: 'primary' });
  const about = t('Subscribe to a feed, import an OPML file, or upload an audiobook.');
  return empty('podcast', title, about, add, button(t('Check again'), reload));
}

/** @param {Shelved} shelved */
function showCard(shelved) {
  const { show } = shelved;
  const row = showRow(show);
  return h('li', 'card', link(pathOf(row), '', cover(row), lines(showTitle(show), stateOf(shelved), show.author)));
}

/** @param {Shelved} shelved */
function stateOf({ show: { episodes, unfinished, book }, subscription }) {
  if (subscription?.busy) return t('Fetching episodes…');
  if (subscription?.problem) return t('Refresh failed');
  if (episodes === 0) return plural(0, '{{count}} episode', '{{count}} episodes');
  if (unfinished === 0) return tIn('episode', 'Played');
  return book ? t('Audiobook') : plural(unfinished, '{{count}} unplayed', '{{count}} unplayed');
}
