"""Two terminals, a page and a bridge's stream sound ffmpeg's crossfades. Run it with `scripts/test crossfade`.

One terminal joins during the first fade, the leader is killed during the second, and the next leader plans the third.
JAM_REAL_SONGS may name a folder with four songs of at least a minute, whose excerpts then replace the noise.
"""

import os
import time
import unittest
from itertools import islice, pairwise
from pathlib import Path

import heard
import numpy as np
from case import LiveCase
from fades import WINDOW_FRAMES, Mix, Recipe, Window, is_long_song, write_song
from page import Page
from piped import FFMPEG, spawn
from players import wait_for
from recording import SEC_NS
from stalls import report_too_busy

FADE_SECS = 6
# A song is audible for at least three fades, or its fades would be shorter.
RECIPES = [
    Recipe("Amber", silence_before_secs=0, audible_secs=22, silence_after_secs=2.3, gain_db=-2),
    Recipe("Birch", silence_before_secs=1.7, audible_secs=20, silence_after_secs=0.4, gain_db=-14),
    Recipe("Cedar", silence_before_secs=0.6, audible_secs=24, silence_after_secs=3.1, gain_db=0),
    Recipe("Delta", silence_before_secs=2.9, audible_secs=20, silence_after_secs=1, gain_db=-8),
]

# In each tenth of a second, the difference from ffmpeg's mix is at most 3 % of its amplitude. A level that is 0.3 dB
# off exceeds this, and so do straight curves, a fade that is 0.15 s late, and a gap of a millisecond.
ERROR_DB_MAX = -30
# While it finds the time, a player may step.
SETTLE_SECS = 4
# So in the joiner's first fade, only this share of the windows must match.
SETTLING_SHARE_MIN = 0.75
# The joiner must sound at least a second of its first fade.
JOINED_WINDOWS_MIN = 10
# The rig gives all threads of a terminal real-time priority. One that starts and decodes at that priority takes every
# processor from the page, whose card then runs dry. So only the joiner's audio thread gets it.
ORDINARY_PRIORITY = ("chrt", "--other", "0", "env", "CARD_REAL_TIME=1")
WINDOW_NS = WINDOW_FRAMES * SEC_NS // heard.RATE


