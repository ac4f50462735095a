"""Notes when the machine itself stood still, and which faults that explains.

The witnesses are processes of real-time priority, one on each processor. So neither Jam's load nor the test's own can
delay them, and nothing that a player does can excuse it.
"""

import os
import select
import subprocess
import sys
import time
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


class Stalls:
    """Watches each processor until `stop` is called."""

    def __init__(self) -> None:
        self.pauses: list[Span] = []
        self.witnesses = [start_witness(processor) for processor in os.sched_getaffinity(0)]

    def stop(self) -> None:
        for witness in self.witnesses:
            printed, _ = witness.communicate()
            for line in printed.splitlines():
                begin, end = line.split()
                self.pauses.append((int(begin), int(end)))

    def excuses(self) -> list[Span]:
        """When a fault of a player may be the machine's."""
        return [(begin - BEFORE_PAUSE_NS, end + AFTER_PAUSE_NS) for begin, end in self.pauses]


def start_witness(processor: int) -> subprocess.Popen[str]:
    command = [sys.executable, "-B", __file__, str(processor)]
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


def report_too_busy(reason: str) -> None:
    """Tells scripts/test, which then reports the failure of this test as "too busy to tell"."""
    if path := os.environ.get("TOO_BUSY_LOG"):
        Path(path).write_text(f"{reason}\n")


def watch(processor: int) -> list[Span]:
    """Until standard input ends."""
    os.sched_setaffinity(0, {processor})
    try:
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(PRIORITY))
    except PermissionError:
        print("without real-time priority, no pause of the machine excuses a fault", file=sys.stderr)
        return []

    pauses = []
    before_ns = time.monotonic_ns()
    while not select.select([sys.stdin], [], [], NAP_SECS)[0]:
        now_ns = time.monotonic_ns()
        if now_ns - before_ns > PAUSE_NS:
            pauses.append((before_ns, now_ns))
        before_ns = now_ns
    return pauses


if __name__ == "__main__":
    for pause in watch(int(sys.argv[1])):
        print(*pause)
