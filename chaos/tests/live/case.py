"""What the tests of live sound share: a room with recorded players, and the checks of their recordings."""

import os
import subprocess
import tempfile
import time
import unittest
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import heard
import numpy as np
from bridged import Rig
from page import HOST
from players import free_port, wait_for
from recording import SEC_NS, Recording
from stalls import Stalls

# This is less than the encoder's look-ahead, and can't be heard. `scripts/bench live` has the figures.
SKEW_US_MAX = 5000


class LiveCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.card = cls.enterClassContext(tempfile.TemporaryDirectory()) + "/card.so"
        source = Path(__file__).parent.parent / "browser/card.c"
        flags = ["-O2", "-shared", "-fPIC", "-DPIC", "-DEXACT_WAKEUPS"]
        subprocess.run(["gcc", *flags, source, "-lasound", "-o", cls.card], check=True)

    @contextmanager
    def running(self, nodes: int, noise_secs: int) -> Iterator[Rig]:
        """The nodes are not started yet. They may fetch only from `self.station_port`."""
        # The cards write in the players' audio threads, so they write to memory.
        folder = self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm"))
        self.station_port = free_port()
        with Rig(os.environ["JAM_BIN"], self.card, folder, noise_secs, nodes) as self.rig:
            os.environ["JAM_WEB_ORIGINS"] = ",".join(f"http://{HOST}:{port}" for port in self.rig.cluster.ports)
            os.environ["JAM_ALLOW_FETCH"] = f"127.0.0.1:{self.station_port}"
            # With the default, a busy machine has elections of its own, and each gives a station another sender.
            os.environ["JAM_ELECTION_MS"] = "400..700"
            self.stalls = Stalls()
            self.rig.callback(self.stalls.stop)
            try:
                yield self.rig
            except BaseException:
                self.print_logs()
                raise

    @contextmanager
    def recordings(self, *names: str) -> Iterator[list[Recording]]:
        """For checks after the rig has closed."""
        try:
            with ThreadPoolExecutor() as pool:
                recordings = list(pool.map(lambda name: Recording(self.rig, name, self.stalls), names))
            yield recordings
        except BaseException:
            self.print_logs()
            raise

    def print_logs(self) -> None:
        for log in sorted(Path(self.rig.folder).glob("*.log")):
            print(f"--- {log.name}", log.read_text(errors="replace")[-1500:], sep="\n")

    def status(self) -> dict[str, Any]:
        return self.rig.cluster.command("status")

    def wait_for_live(self, **fields: str) -> dict[str, Any]:
        """Until `jam status` shows live sound with these fields."""

        def is_shown() -> bool:
            live = self.status().get("live")
            return live is not None and fields.items() <= live.items()

        wait_for(is_shown, f"the room has no live sound with {fields}", 40, poll_secs=0.3)
        return self.status()["live"]

    def wait_for_listeners(self, count: int) -> None:
        wait_for(lambda: len(self.status()["listeners"]) == count, f"{count} have not joined", poll_secs=0.2)

    def wait_for_sound(self, *names: str) -> None:
        """Until the last half second that each card was given is loud throughout."""

        def is_loud(name: str) -> bool:
            file = Path(f"{self.rig.folder}/{name}.s16")
            frames = file.stat().st_size // 2 if file.exists() else 0
            if frames < heard.RATE // 2:
                return False
            last = np.fromfile(file, "<i2", heard.RATE // 2, offset=2 * (frames - heard.RATE // 2))
            return bool(last.reshape(10, -1).std(axis=1).min() > heard.LOUD)

        for name in names:
            wait_for(lambda name=name: is_loud(name), f"{name} is silent", 40, poll_secs=0.1)

    def record(self, secs: float) -> tuple[int, int]:
        """Lets the players play. Returns when that began and ended."""
        from_ns = time.monotonic_ns()
        time.sleep(secs)
        return from_ns, from_ns + round(secs * SEC_NS)

    def expect_unbroken_and_in_step(self, recordings: list[Recording], from_ns: int, to_ns: int) -> None:
        first, *others = recordings
        for recording in recordings:
            recording.expect_unbroken(from_ns, to_ns)
        for other in others:
            figures = other.skew_from(first, from_ns, to_ns)
            print(f"{other.name}: {figures['median_us']:.0f} µs from {first.name}, {figures['p99_us']:.0f} µs at p99")
            self.assertLess(figures["median_us"], SKEW_US_MAX, other.name)
