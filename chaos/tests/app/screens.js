// Screenshots of every view at both sizes, light and dark, with 300 albums. Arguments: a folder, and optionally a pattern of names.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { launch } from './browsers.js';
import { writeCollection } from './collection.js';
import { Server } from './server.js';
import { shoot as save } from './shots.js';
import { Tab } from './tab.js';
import { subscribe, writeLyrics } from './words.js';

const [folder, pattern = ''] = process.argv.slice(2);
const server = new Server();
const browser = await launch('chromium');

const shoot = (tab, view) => view.match(pattern) && save(tab, view, folder);

try {
  writeCollection(server.music, 300, 8);
  writeLyrics(`${server.music}/0/1.lrc`);
  await server.start();
  server.claimAndScan();
  for (const title of ['Amber', 'Velvet', 'Paper', 'Salt', 'Neon']) server.jam('like', title);
  await subscribe(server);
  const stations = ['Night Jazz', 'Deep Dub'].map((name, at) => `#EXTINF:-1,${name}\nhttp://radio.example/${at}\n`);
  writeFileSync(`${server.dir}/stations.m3u`, stations.join(''));
  server.jam('station', 'add', `${server.dir}/stations.m3u`);
  const biography = 'They met on a night ferry, and wrote their first songs between two harbours. '.repeat(8);
  writeFileSync(
    `${server.music}/0/artist.nfo`,
    `<artist><name>The Night Ferries</name><biography>${biography}</biography></artist>`,
  );
  const [ann, sam] = [await Tab.open(browser, 'desktop'), await Tab.open(browser, 'phone')];
  await ann.logIn(server.url, 'Ann');
  const { rows: songs } = await ann.rpc('Catalog/List', { type: 'song', order: 'random', seed: 3 });
  const [album] = (await ann.rpc('Catalog/Search', { words: 'Amber Harbour', type: 'album' })).rows;
  let playlist;
  for (const [at, name] of ['Kitchen dancing', 'Late trains', 'Slow Sunday'].entries()) {
    ({ playlist } = await ann.rpc('Playlists/Create', { name, ids: songs.slice(10 * at + 10).map(({ id }) => id) }));
  }
  await ann.load(server.url);
  await ann.tap('#new-room');
  await ann.fill('#name', 'Friday night\n');
  await ann.says('#search');
  await ann.go(`/album/${album.id}`);
  await ann.says('.hero');
  await ann.tap('#view .plus');
  await ann.tap('#open-invite');
  await shoot(ann, 'invite');
  const link = await ann.takeLink();
  const room = link.match(/\/j\/([^#]+)/)[1];
  await sam.load(link);
  await shoot(sam, 'entry');
  await sam.enter(link, 'Sam');
  for (const [at, { id }] of songs.slice(0, 10).entries())
    await (at % 3 ? sam : ann).rpc('Library/Queue', { room, id });
  server.jam('repeat', room, 'one');
  server.jam('seek', room, '1:00');
  await sam.tap('#found .plus');
  await shoot(sam, 'guest');
  await sam.go(`/j/${room}/settings`);
  await shoot(sam, 'guest-about');
  await ann.go('/party');
  await ann.choose('Manage Sam', 'Remove or ban');
  await ann.says('#with-requests');
  await shoot(ann, 'moderation');
  await ann.tap('#cancel');
  await ann.tap('#open-links');
  await shoot(ann, 'other-links');
  await ann.tap('#new-link');
  await shoot(ann, 'new-link');
  await ann.tap('#close-dialog');
  const [genre] = (await ann.rpc('Catalog/List', { type: 'genre' })).rows;
  const { shows, episodes } = await ann.rpc('Podcasts/List');
  await ann.rpc('Podcasts/SetPosition', { id: episodes[0].song.id, position_ms: 200_000 });
  const either = [
    { field: 'genre', operator: 'is', value: 'Jazz' },
    { field: 'tempo', operator: 'under', value: '90' },
  ];
  const rules = [
    { field: 'played', operator: 'not-within', value: '30' },
    { field: 'any', rules: either },
  ];
  const smart = await ann.rpc('Playlists/SaveSmart', { name: 'Quiet evenings', rules: { rules, limit: 50 } });
  await ann.go(`/playlist/${smart.playlist.row.id}`);
  await ann.tap('#edit-rules');
  await shoot(ann, 'smart-rules');
  await ann.tap('#close-dialog');
  const table = ['Title,Artist', ...songs.slice(0, 8).map((song) => `${song.title},${song.artist}`), 'Tin Roof,Nobody'];
  writeFileSync(`${server.dir}/Road trip.csv`, table.join('\n'));
  await ann.go('/import');
  await ann.says('#import');
  await (await ann.page.$('#import-files')).uploadFile(`${server.dir}/Road trip.csv`);
  await ann.tap('summary', 'Missing');
  await shoot(ann, 'import');
  const views = {
    albums: '/library',
    artists: '/library/artists',
    songs: '/library/songs',
    filtered: `/library/songs?genre=${genre.id}&from=1980&to=1999`,
    genres: '/library/genres',
    playlists: '/library/playlists',
    album: `/album/${album.id}`,
    artist: `/artist/${album.artists[0].id}`,
    playlist: `/playlist/${playlist.row.id}`,
    'smart-playlist': `/playlist/${smart.playlist.row.id}`,
    likes: '/playlist/likes',
    song: `/song/${songs[0].id}`,
    similar: `/similar/${album.id}`,
    mixes: '/mix',
    mix: `/mix/${(await ann.rpc('Radio/Mixes')).mixes[0].id}`,
    lyrics: '/lyrics',
    podcasts: '/podcasts',
    show: `/podcasts/${shows[0].id}`,
    episode: `/episode/${episodes[0].song.id}`,
    stations: '/stations',
    search: '/search?q=night',
    'search-songs': '/search?q=night&type=song',
    queue: `/j/${room}`,
    played: `/j/${room}/played`,
    people: `/j/${room}/people`,
    settings: `/j/${room}/settings`,
    schedule: `/j/${room}/schedule`,
    speakers: '/speakers',
    join: '/join',
    account: '/account',
    server: '/server/library',
    nodes: '/server',
    accounts: '/server/people',
    regions: '/server/regions',
    history: '/history',
    stats: '/stats',
    home: '/',
    player: '/?player=1',
    login: '/login',
    wall: `/j/${room}/screen${new URL(link).hash}`,
  };
  for (const [view, path] of Object.entries(views).filter(([view]) => view.match(pattern))) {
    await ann.go(path);
    await shoot(ann, view);
  }
  if ('hidden-songs'.match(pattern)) {
    await ann.rpc('Library/Remove', { ids: songs.slice(-3).map(({ id }) => id) });
    await ann.go(views.server);
    await ann.tap('#show-hidden');
    await ann.says('#hidden-songs');
    await shoot(ann, 'hidden-songs');
    await ann.tap('#close-dialog');
  }
  const whileLive = { 'live-queue': views.queue, 'live-player': views.player, 'live-wall': views.wall };
  for (const [view, path] of Object.entries(whileLive).filter(([view]) => view.match(pattern))) {
    await ann.go(views.queue);
    // Without a sender, it lasts for 15 s.
    await ann.rpc('Live/Start', { room, kind: 'capture', name: 'Turntable' });
    await ann.go(path);
    await shoot(ann, view);
  }
  assert.deepEqual([...ann.problems, ...sam.problems], []);
} finally {
  await Promise.all([browser.close(), server.remove()]);
}
