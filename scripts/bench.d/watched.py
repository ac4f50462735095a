"""watched.py COMMAND...: runs a benchmark of sound, and then prints the machine's own stalls during that time.

If they can be watched, STALLS_LOG names a file that gets a line for each processor's stall as it ends. The line has the
start and the end in nanoseconds of CLOCK_MONOTONIC. So a benchmark can put the stalls into its own rows.
"""

import os
import signal
import subprocess
import sys
from pathlib import Path

import stalls


def stalls_between(from_ns: int, to_ns: int) -> list[stalls.Span] | None:
    """For the benchmark. None if the stalls are not watched."""
    log = os.environ.get("STALLS_LOG")
    if not log:
        return None
    return [(begin, end) for begin, end in stalls.read(Path(log)) if end > from_ns and begin < to_ns]


def main(command: list[str]) -> int:
    machine = stalls.Stalls()
    try:
        environment = os.environ | {"STALLS_LOG": str(machine.log) if machine.is_watching else ""}
        benchmark = subprocess.Popen(command, env=environment)
        # Ctrl-C reaches the benchmark by itself, which then needs time to end its processes.
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        signal.signal(signal.SIGTERM, lambda *_: benchmark.terminate())
        code = benchmark.wait()
    finally:
        machine.stop()

    found = stalls.describe(machine.pauses if machine.is_watching else None)
    print(f"\nThe machine's own stalls of over {stalls.PAUSE_NS / 1e6:.0f} ms in the whole run: {found}.")
    # A signal gives a negative code.
    return code if code >= 0 else 128 - code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
