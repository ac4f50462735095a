// The user's podcasts and audiobooks, and the page of one of them.

import { reload } from '../../state/address.js';
import { events, isGuest, rpc } from '../../state/app.js';
import { loadEpisode } from '../../state/current.js';
import { visit } from '../../state/visit.js';
import { cover } from '../../ui/cover.js';
import { showTitle } from '../../ui/default-names.js';
import { dialog } from '../../ui/dialogs.js';
import { button, h, heading, lines, link, live, section } from '../../ui/dom.js';
import { parts, plural, t, tIn } from '../../ui/language.js';
import { VirtualList } from '../../ui/list.js';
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
  const size = show.book
    ? plural(show.episodes, '{{count}} part', '{{count}} parts')
    : plural(show.episodes, '{{count}} episode', '{{count}} episodes');
  return banner(
    showRow(show),
    show.book ? t('Audiobook') : t('Podcast'),
    [show.author, size],
    [playButton(signal, next), show.episodes > 1 && live(signal, title, title, h('bdi', 'small'))],
  );
}

/**
 * @param {AbortSignal} signal
 * @param {Show[]} shows
 * @param {HTMLElement} episodes
 */
async function overview(signal, shows, episodes) {
  const head = [heading(t('Library'), button(t('Add'), explainAdding, { glyph: 'add' })), libraryTabs('/podcasts')];
  if (shows.length === 0) {
    const actions = [
      button(t('Show me how'), explainAdding, { className: 'primary' }),
      button(t('Check again'), reload),
    ];
    const about = t('Add them with the {{command}} command, and listen here.', { command: 'jam' });
    return h('div', 'view', head, empty('podcast', t('No podcasts or audiobooks yet'), about, ...actions));
  }

  const started = await withPositions(signal, async () => (await listEpisodes('started', STARTED_SHOWN)).episodes);
  const key = () => [started(), visit.isParty, visit.room?.you, isGuest()];
  const resume = () => {
    const rows = started().map((episode) => episodeRow(episode, true));
    return rows.length > 0 && section(t('Continue listening'), null, h('ul', { id: 'started' }, rows));
  };
  return h(
    'div',
    'view',
    head,
    live(signal, key, resume),
    section(t('Podcasts and audiobooks'), null, h('ul', 'cards', shows.map(showCard))),
    section(t('Episodes'), null, episodes),
  );
}

/** @param {Show} show */
function showCard(show) {
  const row = showRow(show);
  return h('li', 'card', link(pathOf(row), '', cover(row), lines(showTitle(show), stateOf(show), show.author)));
}

/** @param {Show} show */
function stateOf({ unfinished, book }) {
  if (unfinished === 0) return tIn('episode', 'Played');
  return book ? t('Audiobook') : plural(unfinished, '{{count}} unplayed', '{{count}} unplayed');
}

function explainAdding() {
  const commands = [
    [t('Subscribe to a feed'), 'jam podcast subscribe URL'],
    [t('Fetch new episodes'), 'jam podcast refresh'],
    [t('Add an audiobook'), 'jam podcast add FILE'],
  ];
  const about = parts(
    'A feed’s address can hold a secret, so it stays on your computer. Log in there with {{command}}.',
    {
      command: h('code', '', 'jam login'),
    },
  );
  dialog(t('Add podcasts and audiobooks'), () => [
    h('p', 'quiet', about),
    ...commands.map(([label, command]) => h('p', 'field', label, h('code', '', command))),
  ]);
}
