"""py-opensonic subscribes to a podcast, and plays it."""

import asyncio
import os
import re
import subprocess
import tempfile
import threading
import unittest
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.request import urlopen
from xml.etree import ElementTree

from libopensonic import AsyncConnection, errors
from node import Node
from specification import violations

SPECIFICATION = os.environ.get("OPENSUBSONIC_SPEC")
TOKEN = "t0ken-of-ann"
TITLES = ["Moons", "Comets", "Rings", "Dust", "Nova"]


class QuietHandler(SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


class Podcasts(unittest.IsolatedAsyncioTestCase):
    def setUp(self):
        self.site = Path(self.enterContext(tempfile.TemporaryDirectory()))
        server = ThreadingHTTPServer(("127.0.0.1", 0), partial(QuietHandler, directory=self.site))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)

        host = f"127.0.0.1:{server.server_port}"
        self.origin = f"http://{host}"
        for number, title in enumerate(TITLES):
            noise = f"anoisesrc=d=5:r=16000:seed={number}"
            command = ["ffmpeg", "-nostdin", "-v", "error", "-f", "lavfi", "-i", noise, self.site / f"{title}.mp3"]
            subprocess.run(command, check=True)
        self.node = Node(self.addCleanup, flags=[f"--allow-fetch={host}"])

    def publish(self, count):
        items = [
            f"<item><title>{title}</title><guid>{title}</guid><description>About {title}</description>"
            f"<pubDate>{10 + day} Jan 2026 10:00:00 GMT</pubDate><enclosure url='{self.origin}/{title}.mp3'/></item>"
            for day, title in enumerate(TITLES[:count])
        ]
        feed = self.site / "feed.xml"
        feed.write_text(f"<rss version='2.0'><channel><title>Night Sky</title>{''.join(items)}</channel></rss>")
        # The server compares whole seconds.
        os.utime(feed, (count, count))

    async def settled(self, app):
        """The only channel, once the server has stopped fetching."""
        async with asyncio.timeout(60):
            while True:
                [channel] = await app.get_podcasts()
                if channel.status.value != "downloading":
                    return channel
                await asyncio.sleep(0.1)

    async def test_subscribing_and_playing(self):
        asyncio.get_running_loop().set_debug(False)
        app = AsyncConnection("http://127.0.0.1", port=self.node.port, username="ann", password=self.node.password)
        self.addAsyncCleanup(app.cleanup)
        self.assertTrue((await app.get_user("ann")).podcast_role)
        with self.assertRaises(errors.SonicError):
            await app.create_podcast_channel(f"{self.origin}/nothing.xml")

        self.publish(4)
        await app.create_podcast_channel(f"{self.origin}/feed.xml?key={TOKEN}")
        channel = await self.settled(app)
        self.assertEqual((channel.title, channel.status.value, channel.url), ("Night Sky", "completed", self.origin))
        self.assertEqual([it.title for it in channel.episode], ["Dust", "Rings", "Comets"])
        [newest] = await app.get_newest_podcasts(1)
        self.assertEqual((newest.channel_id, newest.description), (channel.id, "About Dust"))
        sound = await app.stream(newest.stream_id)
        self.assertEqual(await sound.read(), (self.site / "Dust.mp3").read_bytes())

        [whole] = await app.get_podcasts(pid=channel.id)
        self.assertEqual((whole.episode[3].title, whole.episode[3].status.value), ("Moons", "skipped"))
        await app.download_podcast_episode(whole.episode[3].id)
        await self.settled(app)
        await app.delete_podcast_episode(newest.id)
        self.publish(5)
        await app.refresh_podcasts()
        self.assertEqual([it.title for it in (await self.settled(app)).episode], ["Nova", "Rings", "Moons"])

        await app.delete_podcast_channel(channel.id)
        self.assertEqual(await app.get_podcasts(), [])
        self.assertNotIn(TOKEN, str(self.node.answers))
        if SPECIFICATION:
            self.assertFalse({text for answer in self.node.answers for text in violations(SPECIFICATION, *answer)})

    async def test_episodes_have_what_apps_read_without_a_check(self):
        asyncio.get_running_loop().set_debug(False)
        app = AsyncConnection("http://127.0.0.1", port=self.node.port, username="ann", password=self.node.password)
        self.addAsyncCleanup(app.cleanup)
        self.publish(4)
        feed = self.site / "feed.xml"
        feed.write_text(re.sub("<pubDate>.*?</pubDate>", "", feed.read_text()).replace("About", "1 &amp;lt; 2 on"))
        await app.create_podcast_channel(f"{self.origin}/feed.xml")
        channel = await self.settled(app)
        await app.create_bookmark(channel.episode[0].stream_id, 2000)

        with urlopen(f"http://{self.node.address}/rest/getPodcasts?apiKey={self.node.password}&id={channel.id}") as xml:
            episodes = [it.attrib for it in ElementTree.parse(xml).findall(".//{*}episode")]
        self.assertEqual([it["status"] for it in episodes], ["completed"] * 3 + ["skipped"])
        for episode in episodes:
            self.assertLessEqual({"publishDate", "duration", "description"}, set(episode))
            self.assertEqual(episode["description"], f"1 &lt; 2 on {episode['title']}")
        self.assertEqual([it.get("bookmarkPosition") for it in episodes], ["2000", None, None, None])
