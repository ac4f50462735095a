"""The sound that apps get, as ffmpeg decodes it, and what they are told about it."""

import json
import math
import os
import subprocess
import unittest
from array import array
from http.client import HTTPConnection
from urllib.parse import urlencode

from node import Node

RATE = 48000
SECS = 32


def ffmpeg(*words):
    return subprocess.run(["ffmpeg", "-nostdin", "-v", "error", *words], capture_output=True, check=True).stdout


def get(node, method, headers=None, **query):
    connection = HTTPConnection(node.address)
    query = urlencode({"apiKey": node.password, "f": "json", **query})
    connection.request("GET", f"/rest/{method}?{query}", headers=headers or {})
    response = connection.getresponse()
    answer = response.getheader("Content-Type"), response.read()
    connection.close()
    return answer


def songs(node):
    found = json.loads(get(node, "search3", query="")[1])["subsonic-response"]["searchResult3"]["song"]
    return {it["title"]: it for it in found}


class Formats(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = node = Node(cls.addClassCleanup, {"PATH": os.environ["PATH"]})
        gain = "-metadata", "REPLAYGAIN_TRACK_GAIN=-9.25 dB", "-metadata", "REPLAYGAIN_TRACK_PEAK=0.5"
        ffmpeg("-f", "lavfi", "-i", f"sine=439:r={RATE}:d={SECS}", "-ac", "2", *gain, node.music / "tone.flac")
        ffmpeg("-f", "lavfi", "-i", "sine=300:d=2", "-metadata", "R128_TRACK_GAIN=-512", node.music / "new.opus")
        for name in "old.wma", "disc.flac":
            ffmpeg("-f", "lavfi", "-i", "sine=200:d=4", node.music / name)
        tracks = "".join(f'TRACK 0{n + 1} AUDIO\nTITLE "cue{n}"\nINDEX 01 00:0{2 * n}:00\n' for n in (0, 1))
        (node.music / "disc.cue").write_text(f'FILE "disc.flac" WAVE\n{tracks}')
        node.jam("library", "scan", "--wait")
        cls.songs = songs(node)

    def stream(self, title, headers=None, **query):
        return get(self.node, "stream", headers, id=self.songs[title]["id"], **query)

    def decode(self, file):
        (self.node.home / "sound").write_bytes(file)
        return array("h", ffmpeg("-xerror", "-i", self.node.home / "sound", "-f", "s16le", "-"))[::2]

    def test_mp3_is_gapless_has_no_seams_and_can_be_resumed(self):
        tone = self.decode(self.stream("tone")[1])
        for cap, kbps, start in (200, 192, 0), (48, 48, 13):
            query = {"format": "mp3", "maxBitRate": cap, "timeOffset": start}
            kind, file = self.stream("tone", **query)
            self.assertEqual(kind, "audio/mpeg")
            self.assertAlmostEqual(len(file) / 125 / (SECS - start), kbps, delta=1)
            heard, wanted = self.decode(file), tone[start * RATE :]
            self.assertEqual(len(heard), len(wanted))
            windows = [slice(at, at + 480) for at in range(2400, len(heard) - 2400, 480)]
            # LAME lowers the level by up to 5%.
            self.assertLess(max(math.dist(heard[it], wanted[it]) / math.hypot(*wanted[it]) for it in windows), 0.08)
            self.assertEqual(self.stream("tone", {"Range": "bytes=80001-"}, **query)[1], file[80001:])

    def test_only_what_is_not_mp3_yet_is_encoded(self):
        self.assertEqual(self.stream("Flood", format="mp3", maxBitRate=320), self.stream("Flood"))
        for title in "new", "old", "cue1":
            self.assertEqual(self.stream(title, format="mp3")[0], "audio/mpeg", title)

    def test_without_a_working_ffmpeg_the_original_is_sent(self):
        programs = self.node.home / "programs"
        programs.mkdir()
        node = Node(self.addCleanup, {"PATH": str(programs)})
        query = {"id": songs(node)["Ebb <1>"]["id"], "format": "mp3", "maxBitRate": 32, "timeOffset": 1}
        original = "audio/flac", (node.music / "Björk & Co/Tides/1.flac").read_bytes()
        self.assertEqual(get(node, "stream", **query), original)
        (programs / "ffmpeg").symlink_to("/bin/false")
        self.assertEqual(get(node, "stream", **query), original)

    def test_a_seek_loses_quality_only_under_a_cap(self):
        kind, file = self.stream("tone", timeOffset=20)
        self.assertEqual(kind, "audio/wav")
        self.assertEqual(self.decode(file), self.decode(self.stream("tone")[1])[20 * RATE :])
        self.assertEqual(self.stream("tone", {"Range": "bytes=500001-"}, timeOffset=20)[1], file[500001:])
        self.assertEqual(self.stream("tone", timeOffset=30, maxBitRate=320)[0], "audio/ogg")

    def test_songs_state_their_gain_size_and_type(self):
        self.assertEqual(self.songs["tone"]["replayGain"], {"trackGain": -9.25, "trackPeak": 0.5})
        self.assertEqual(self.songs["new"]["replayGain"], {"trackGain": 3})
        self.assertGreater(self.songs["cue1"]["size"], 0)
        self.assertEqual(self.songs["old"]["transcodedContentType"], self.stream("old")[0])
