"""Nodes, a room of noise, a bridge and recorded players: shared by benchmarks and the tests of real speakers."""
# mypy: allow-untyped-calls

import argparse
import contextlib
import json
import os
import signal
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import cards
import heard
import skew
from players import Jam, free_port, quiet, stop, wait_for

Process = subprocess.Popen[bytes]
REAL_TIME = ["chrt", "--rr", "10"]


class Rig(contextlib.ExitStack):
    """Closing it ends its processes."""

    def __init__(self, programs: str, card: str, folder: str, song_secs: int, nodes: int = 3) -> None:
        super().__init__()
        # The processes have their own sessions, so they would outlive a terminated script.
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        # Without a bus, Snapcast announces nothing.
        os.environ.update(HOME=folder, DBUS_SYSTEM_BUS_ADDRESS="disabled:", JAM_RENDITIONS="none", no_proxy="*")
        self.card, self.folder, self.port, self.raw = card, folder, free_port(), f"{folder}/song.raw"
        # Players go before the nodes and the analysis, where the system allows it.
        may_raise = subprocess.run([*REAL_TIME, "true"], stderr=subprocess.DEVNULL).returncode == 0
        self.urgent = REAL_TIME if may_raise else []
        heard.write_song(self.raw, song_secs)
        self.cluster = Jam(argparse.Namespace(bin=programs), folder, self.raw, nodes)
        self.callback(self.cluster.close)
        self.jam = [f"{self.cluster.bin}/jam", "--servers", self.cluster.servers, "--state-dir", f"{folder}/host"]
        self.jam += ["--cache-dir", f"{folder}/cache", "--deadline", "60"]

    def open_room(self, *songs: str) -> None:
        self.start_nodes()
        self.cluster.command("create", "Speakers")
        if songs:
            self.cluster.command("add", *songs)

    def start_nodes(self) -> None:
        """Starts those that are not running."""
        self.cluster.start_nodes()

        def are_ready() -> bool:
            nodes = self.lines("cluster", "status")[-1].get("nodes", [])
            return [node.get("ready") for node in nodes] == [True] * len(self.cluster.ports)

        wait_for(are_ready, "the nodes are not ready", poll_secs=0.5)

    def lines(self, *words: str) -> list[dict[str, Any]]:
        """What `jam --json` prints, which may be an error."""
        done = subprocess.run([*self.jam, "--json", *words], stdout=subprocess.PIPE)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def start(self, name: str, command: list[str], ppm: float = 0) -> Process:
        """Its default sound card records under `name`."""
        with open(f"{self.folder}/{name}.log", "ab") as log:
            process: Process = quiet(
                self.urgent + command, log, cards.environment(self.card, f"{self.folder}/{name}", ppm)
            )
        self.callback(stop, process)
        return process

    def bridge(self, *flags: str) -> Process:
        words = ["bridge", "--no-normalize", "--snapcast", "--allow-all", f"--snapcast-port={self.port}"]
        return self.start("bridge", [*self.jam, *words, *flags])

    def join(self, name: str = "join", ppm: float = 0) -> Process:
        return self.start(name, [*self.jam, "join", "--headless", "--no-normalize", "--host=alsa"], ppm)

    def snapclient(self, name: str, port: int, ppm: float = 0, player: str = "alsa:buffer_time=160") -> Process:
        return self.start(
            name, ["snapclient", "-h", "127.0.0.1", "-p", str(port), "--hostID", name, "--player", player], ppm
        )

    def wait_for_devices(self, count: int) -> None:
        def are_playing() -> bool:
            return [device.get("state") for device in self.lines("bridge", "devices")].count("playing") == count

        wait_for(are_playing, f"{count} devices are not playing", 60, poll_secs=0.5)

    def phases(self, name: str) -> skew.Phases:
        if not Path(f"{self.folder}/{name}.idx").exists():
            raise SystemExit(f"{name} did not open its card: {Path(f'{self.folder}/{name}.log').read_text()[-2000:]}")
        runs = [(at, rate, samples.tobytes()) for at, rate, samples in heard.runs(f"{self.folder}/{name}")[0]]
        with tempfile.TemporaryDirectory() as folder:
            return skew.phases(f"{self.cluster.bin}/jam-ear", self.cluster.song, runs, folder)


def p99_us(a: skew.Phases, b: skew.Phases, from_ns: int, to_ns: int) -> float:
    """Of the skew in each quarter of a second. The two must have played together in nearly all."""
    skews = [skew.skew_us(a, b, at, skew.WINDOW_NS) for at in range(from_ns, to_ns - skew.WINDOW_NS, skew.HOP_NS)]
    together = [us for us in skews if us is not None]
    if len(together) <= 0.9 * len(skews):
        raise SystemExit(f"two players were heard together in only {len(together)} of {len(skews)} windows")
    return float(heard.figures(together)["p99_us"])
