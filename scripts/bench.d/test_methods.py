"""The benchmarks' analysis, on input whose answer is known. JAM_BIN is the folder with jam-ear."""

import os
import tempfile
import unittest
import wave

import heard
import numpy as np
import skew
from failover import outage
from figures import summarise

SECOND, MS = 10**9, 10**6


class Methods(unittest.TestCase):
    def test_a_known_offset_drift_and_restart_are_found(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        heard.write_song(f"{folder}/raw", 10)
        song = np.fromfile(f"{folder}/raw", "<i2")[::2].tobytes()
        with wave.open(f"{folder}/song.wav", "wb") as file:
            file.setparams((1, 2, skew.RATE, 0, "NONE", ""))
            file.writeframes(song)
        start, rate = 1000 * SECOND, skew.RATE
        cards = {
            "late": [(start + 3000, rate, song)],
            "fast": [(start, rate * (1 + 80e-6), song)],
            "paused": [(start, rate, song[: 2 * 3 * rate]), (start + 5 * SECOND + 7000, rate, song[2 * 5 * rate :])],
            "exact": [(start, rate, song)],
        }
        ear, end = f"{os.environ['JAM_BIN']}/jam-ear", start + 9 * SECOND
        players = {name: skew.phases(ear, f"{folder}/song.wav", runs, folder) for name, runs in cards.items()}
        windows = skew.windows(players, end)
        self.assertGreater(len(windows), 65)
        for at, found in windows:
            secs = (at - start) / SECOND
            self.assertAlmostEqual(found["late-exact"], 3, delta=0.2)
            self.assertAlmostEqual(found["fast-exact"], -80 * secs, delta=1.5)
            if 3.2 < secs < 4.8:
                self.assertNotIn("paused-exact", found)
            elif secs > 5.2:
                self.assertAlmostEqual(found["paused-exact"], 7, delta=0.2)
        back = {
            name: skew.back_within_100_us(players[name], [players["exact"]], start + 4 * SECOND, end) for name in cards
        }
        self.assertAlmostEqual(back["paused"], 1, delta=0.06)
        self.assertIsNone(back["fast"])

    def test_a_write_in_flight_at_the_kill_does_not_end_the_outage(self):
        writers = [[[0, MS], [9 * MS, 11 * MS], [200 * MS, 210 * MS]], [[300 * MS, 310 * MS]]]
        expected = {"first_ok_ms": 200, "all_ok_ms": 300, "gap_ms": 199, "acks_s_before": 0.5}
        self.assertEqual(outage(writers, 10 * MS, 2), expected)
        self.assertIsNone(outage([*writers, []], 10 * MS, 2)["all_ok_ms"])
        self.assertIsNone(outage(writers, 400 * MS, 2)["first_ok_ms"])

    def test_disturbed_runs_count_only_if_too_few_were_quiet(self):
        runs = [{"ms": 90, "cpu": {"other_cores": 1}}, {"ms": 1}, {"ms": 2}, {"ms": 3}]
        self.assertEqual(summarise(runs, ["ms"])["ms"]["max"], 3)
        self.assertEqual(summarise(runs[:3], ["ms"])["ms"]["max"], 90)
