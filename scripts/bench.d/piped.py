"""ffmpeg on a pipe into `jam live`: shared by live.py and the tests in chaos/tests/live."""

import statistics
import subprocess
import time
from pathlib import Path

import heard
import skew
from bridged import Process, Rig
from players import stop

FFMPEG = ["ffmpeg", "-v", "error", "-nostdin"]
BYTES_PER_SEC = 4 * heard.RATE


def spawn(rig: Rig, name: str, command: list[str], **options: object) -> Process:
    """A process without a card, which ends with the rig. `options` are those of `Popen`."""
    with open(f"{rig.folder}/{name}.log", "ab") as log:
        defaults = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, "start_new_session": True}
        process: Process = subprocess.Popen(command, **defaults | options)  # type: ignore[call-overload]
    rig.callback(stop, process)
    return process


class Pipe:
    """Writes the first `secs` of the rig's noise in real time."""

    def __init__(self, rig: Rig, secs: int, *flags: str) -> None:
        writing = [*rig.urgent, *FFMPEG, "-re", "-i", rig.cluster.song, "-t", str(secs), "-f", "wav", "-"]
        self.writer = spawn(rig, "ffmpeg", writing, stdout=subprocess.PIPE)
        self.sender = spawn(rig, "sender", [*rig.jam, "live", "-", *flags], stdin=self.writer.stdout)
        assert self.writer.stdout
        self.writer.stdout.close()

    def phase_us(self) -> float:
        """The time less the position that ffmpeg has written, over the next half second."""
        phases = []
        for _ in range(25):
            counters = dict(line.split(": ") for line in Path(f"/proc/{self.writer.pid}/io").read_text().splitlines())
            phases.append(time.monotonic_ns() / 1e3 - int(counters["wchar"]) / BYTES_PER_SEC * 1e6)
            time.sleep(0.02)
        return statistics.median(phases)


def delay_secs(written_us: float, played: skew.Phases) -> float:
    """How far a player was behind a pipe whose phase is `written_us`."""
    return (statistics.median(played.values()) - written_us) / 1e6
