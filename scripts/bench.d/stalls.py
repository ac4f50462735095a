"""Notes when the machine itself stood still, and which faults that explains.

The witnesses are processes of real-time priority, one on each processor. So neither Jam's load nor the test's own can
delay them, and nothing that a player does can excuse it.
"""

import os
import select
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable
from pathlib import Path

# From and to, in nanoseconds of CLOCK_MONOTONIC.
Span = tuple[int, int]

NAP_SECS = 0.005
# Above the players' audio threads.
PRIORITY = 50
# As in chaos/src/harness/pause_detector.rs: longer than the players' buffers.
PAUSE_NS = 20_000_000
# A card's buffer may have been lost in the pause, and a recording is analysed in steps.
BEFORE_PAUSE_NS = 200_000_000
# Until a player is in step again.
AFTER_PAUSE_NS = 700_000_000


def merged(spans: Iterable[Span]) -> list[Span]:
    """In order. Spans that overlap become one."""
    result: list[Span] = []
    for begin, end in sorted(spans):
        if result and begin <= result[-1][1]:
            result[-1] = (result[-1][0], max(result[-1][1], end))
        else:
            result.append((begin, end))
    return result


def read(log: Path) -> list[Span]:
    """The stalls so far. One that stopped several processors counts once."""
    lines = map(str.split, log.read_text().splitlines())
    return merged((int(begin), int(end)) for begin, end in lines)


def excuses(pauses: Iterable[Span]) -> list[Span]:
    """When a fault of a player may be the machine's."""
    return [(begin - BEFORE_PAUSE_NS, end + AFTER_PAUSE_NS) for begin, end in pauses]


def describe(pauses: list[Span] | None) -> str:
    if pauses is None:
        return "not watched, which needs real-time priority"
    if not pauses:
        return "none"
    return f"{len(pauses)}, up to {max(end - begin for begin, end in pauses) / 1e6:.0f} ms"


class Stalls:
    """Watches each processor until `stop` is called."""

    def __init__(self) -> None:
        self.pauses: list[Span] = []
        # In memory, so that no disk delays a witness.
        handle, path = tempfile.mkstemp(prefix="stalls-", dir="/dev/shm")
        os.close(handle)
        self.log = Path(path)
        self.witnesses = [start_witness(processor, self.log) for processor in os.sched_getaffinity(0)]
        self.is_watching = all(witness.stdout and witness.stdout.readline() for witness in self.witnesses)
        if not self.is_watching:
            print("without real-time priority, no pause of the machine excuses a fault", file=sys.stderr)

    def stop(self) -> None:
        for witness in self.witnesses:
            witness.communicate()
        self.pauses = read(self.log)
        self.log.unlink()

    def excuses(self) -> list[Span]:
        return excuses(self.pauses)


def start_witness(processor: int, log: Path) -> subprocess.Popen[bytes]:
    command = [sys.executable, "-B", __file__, str(processor), str(log)]
    # In a session of its own, Ctrl-C does not reach it. It ends with its standard input.
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)


def report_too_busy(reason: str) -> None:
    """Tells scripts/test, which then reports the failure of this test as "too busy to tell"."""
    if path := os.environ.get("TOO_BUSY_LOG"):
        Path(path).write_text(f"{reason}\n")


def watch(processor: int, log: Path) -> None:
    """Prints a line once it has real-time priority. Then it logs each pause, until standard input ends."""
    os.sched_setaffinity(0, {processor})
    try:
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(PRIORITY))
    except PermissionError:
        return

    with log.open("ab", buffering=0) as file:
        print("watching", flush=True)
        before_ns = time.monotonic_ns()
        while not select.select([sys.stdin], [], [], NAP_SECS)[0]:
            now_ns = time.monotonic_ns()
            if now_ns - before_ns > PAUSE_NS:
                file.write(f"{before_ns} {now_ns}\n".encode())
            before_ns = now_ns


if __name__ == "__main__":
    watch(int(sys.argv[1]), Path(sys.argv[2]))
