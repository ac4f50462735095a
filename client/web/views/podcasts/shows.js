// The user's podcasts and audiobooks, and the page of one of them.

import { reload } from '../../state/address.js';
import { events, rpc } from '../../state/app.js';
import { loadEpisode } from '../../state/current.js';
import { cover } from '../../ui/cover.js';
import { button, h, heading, lines, link, live, section } from '../../ui/dom.js';
import { counted } from '../../ui/format.js';
import { VirtualList } from '../../ui/list.js';
import { dialog } from '../../ui/overlays.js';
import { empty } from '../../ui/states.js';
import { libraryTabs } from '../library/browse.js';
import { banner } from '../library/item.js';
import { pathOf } from '../library/rows.js';
import { episodeRow, playButton, podcastNotFound, withPositions } from './episode.js';

/** @import {Episode, Show} from '../../types.js' */

const STARTED_SHOWN = 4;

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
  /** @type {Show[]} */
  let shows = [];
  /** @type {import('../../types.js').Source<Episode>} */
  const source = async (offset, limit) => {
    const page = await listEpisodes(id, limit, offset);
    if (offset === 0) shows = page.shows;
    return { rows: page.episodes, total: page.total };
  };
  const episodes = await new VirtualList({ signal, source, row: (episode) => episodeRow(episode, !id) }).start();
  episodes.element.id = 'episodes';
  events.addEventListener('positions', () => episodes.refresh(), { signal });

  if (!id) return overview(signal, shows, episodes.element);
  if (!shows[0]) return podcastNotFound();
  const head = await showHead(signal, shows[0]);
  return h('div', 'view', head, episodes.element);
}

/**
 * A show's banner, with a button that plays its next episode.
 * @param {AbortSignal} signal
 * @param {Show} show
 */
async function showHead(signal, show) {
  const next = await withPositions(signal, async () => {
    const { shows, episodes } = await listEpisodes(show.id, 1);
    return shows[0]?.next ? loadEpisode(shows[0].next) : (episodes[0] ?? null);
  });
  const title = () => next()?.song.title;
  return banner(
    showRow(show),
    show.book ? 'Audiobook' : 'Podcast',
    [show.author, counted(show.episodes, show.book ? 'part' : 'episode')],
    [playButton(signal, next), show.episodes > 1 && live(signal, title, title, h('bdi', 'small'))],
  );
}

/**
 * @param {AbortSignal} signal
 * @param {Show[]} shows
 * @param {HTMLElement} episodes
 */
async function overview(signal, shows, episodes) {
  const head = [heading('Library', button('Add', explainAdding, { glyph: 'add' })), libraryTabs('/podcasts')];
  if (shows.length === 0) {
    const actions = [button('Show me how', explainAdding, { className: 'primary' }), button('Check again', reload)];
    const about = 'Add them with the jam command, and listen here.';
    return h('div', 'view', head, empty('podcast', 'No podcasts or audiobooks yet', about, ...actions));
  }

  const started = await withPositions(signal, async () => (await listEpisodes('started', STARTED_SHOWN)).episodes);
  const resume = () => {
    const rows = started().map((episode) => episodeRow(episode, true));
    return rows.length > 0 && section('Continue listening', null, h('ul', { id: 'started' }, rows));
  };
  return h(
    'div',
    'view',
    head,
    live(signal, started, resume),
    section('Podcasts and audiobooks', null, h('ul', 'cards', shows.map(showCard))),
    section('Episodes', null, episodes),
  );
}

/** @param {Show} show */
function showCard(show) {
  const row = showRow(show);
  return h('li', 'card', link(pathOf(row), '', cover(row), lines(show.title, stateOf(show), show.author)));
}

/** @param {Show} show */
function stateOf({ unfinished, book }) {
  if (unfinished === 0) return 'Played';
  return book ? 'Audiobook' : `${unfinished} unplayed`;
}

function explainAdding() {
  const commands = {
    'Subscribe to a feed': 'jam podcast subscribe URL',
    'Fetch new episodes': 'jam podcast refresh',
    'Add an audiobook': 'jam podcast add FILE',
  };
  dialog('Add podcasts and audiobooks', () => [
    h('p', 'quiet', 'A feed’s address can hold a secret, so it stays on your computer. Log in there with jam login.'),
    ...Object.entries(commands).map(([label, command]) => h('p', 'field', label, h('code', '', command))),
  ]);
}
