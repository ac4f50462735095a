"""py-opensonic and subsonic-api against a node. With OPENSUBSONIC_SPEC, every JSON answer is also validated."""

import asyncio
import os
import subprocess
import unittest
from pathlib import Path

from libopensonic import AsyncConnection, errors
from node import SONG_SECS, SONGS, Node, wait
from specification import violations

SPECIFICATION = os.environ.get("OPENSUBSONIC_SPEC")


def titles(songs):
    return [song.title for song in songs or []]


class Clients(unittest.IsolatedAsyncioTestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.node = Node(cls.addClassCleanup)
        ids = {song["title"]: song["id"] for song in cls.node.jam("songs")}
        cls.ebb, cls.flood, cls.wind = ids["Ebb <1>"], ids["Flood"], ids["让一切随风"]

    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.node.answers.clear()
        self.app = self.connect(username="ann", password=self.node.password)

    def tearDown(self):
        if SPECIFICATION:
            incomplete = {"subsonic-response": {"status": "ok"}}
            self.assertTrue(violations(SPECIFICATION, "/rest/getAlbum", incomplete), "the validator works")
            self.assertTrue(self.node.answers)
            found = {text for answer in self.node.answers for text in violations(SPECIFICATION, *answer)}
            self.assertFalse(found, "\n" + "\n".join(sorted(found)))

    def connect(self, **options):
        app = AsyncConnection("http://127.0.0.1", port=self.node.port, **options)
        self.addAsyncCleanup(app.cleanup)
        return app

    async def test_logins_and_errors(self):
        password = self.node.password
        plain = self.connect(username="ann", password=password, legacy_auth=True, use_get=True, use_views=False)
        self.assertTrue(await plain.ping())
        self.assertEqual((await self.connect(api_key=password).token_info()).username, "ann")
        self.assertIn("formPost", [it.name for it in await self.app.get_open_subsonic_extensions()])
        self.assertTrue((await self.app.get_user("ann")).stream_role)
        self.assertTrue((await self.app.get_license())["license"]["valid"])
        with self.assertRaises(errors.CredentialError):
            await self.connect(username="ann", password="correct horse").get_genres()
        with self.assertRaises(errors.DataNotFoundError):
            await self.app.stream("song-999")
        with self.assertRaises(errors.SonicError):
            await self.app.add_chat_message("hello")

    async def test_browsing_by_tags(self):
        app = self.app
        artists = {it.name: it.id for index in (await app.get_artists()).index for it in index.artist}
        [album] = (await app.get_artist(artists["Björk & Co"])).album
        self.assertEqual((album.name, album.year, album.song_count), ("Tides", 1997, 2))
        self.assertEqual(titles((await app.get_album(album.id)).song), ["Ebb <1>", "Flood"])
        self.assertEqual([(it.value, it.song_count) for it in await app.get_genres()], [("Pop", 3)])
        self.assertEqual(len(await app.get_songs_by_genre("Pop")), 3)
        for order in ("newest", "random", "alphabeticalByName", "alphabeticalByArtist"):
            self.assertIn("Wind", [it.name for it in await app.get_album_list2(order)])
        self.assertEqual([it.name for it in await app.get_album_list("byYear", from_year=2000, to_year=2010)], ["Wind"])
        self.assertEqual(len(await app.get_random_songs(2)), 2)
        self.assertIn("Flood", titles(await app.get_similar_songs(self.ebb)))
        self.assertIn("让一切随风", titles(await app.get_similar_songs2(artists["Björk & Co"])))
        self.assertIsNotNone(await app.get_artist_info2(artists["Mira"]))
        self.assertIsNotNone(await app.get_album_info2(album.id))

    async def test_browsing_by_folder(self):
        # This client misreads the specified form of getMusicFolders, so subsonic-api.mjs covers that.
        top = await self.app.get_indexes()
        self.assertEqual(titles(top.child), ["untagged"])
        [album] = (await self.app.get_music_directory(top.index[0].artist[0].id)).child
        self.assertEqual(titles((await self.app.get_music_directory(album.id)).child), ["Ebb <1>", "Flood"])
        await self.app.start_scan()
        self.node.jam("library", "scan", "--wait")
        self.assertEqual((await self.app.get_scan_status()).count, len(SONGS))

    async def test_search(self):
        self.assertEqual([it.name for it in (await self.app.search3("bjork")).artist], ["Björk & Co"])
        self.assertEqual(titles((await self.app.search2("随风")).song), ["让一切随风"])
        pages = [await self.app.search3("", song_count=3, song_offset=offset) for offset in (0, 3, 6)]
        self.assertEqual([len(titles(page.song)) for page in pages], [3, 1, 0])

    async def test_sound_covers_and_lyrics(self):
        app, file = self.app, (self.node.music / "Björk & Co/Tides/1.flac").read_bytes()
        song = await app.get_song(self.ebb)
        self.assertEqual((song.size, song.duration, song.suffix), (len(file), SONG_SECS, "flac"))
        self.assertEqual(await (await app.download(song.id)).read(), file)
        self.assertEqual(await (await app.stream(song.id, byte_range="bytes=100-199")).read(), file[100:200])
        capped = await app.stream(song.id, max_bit_rate=64, time_offset=SONG_SECS - 10)
        self.assertEqual((capped.content_type, round(len(await capped.read()) * 8 / 10_000)), ("audio/ogg", 64))
        self.assertEqual((await (await app.get_cover_art(song.cover_art, 64)).read())[:2], b"\xff\xd8")
        [lyrics] = await app.get_lyrics_by_song_id(song.id)
        self.assertEqual([(it.start, it.value) for it in lyrics.line], [(1000, "Out"), (2500, "And back")])
        self.assertIn("And back", (await app.get_lyrics(song.artist, song.title)).value)

    async def test_playlists(self):
        await self.app.create_playlist(name="Road", song_ids=[self.flood, self.wind])
        [made] = [it for it in await self.app.get_playlists() if it.name == "Road"]
        await self.app.update_playlist(made.id, name="Sea", song_ids_to_add=[self.flood], song_indices_to_remove=[0])
        self.assertEqual(titles((await self.app.get_playlist(made.id)).entry), ["让一切随风", "Flood"])
        self.assertEqual([it["id"] for it in self.node.jam("playlist", "show", "Sea")], [self.wind, self.flood])
        await self.app.delete_playlist(made.id)
        self.assertNotIn(made.id, [it.id for it in await self.app.get_playlists()])

    async def test_stars_plays_and_positions(self):
        app, song = self.app, await self.app.get_song(self.flood)
        await app.star([song.id], [song.album_id], [song.artist_id])
        for starred in (await app.get_starred(), await app.get_starred2()):
            self.assertEqual((titles(starred.song), len(starred.album), len(starred.artist)), (["Flood"], 1, 1))
        await app.unstar([song.id])
        self.assertFalse((await app.get_starred2()).song)
        await app.scrobble(song.id)
        self.assertEqual((await app.get_song(song.id)).play_count, 1)
        self.assertEqual(titles(await app.get_top_songs(song.artist))[0], "Flood")
        await app.save_play_queue([self.wind, song.id], song.id, 1500)
        queue = await app.get_play_queue()
        self.assertEqual((len(queue.entry), queue.current, queue.position), (2, song.id, 1500))
        self.assertEqual((await app.get_play_queue_by_index()).current_index, 1)
        await app.create_bookmark(song.id, 2000, "chorus")
        self.assertEqual([(it.position, it.comment) for it in await app.get_bookmarks()], [(2000, "chorus")])
        await app.delete_bookmark(song.id)
        self.assertEqual(await app.get_bookmarks(), [])

    async def test_an_app_is_a_remote(self):
        self.node.jam("create", "Kitchen")
        self.node.jam("repeat", "one")
        [room] = [it for it in await self.app.get_playlists() if "Kitchen" in it.name]
        await self.app.update_playlist(room.id, song_ids_to_add=[self.flood])
        await self.app.create_playlist(room.id, song_ids=[self.flood, self.wind])
        self.assertEqual(titles((await self.app.get_playlist(room.id)).entry), ["Flood", "让一切随风"])
        self.assertTrue((await self.app.jukebox_control("start")).playing)
        wait("a playing room", lambda: self.node.jam("status")[0]["playing"])
        self.assertFalse((await self.app.jukebox_control("stop")).playing)
        self.assertEqual(titles((await self.app.jukebox_control("get")).entry), ["Flood", "让一切随风"])

    async def test_subsonic_api(self):
        script = Path(__file__).with_name("subsonic-api.mjs")
        subprocess.run(["node", script, f"http://127.0.0.1:{self.node.port}", self.node.password], check=True)