class Crossfade(LiveCase):
    def test_all_players_sound_the_mix_of_ffmpeg(self) -> None:
        with self.running(3, noise_secs=1) as rig:
            page = Page(rig)
            songs = self.write_songs()
            self.gather(page, songs)
            rig.cluster.command("play")
            self.wait_for_sound("terminal", "page", "bridge")
            _, from_ns = self.record(SETTLE_SECS)

            self.wait_for_song("Birch")
            self.join("joiner", -60, prefix=ORDINARY_PRIORITY)
            self.wait_for_song("Cedar")
            rig.cluster.kill_one()
            killed_ns = time.monotonic_ns()
            self.wait_for_song("Delta")
            _, to_ns = self.record(FADE_SECS + 3)

        mix = Mix(songs, FADE_SECS)
        recordings = {name: self.compare(mix, name, from_ns, to_ns) for name in ("terminal", "page")}
        # A stream has no clock, so its instants only count its frames.
        recordings["bridge"] = self.compare(mix, "bridge", 0, to_ns + 60 * SEC_NS)
        joiner = self.compare(mix, "joiner", 0, to_ns)
        recordings["joiner"] = [window for window in joiner if window.at_ns >= joiner[0].at_ns + SETTLE_SECS * SEC_NS]
        self.print_figures(mix, recordings)

        try:
            at_death = min(recordings["terminal"], key=lambda window: abs(window.at_ns - killed_ns))
            self.assertEqual(mix.fade_of(at_death), 1, "the leader did not die during the second fade")
            for name in "terminal", "page", "bridge":
                self.expect_mix(mix, name, recordings[name], from_frame=mix.fades[0].start - heard.RATE)
            self.expect_joined(mix, joiner)
            self.expect_mix(mix, "joiner", recordings["joiner"], from_frame=mix.fades[1].start)
        except AssertionError:
            self.print_logs()
            raise

    def write_songs(self) -> list[str]:
        sources: list[Path | None] = [None] * len(RECIPES)
        if folder := os.environ.get("JAM_REAL_SONGS"):
            sources = list(islice(filter(is_long_song, sorted(Path(folder).rglob("*"))), len(RECIPES)))
            self.assertEqual(len(sources), len(RECIPES), f"{folder} has too few songs")
        return [write_song(recipe, self.rig.folder, index + 1, sources[index]) for index, recipe in enumerate(RECIPES)]

    def gather(self, page: Page, songs: list[str]) -> None:
        """Opens a room that fades, with all players but the joiner. The page's node is the one that will die."""
        rig = self.rig
        rig.open_room(*songs)
        rig.cluster.command("room", "crossfade", str(FADE_SECS))
        self.join("terminal", 80)
        rig.start("bridge-process", [*rig.jam, "bridge", "--stream", "--bridge-address=127.0.0.1"])
        page.listen(rig.cluster.command("cluster", "status")["leader"])
        page.wait_for_modules()
        # A bridge listens only while somebody plays from it.
        self.record_stream()
        self.wait_for_listeners(3)

    def join(self, name: str, ppm: int, prefix: tuple[str, ...] = ()) -> None:
        """Starts a terminal that normalizes, and has no song in its cache."""
        shared_cache = f"{self.rig.folder}/cache"
        jam = [f"{shared_cache}-{name}" if word == shared_cache else word for word in self.rig.jam]
        self.rig.start(name, [*prefix, *jam, "join", "--headless", "--host=alsa"], ppm)

    def record_stream(self) -> None:
        """Records the bridge's lossless stream, in the format of a card's recording."""

        def urls() -> list[str]:
            return [line["url"] for line in self.rig.lines("bridge", "urls") if line.get("format") == "flac"]

        wait_for(urls, "the bridge has no stream", poll_secs=0.3)
        base = f"{self.rig.folder}/bridge"
        Path(f"{base}.idx").write_text(f"start {time.monotonic_ns()} {heard.RATE} 0\n")
        as_mono = ["-af", "pan=mono|c0=0.5*c0+0.5*c1", "-flush_packets", "1", "-f", "s16le"]
        spawn(self.rig, "stream", [*FFMPEG, "-i", urls()[0], *as_mono, f"{base}.s16"])

    def wait_for_song(self, title: str) -> None:
        """A song is current from the start of its fade."""
        wait_for(lambda: self.status().get("title") == title, f"{title} has not begun", 60, poll_secs=0.3)

    def compare(self, mix: Mix, name: str, from_ns: int, to_ns: int) -> list[Window]:
        """Begins no earlier than the first sound, and leaves out the ramp with which that starts."""
        runs, _ = heard.runs(f"{self.rig.folder}/{name}")
        stretches = heard.sounding(runs)
        self.assertTrue(stretches, f"{name} was silent")
        return mix.compare(runs, max(from_ns, stretches[0][0] + WINDOW_NS), to_ns)

    def expect_joined(self, mix: Mix, windows: list[Window]) -> None:
        in_fade = [window for window in windows if mix.fade_of(window) == 0 and not self.is_excused(window.at_ns)]
        matching = [window for window in in_fade if window.error_db <= ERROR_DB_MAX]
        summary = f"the joiner sounded its first fade in {len(matching)} of {len(in_fade)} windows"
        print(summary)
        self.assertGreaterEqual(len(matching), max(JOINED_WINDOWS_MIN, SETTLING_SHARE_MIN * len(in_fade)), summary)

    def expect_mix(self, mix: Mix, name: str, windows: list[Window], from_frame: float) -> None:
        """The recording must reach from `from_frame` to the end of the last fade, and match in every window."""
        self.assertLessEqual(windows[0].frame, from_frame, f"{name} began late")
        self.assertGreaterEqual(windows[-1].frame, mix.fades[-1].stop, f"{name} ended early")

        faults = [window for window in windows if window.error_db > ERROR_DB_MAX]
        # The windows of a card that ran dry have a hole.
        faults += [after for before, after in pairwise(windows) if after.at_ns - before.at_ns > 1.01 * WINDOW_NS]
        unexcused = [window for window in faults if not self.is_excused(window.at_ns)]
        listed = ", ".join(
            f"{window.error_db:.0f} dB at {window.frame / heard.RATE:.1f} s" for window in unexcused[:10]
        )
        self.assertEqual(len(unexcused), 0, f"{name} differs from the mix: {listed}")

        excused_share = np.mean([self.is_excused(window.at_ns) for window in windows])
        if faults and excused_share > 0.5:
            summary = f"{name}: {excused_share:.0%} of the recording is near a pause of the machine"
            report_too_busy(summary)
            self.fail(f"{summary}; repeat the test on an idle machine")

    def is_excused(self, at_ns: int) -> bool:
        return any(begin <= at_ns <= end for begin, end in self.stalls.excuses())

    def print_figures(self, mix: Mix, recordings: dict[str, list[Window]]) -> None:
        terminal = [window for window in recordings["terminal"] if window.error_db <= ERROR_DB_MAX]
        instants = [window.at_ns for window in terminal]
        phases = [window.phase_us() for window in terminal]

        print("| Player | Part | Error, median and worst, dB | Skew from the terminal, median and p99, µs |")
        print("| --- | --- | --- | --- |")
        for name, windows in recordings.items():
            for part, is_fading in ("in fades", True), ("outside", False):
                chosen = [window for window in windows if (mix.fade_of(window) is not None) == is_fading]
                errors = [window.error_db for window in chosen] or [np.nan]
                matching = [window for window in chosen if window.error_db <= ERROR_DB_MAX]
                skew = "—"
                if name in ("page", "joiner") and matching and terminal:
                    skews = [window.phase_us() - np.interp(window.at_ns, instants, phases) for window in matching]
                    skew = "{median_us:.0f}, {p99_us:.0f}".format(**heard.figures(skews))
                print(f"| {name} | {part} | {np.median(errors):.1f}, {max(errors):.1f} | {skew} |")


if __name__ == "__main__":
    unittest.main(warnings="ignore")
