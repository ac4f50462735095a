"""Real sources feed a room on three nodes, while nodes die. Run it with `scripts/test live-sources`.

The page loads from the node that is killed first. A station's sender is always the leader, so there it is a follower.
"""

import subprocess
import time
import unittest
from pathlib import Path

import heard
import numpy as np
from case import LiveCase
from hls import Hls
from icecast import Icecast
from page import Page
from piped import FFMPEG, Pipe, delay_secs, spawn
from players import kill, wait_for
from recording import SEC_NS
from sound_servers import SoundServer

NOISE_SECS = 90
PLAYERS = ("terminal", "terminal2", "page", "snapclient")
# While it finds the time, a player may step.
SETTLE_SECS = 4
# This is longer than any delay, so it has sound that was sent after a death.
AFTER_DEATH_SECS = 12
TAKEOVER_SECS = 10
# It would do something if it were taken for markup, or for the end of ICY's field.
TITLE = "Björk - It's <b>so</b>; quiet"


class Sources(LiveCase):
    def leader(self) -> int:
        return self.rig.cluster.command("cluster", "status")["leader"]

    def kill_node(self, node: int) -> None:
        kill(self.rig.cluster.nodes[node - 1])
        self.rig.cluster.nodes[node - 1] = None

    def gather(self, page_is_at_leader: bool) -> tuple[Page, int]:
        """Opens a room with all players. Returns the page and its node."""
        rig = self.rig
        page = Page(rig)
        rig.open_room()
        rig.join("terminal", 80)
        rig.join("terminal2", -60)
        rig.bridge("--bridge-address=127.0.0.1")
        rig.snapclient("snapclient", rig.port, 40)
        node = self.leader() if page_is_at_leader else self.leader() % 3 + 1
        page.listen(node)
        page.wait_for_modules()
        rig.wait_for_devices(1)
        self.wait_for_listeners(len(PLAYERS))
        return page, node

    def play_through_death(self, node: int, is_leader: bool) -> tuple[int, int]:
        """Returns the span that must be unbroken."""
        self.wait_for_sound(*PLAYERS)
        self.record(SETTLE_SECS)
        if is_leader and self.leader() != node:
            print("the lead has moved, so the page's node stays")
            node = self.leader()
        self.assertEqual(self.leader() == node, is_leader, "the lead has moved; repeat the test on an idle machine")
        from_ns, _ = self.record(3)
        self.kill_node(node)
        _, to_ns = self.record(AFTER_DEATH_SECS)
        return from_ns, to_ns

    def test_ffmpeg_on_a_pipe(self) -> None:
        with self.running(3, NOISE_SECS) as rig:
            _, node = self.gather(page_is_at_leader=True)
            # The default of a room without pages, which a page that joins later must live with.
            pipe = Pipe(rig, NOISE_SECS, "--delay=2.5s")
            self.wait_for_live(kind="pipe")
            span = self.play_through_death(node, is_leader=True)
            written_us = pipe.phase_us()
            pipe.sender.terminate()
            self.assertEqual(pipe.sender.wait(60), 0)
            self.assertNotIn("live", self.status())
        with self.recordings(*PLAYERS) as recordings:
            self.expect_unbroken_and_in_step(recordings, *span)
            print(f"terminal: {delay_secs(written_us, recordings[0].phases):.2f} s behind the pipe")

    def test_a_pulseaudio_monitor(self) -> None:
        with self.running(3, NOISE_SECS) as rig:
            _, node = self.gather(page_is_at_leader=True)
            pulse = SoundServer("PulseAudio", Path(rig.folder, "pulse"), rig)
            spawn(rig, "paplay", [*rig.urgent, "paplay", "--device=room", rig.cluster.song], env=pulse.env)
            wait_for(pulse.streams, "paplay does not play")
            spawn(rig, "sender", [*rig.jam, "live", "--input=room.monitor"], env=pulse.env)
            self.wait_for_live(kind="capture")
            span = self.play_through_death(node, is_leader=True)
            self.record(0.5)
        with self.recordings(*PLAYERS) as recordings:
            self.expect_unbroken_and_in_step(recordings, *span)

    def test_an_mp3_station_outlives_a_follower_and_then_the_node_that_fetches_it(self) -> None:
        with self.running(3, NOISE_SECS) as rig:
            page, node = self.gather(page_is_at_leader=False)
            icecast = Icecast(rig, self.station_port, "mp3", TITLE)
            rig.cluster.command("live", icecast.url)
            self.wait_for_live(kind="station", title=TITLE)
            page.says("title", TITLE)
            span = self.play_through_death(node, is_leader=False)
            self.assertEqual(icecast.listeners(), 1)

            rig.start_nodes()
            self.kill_node(self.leader())
            # What the dead node had sent ahead is over by then, because the delay is 8 s.
            self.record(TAKEOVER_SECS)
            taken_over = self.record(4)
            self.assertEqual(icecast.listeners(), 1)
            rig.cluster.command("live", "--stop")
            wait_for(lambda: icecast.listeners() == 0, "a node still fetches the station")
        with self.recordings(*PLAYERS) as recordings:
            self.expect_unbroken_and_in_step(recordings, *span)
            self.expect_unbroken_and_in_step(recordings, *taken_over)
            death_ns = taken_over[0] - TAKEOVER_SECS * SEC_NS
            gap_ms = heard.longest_gap_ms(heard.sounding(recordings[0].runs), death_ns, taken_over[0])
            print(f"terminal: the longest gap of the takeover was {gap_ms:.0f} ms")

    def expect_hls_outlives_the_leader(self, container: str) -> None:
        with self.running(3, NOISE_SECS) as rig:
            rig.open_room()
            rig.join("terminal")
            self.wait_for_listeners(1)
            rig.cluster.command("live", Hls(rig, self.station_port, container).url)
            self.wait_for_live(kind="station")
            self.wait_for_sound("terminal")
            self.record(SETTLE_SECS)
            # Each span crosses the borders of several segments.
            before = self.record(6)
            self.kill_node(self.leader())
            self.record(TAKEOVER_SECS)
            after = self.record(6)
            self.wait_for_live(kind="station", problem=None)
        with self.recordings("terminal") as [terminal]:
            terminal.expect_unbroken(*before)
            terminal.expect_unbroken(*after)

    def test_hls_in_mpeg_ts_outlives_the_leader(self) -> None:
        self.expect_hls_outlives_the_leader("mpegts")

    def test_hls_in_fragmented_mp4_outlives_the_leader(self) -> None:
        self.expect_hls_outlives_the_leader("fmp4")

    def play_station(self, encoding: str) -> Icecast:
        """Until one terminal hears it."""
        self.rig.open_room()
        self.rig.join("terminal")
        self.wait_for_listeners(1)
        icecast = Icecast(self.rig, self.station_port, encoding, "First")
        self.rig.cluster.command("live", icecast.url)
        self.wait_for_live(kind="station", title="First")
        self.wait_for_sound("terminal")
        return icecast

    def expect_station_plays(self, encoding: str) -> None:
        with self.running(1, NOISE_SECS):
            self.play_station(encoding)
            span = self.record(4)
            self.record(0.5)
        with self.recordings("terminal") as recordings:
            self.expect_unbroken_and_in_step(recordings, *span)

    def test_an_ogg_station(self) -> None:
        self.expect_station_plays("ogg")

    def test_an_aac_station(self) -> None:
        self.expect_station_plays("aac")

    def test_a_restarted_icecast_is_heard_again(self) -> None:
        later_secs = NOISE_SECS // 2
        with self.running(1, NOISE_SECS) as rig:
            self.play_station("mp3").kill()
            wait_for(lambda: self.status()["live"]["problem"], "the room does not say what is wrong", poll_secs=0.3)
            Icecast(rig, self.station_port, "mp3", "Second", later_secs)
            self.wait_for_live(title="Second", problem=None)
            # A title may be a second ahead of its sound.
            self.record(2)
            span = self.record(4)
            self.record(0.5)
        with self.recordings("terminal") as [terminal]:
            terminal.expect_unbroken(*span)
            self.assertGreater(min(secs for at, secs in terminal.positions().items() if at >= span[0]), later_secs)

    def test_the_checks_find_a_gap_and_a_shift_behind_mp3_and_opus(self) -> None:
        with self.running(1, 10) as rig:
            sound = np.fromfile(rig.raw, "<i2").reshape(-1, 2)
            # 20 ms of silence, and later 2 ms are missing.
            sound[3 * heard.RATE + 100 :][:960] = 0
            sound = np.delete(sound, slice(6 * heard.RATE, 6 * heard.RATE + 96), axis=0).tobytes()
            for reading, writing in (
                ("-f s16le -ar 48000 -ac 2", "-ar 44100 -b:a 192k -f mp3"),
                ("-f mp3", "-ar 48000 -c:a libopus -b:a 160k -f ogg"),
                ("-f ogg", "-ac 1 -f s16le"),
            ):
                command = [*FFMPEG, *reading.split(), "-i", "-", *writing.split(), "-"]
                sound = subprocess.check_output(command, input=sound)
            Path(rig.folder, "damaged.s16").write_bytes(sound)
            start_ns = time.monotonic_ns()
            Path(rig.folder, "damaged.idx").write_text(f"start {start_ns} {heard.RATE} 0\n")
        with self.recordings("damaged") as [damaged]:
            faults = damaged.faults(start_ns + SEC_NS, start_ns + 9 * SEC_NS)
            found = {(round((at - start_ns) / SEC_NS), what.split(" of ")[0]) for at, what in faults}
            self.assertEqual(found, {(3, "a gap"), (6, "a shift")})


if __name__ == "__main__":
    unittest.main(warnings="ignore", verbosity=2)
