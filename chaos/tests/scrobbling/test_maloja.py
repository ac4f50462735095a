"""A node sends a Subsonic app's plays to Maloja, through both of its APIs."""

import json
import os
import subprocess
import tempfile
import unittest
import urllib.parse
from pathlib import Path
from typing import Any

from maloja import KEY, Maloja, fetch, free_address, wait

BIN = Path(os.environ.get("JAM_BIN", "target/debug")).resolve()
START_UNIX = 1_700_000_000
SONGS = [("Björk", "Ebb & Flow + 100%"), ("Mira", "让一切随风")]


class Scrobbling(unittest.TestCase):
    def setUp(self) -> None:
        self.maloja = Maloja(self.addCleanup)
        self.lastfm = self.maloja.serve_lastfm(self.addCleanup)
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.home / "Music").mkdir()
        for number, (artist, title) in enumerate(SONGS):
            noise = ["-f", "lavfi", "-i", f"anoisesrc=d=40:r=8000:seed={number}"]
            tags = ["-metadata", f"artist={artist}", "-metadata", f"title={title}", "-metadata", "album=Tides"]
            file = str(self.home / f"Music/{number}.flac")
            subprocess.run(["ffmpeg", "-nostdin", "-v", "error", *noise, *tags, file], check=True)
        self.start_node()
        self.jam("register", "ann", "--invite-file=data/claim", typed="correct horse")
        self.password = self.jam("app-password", "create", "tests")[0]["password"]
        self.jam("library", "scan", "--wait")
        self.ids = {song["title"]: song["id"] for song in self.jam("songs")}

    def start_node(self) -> None:
        self.address = free_address()
        flags = ["--id=1", f"--listen={self.address}", f"--peers=1={self.address}", "--data=data", "--music=Music"]
        flags += ["--require-login", "--peer-token-file=peers", "--renditions=none"]
        flags += [f"--allow-fetch={self.maloja.address},{self.lastfm}"]
        (self.home / "peers").write_text("a-token-that-only-nodes-know")
        log = self.home / "log"
        with log.open("w") as file:
            node = subprocess.Popen([str(BIN / "jamd"), *flags], cwd=self.home, env={}, stdout=file, stderr=file)
        self.addCleanup(node.wait)
        self.addCleanup(node.kill)
        wait("the setup code", lambda: (self.home / "data/claim").exists() or node.poll() is not None)
        self.assertIsNone(node.poll(), log.read_text())

    def jam(self, *words: str, typed: str = "") -> list[Any]:
        command = [str(BIN / "jam"), "--servers", self.address, "--deadline=60", "--json", *words]
        env = {"HOME": str(self.home)}
        ran = subprocess.run(command, cwd=self.home, env=env, input=typed, capture_output=True, encoding="utf-8")
        self.assertEqual(ran.returncode, 0, ran)
        return [json.loads(line) for line in ran.stdout.splitlines()]

    def play(self, song: int, secs: int) -> tuple[int, str, str]:
        """Announces a song and then reports it, as an app does. Returns the scrobble to expect."""
        artist, title = SONGS[song]
        query = {"apiKey": self.password, "v": "1.16.1", "c": "tests", "f": "json", "id": self.ids[title]}
        for more in [{"submission": "false"}, {"time": f"{START_UNIX + secs}000"}]:
            _, answer = fetch(f"http://{self.address}/rest/scrobble?{urllib.parse.urlencode(query | more)}")
            self.assertEqual(json.loads(answer)["subsonic-response"]["status"], "ok", answer)
        return START_UNIX + secs, artist, title

    def shows(self, **fields: object) -> None:
        wait(f"{fields}", lambda: fields.items() <= self.jam("scrobble")[0].items())

    def test_listenbrainz_gets_every_play_also_after_an_outage(self) -> None:
        with self.assertRaisesRegex(AssertionError, "refused the token"):
            self.jam("scrobble", "connect", "listenbrainz", self.maloja.listenbrainz, typed="wrong")
        added = self.jam("scrobble", "connect", "listenbrainz", self.maloja.listenbrainz, typed=f"{KEY}\r\n")
        self.assertEqual(added[0]["user"], "ann")
        expected = [self.play(0, 0)]
        self.shows(sent=1)

        self.maloja.stop()
        expected += [self.play(1, 100)]
        # Maloja keeps one song for each second. Refusing a song that is new to it would break its own lists.
        self.play(0, 100)
        expected += [self.play(0, 200)]
        self.shows(state="delayed", waiting=3)
        self.maloja.start()
        self.shows(state="connected", sent=3, rejected=1, waiting=0)
        self.assertEqual(self.maloja.scrobbles(), expected)

        self.jam("scrobble", "disconnect", "listenbrainz")
        self.assertEqual(self.jam("scrobble"), [])

    def test_lastfm_gets_every_play_also_after_a_new_session(self) -> None:
        self.jam("scrobble", "lastfm-key", "any-key", f"http://{self.lastfm}/2.0/", typed="any-secret")
        self.jam("scrobble", "connect", "lastfm")
        expected = [self.play(0, 0)]
        self.shows(sent=1)

        # It forgets its sessions when it restarts.
        self.maloja.stop()
        self.maloja.start()
        expected += [self.play(1, 100)]
        self.shows(state="needs_token", waiting=1)
        self.jam("scrobble", "connect", "lastfm")
        self.shows(state="connected", sent=2)
        self.assertEqual(self.maloja.scrobbles(), expected)
