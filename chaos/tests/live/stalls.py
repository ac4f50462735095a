"""Notes when the machine was too busy to play music, and which faults that explains."""

import os
import threading
import time

# From and to, in nanoseconds of CLOCK_MONOTONIC.
Span = tuple[int, int]

NAP_SECS = 0.005
# As in chaos/src/harness/stall_detector.rs.
STALL_NS = 80_000_000
# From before a stall until a player is in step again.
AROUND_STALL_NS = 700_000_000
# A virtual machine also stops single processors, too briefly for a stall, but for longer than these players' buffers.
PAUSE_NS = 20_000_000
AFTER_UNDERRUN_NS = {"page": 700_000_000, "terminal": 400_000_000, "terminal2": 400_000_000}
# A card notes an underrun when the pause is over.
BEFORE_UNDERRUN_NS = 200_000_000
# If a pause stops only Chromium's renderer, the card gets silence and has no underrun.
AFTER_PAUSE_NS = 200_000_000


class Stalls:
    """Watches each processor until `is_over` is set."""

    def __init__(self) -> None:
        self.pauses: list[Span] = []
        self.is_over = threading.Event()
        for processor in os.sched_getaffinity(0):
            threading.Thread(target=self.watch, args=[processor], daemon=True).start()

    def watch(self, processor: int) -> None:
        os.sched_setaffinity(0, {processor})
        before_ns = time.monotonic_ns()
        while not self.is_over.wait(NAP_SECS):
            now_ns = time.monotonic_ns()
            if now_ns - before_ns > PAUSE_NS:
                self.pauses.append((before_ns, now_ns))
            before_ns = now_ns

    def excuses(self, player: str, underruns: list[int]) -> list[Span]:
        """When a fault of this player may be the machine's."""
        stalls = [(begin, end) for begin, end in self.pauses if end - begin > STALL_NS]
        spans = [(begin - AROUND_STALL_NS, end + AROUND_STALL_NS) for begin, end in stalls]
        if player in AFTER_UNDERRUN_NS:
            spans += [(at - BEFORE_UNDERRUN_NS, at + AFTER_UNDERRUN_NS[player]) for at in underruns]
        if player == "page":
            spans += [(begin, end + AFTER_PAUSE_NS) for begin, end in self.pauses]
        return spans
