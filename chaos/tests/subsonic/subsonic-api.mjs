// The npm client subsonic-api against the node that test_clients.py has started. Arguments: its URL and an app password.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';

// Only `require` looks in NODE_PATH.
const { default: Subsonic } = await import(createRequire(import.meta.url).resolve('subsonic-api'));
const [url, password] = process.argv.slice(2);
const connect = (options) => new Subsonic({ url, ...options });
const titles = (songs) => songs.map((song) => song.title);

for (const options of [{ auth: { username: 'ann', password } }, { auth: { apiKey: password }, post: true }]) {
  const api = connect(options);
  assert.equal((await api.ping()).openSubsonic, true);
  const [folder] = (await api.getMusicFolders()).musicFolders.musicFolder;
  assert.deepEqual(titles((await api.getIndexes({ musicFolderId: folder.id })).indexes.child), ['untagged']);
  const { searchResult3: found } = await api.search3({ query: 'tides' });
  const { album } = await api.getAlbum({ id: found.album[0].id });
  assert.deepEqual(titles(album.song), ['Ebb <1>', 'Flood']);
  assert.equal((await api.getArtist({ id: album.artistId })).artist.name, 'Björk & Co');

  const song = album.song[1];
  const sound = await api.stream({ id: song.id });
  assert.equal(sound.headers.get('content-type'), song.contentType);
  assert.equal((await sound.arrayBuffer()).byteLength, song.size);
  assert.equal((await (await api.getCoverArt({ id: album.coverArt })).blob()).type, 'image/png');

  const { playlist } = await api.createPlaylist({ name: 'Twice', songId: [song.id, song.id] });
  assert.deepEqual(titles(playlist.entry), ['Flood', 'Flood']);
  assert.equal((await api.deletePlaylist({ id: playlist.id })).status, 'ok');
  assert.equal((await api.getPlaylist({ id: playlist.id })).error.code, 70);
}
assert.equal((await connect({ auth: { apiKey: 'wrong' } }).ping()).error.code, 44);
