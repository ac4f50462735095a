"""A pipe interrupts a song in a terminal and a page. Run it with `scripts/test live`.

The pipe carries the start of one noise and the song is its end, so a position tells which of them was heard.
"""

import statistics
import subprocess
import unittest

from case import LiveCase
from page import Page
from piped import FFMPEG, Pipe
from players import wait_for
from recording import SEC_NS, Recording

# Positions in the noise, in seconds.
PIPE_END = 8
SONG_START = 10
NOISE_END = 30
# Fades, and what jam-ear needs to find its place.
EDGE_SECS = 0.4


class Journey(LiveCase):
    def test_a_pipe_is_heard_whole_and_the_song_goes_on_where_it_was(self) -> None:
        with self.running(1, NOISE_END) as rig:
            page = Page(rig)
            song = f"{rig.folder}/Tide.wav"
            subprocess.run([*FFMPEG, "-ss", str(SONG_START), "-i", rig.cluster.song, song], check=True)
            rig.open_room(song)
            rig.join("terminal", 80)
            page.listen(1)
            rig.cluster.command("play")
            self.wait_for_sound("terminal", "page")
            self.record(1)

            pipe = Pipe(rig, PIPE_END, "--name=Turntable", "--delay=2.5s")
            self.wait_for_live(kind="pipe", name="Turntable")
            page.says("title", "Turntable")
            self.assertEqual(pipe.sender.wait(60), 0)
            page.says("title", "Tide")
            wait_for(lambda: self.status()["playing"], "the song has not gone on")
            self.assertNotIn("live", self.status())
            self.record(2)

        with self.recordings("terminal", "page") as recordings:
            live = [at for at, secs in recordings[0].positions().items() if secs <= PIPE_END]
            self.assertTrue(live, "the pipe was not heard")
            start_ns = round(statistics.median(recordings[0].phases[at] for at in live) * 1000)
            edge_ns = round(EDGE_SECS * SEC_NS)
            self.expect_unbroken_and_in_step(recordings, start_ns + edge_ns, start_ns + PIPE_END * SEC_NS - edge_ns)
            for recording in recordings:
                self.expect_song_resumed(recording, start_ns)

    def expect_song_resumed(self, recording: Recording, pipe_start_ns: int) -> None:
        song = recording.song_positions(SONG_START)
        before = [at for at in song if at < pipe_start_ns]
        after = [at for at in song if at >= pipe_start_ns]
        self.assertTrue(before and after, f"{recording.name} did not play the song before and after the pipe")
        skipped_secs = song[after[0]] - song[before[-1]]
        print(f"{recording.name}: the song stopped at {song[before[-1]]:.2f} s and went on at {song[after[0]]:.2f} s")
        is_excused = recording.is_excused(before[-1]) or recording.is_excused(after[0])
        # A song that had played on would be more than 10 s further.
        self.assertAlmostEqual(skipped_secs, 0, delta=3 if is_excused else 2 * EDGE_SECS, msg=recording.name)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
