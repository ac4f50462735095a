// The modules that a guest does not need before the first sound.
// `styled('NAME', import(…))` from ui/styles.js also loads styles/NAME.css.

import { styled } from '../ui/styles.js';

export const lazy = {
  search: () => import('./library/search.js'),
  queue: () => styled('lists', import('./room/queue.js')),
  edits: () => import('../state/queue.js'),
  lists: () => styled('library', import('./library/lists.js')),
  people: () => import('./room/people.js'),
  devices: () => styled('player', import('./player/devices.js')),
  menu: () => styled('library', import('./library/menu.js')),
  item: () => styled('lists', styled('library', import('./library/item.js'))),
  bridge: () => styled('bridge', import('./player/bridge.js')),
  invite: () => import('./room/invite.js'),
  uploads: () => import('./room/uploads.js'),
  settings: () => import('./room/settings.js'),
  browse: () => styled('library', import('./library/browse.js')),
  home: () => import('./library/home.js'),
  playlist: () => styled('library', import('./library/playlist.js')),
  login: () => import('./account/login.js'),
  approve: () => styled('login', import('./account/approve.js')),
  waiting: () => styled('login', import('./account/waiting.js')),
  account: () => import('./account/account.js'),
  shortcuts: () => import('./player/shortcuts.js'),
  lockScreen: () => import('../state/lock-screen.js'),
  extras: () => styled('player', import('./player/extras.js')),
  switcher: () => styled('player', import('./player/switcher.js')),
  localQueue: () => import('./player/local-queue.js'),
  lyrics: () => import('./player/lyrics.js'),
  similar: () => import('./library/similar.js'),
  mixes: () => import('./library/mixes.js'),
  shows: () => import('./podcasts/shows.js'),
  episode: () => import('./podcasts/episode.js'),
  stations: () => import('./stations/stations.js'),
  stationRows: () => import('./stations/rows.js'),
  offline: () => import('../offline/app.js'),
  unread: () => styled('social', import('./social/unread.js')),
  inbox: () => styled('social', import('./social/inbox.js')),
  friends: () => styled('social', import('./social/people.js')),
  stats: () => import('./library/stats.js'),
  server: () => import('./account/server.js'),
  party: () => styled('party', import('./party/party.js')),
  recap: () => styled('party', import('./party/recap.js')),
  wishes: () => styled('party', import('./party/wishes.js')),
  schedule: () => styled('schedule', import('./schedule/schedule.js')),
  // Last: tests wait for it before they stop the page's node.
  wall: () => styled('party', import('./room/wall.js')),
};

/** Modules come only from the page's own node, so they are loaded while it is still up. */
export async function loadAll() {
  // A view that failed to load says so when it is opened.
  for (const load of Object.values(lazy)) await load().catch(() => {});
}
