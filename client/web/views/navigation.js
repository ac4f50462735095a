// The tabs of a phone and the sidebar of a desktop. The sidebar fills its remaining height with playlists.

import { currentPath } from '../state/address.js';
import { hasAccount, isGuest, nodes, offline } from '../state/app.js';
import { queuePath } from '../state/deck.js';
import { visit } from '../state/visit.js';
import { cover } from '../ui/cover.js';
import { h, iconButton, lines, link, live } from '../ui/dom.js';
import { icon } from '../ui/icons.js';
import { t, tIn } from '../ui/language.js';
import { attempt } from '../ui/overlays.js';
import { lazy } from './lazy.js';
import { peopleLabel } from './room/status.js';

/** The paths at which the Library tab is highlighted. */
const LIBRARY_PATHS = /^\/library|^\/(mix|podcasts|stations|downloads)$/;
const QUEUE_PATHS = /^\/j\/[^/]+(\/(played|settings|schedule))?$/;

export function navigation() {
  const key = () => [currentPath(), queuePath(), visit.code, visit.isParty, peopleLabel(), nodes.person];
  return h(
    'nav',
    { ariaLabel: t('Main') },
    link('/', 'brand desktop', h('span', 'logo', icon('jam')), 'Jam'),
    live(undefined, key, mainTabs),
    live(undefined, () => [isGuest(), offline.isOn], playlistSection),
    live(undefined, key, minorTabs, h('div', 'minor desktop')),
  );
}

/**
 * @param {import('../ui/dom.js').IconName} glyph
 * @param {string} label
 * @param {string} path
 */
function tab(glyph, label, path, isCurrent = currentPath() === path) {
  const more = { id: `tab-${glyph}`, ariaCurrent: isCurrent ? 'page' : null };
  return Object.assign(link(path, 'tab', icon(glyph), label), more);
}

const mainTabs = () => [
  (!isGuest() || !visit.code) && tab('home', t('Home'), '/'),
  tab('search', t('Search'), '/search'),
  tab('library', t('Library'), '/library', LIBRARY_PATHS.test(currentPath())),
  queuePath() && tab('queue', tIn('tab', 'Queue'), queuePath(), QUEUE_PATHS.test(currentPath())),
  visit.isParty && tab('people', peopleLabel(), `/j/${visit.code}/people`),
];

/** On a phone, these links are on Home and on the account page instead. */
const minorTabs = () => [
  !isGuest() && tab('history', t('History'), '/history'),
  !isGuest() && tab('stats', t('Statistics'), '/stats'),
  hasAccount() && tab('artist', t('Friends'), '/people'),
  nodes.person?.kind === 'operator' && tab('server', t('Server'), '/server'),
];

/** playlists/shortlist.js fills this once it has loaded. */
export const shortlist = h('div', 'shortlist');

function playlistSection() {
  if (isGuest()) return null;

  const create = () => attempt(async () => (await lazy.menu()).newPlaylist());
  const title = t('Liked songs');
  const likes = link('/playlist/likes', 'row', cover({ type: 'playlist', id: 'likes', title }), lines(title));
  return [
    h(
      'div',
      'heading desktop',
      link('/library/playlists', 'eyebrow quiet', t('Playlists')),
      iconButton('add', t('New playlist'), create, { disabled: offline.isOn }),
    ),
    h('div', 'playlists desktop', Object.assign(likes, { id: 'tab-heart' }), shortlist),
  ];
}
