"""witness.py [--only-exit CODE] COMMAND...: runs a real-time test, and notes whether its failure can be trusted.

A failure says nothing about Jam if other processes took much of the CPU meanwhile, or if the test's own stall detector
has written to the file that TOO_BUSY_LOG names. With --only-exit, any other exit code is a failure in any case.

A test that does not pass leaves a file in the folder WITNESS_DIR, which ends in `.failed` or `.busy`.
"""

import ctypes
import os
import resource
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

# Of all processors' time. An idle machine's kernel and services take a few percent.
OTHER_LOAD_MAX = 0.2
PR_SET_CHILD_SUBREAPER = 36


@dataclass
class CpuTime:
    """Seconds since the boot, summed over all processors."""

    total: float
    used: float

    @classmethod
    def read(cls) -> "CpuTime":
        # The columns are those of proc_stat(5). Time that the hypervisor has stolen counts as used.
        ticks = [int(column) for column in Path("/proc/stat").read_text().split()[1:9]]
        idle_ticks = ticks[3] + ticks[4]
        ticks_per_sec = os.sysconf("SC_CLK_TCK")
        return cls(total=sum(ticks) / ticks_per_sec, used=(sum(ticks) - idle_ticks) / ticks_per_sec)


def run(command: list[str], environment: dict[str, str]) -> int:
    """Also adopts the test's orphans, such as detached nodes, so that their CPU time counts as its own."""
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    test = subprocess.Popen(command, env=environment)
    while True:
        pid, status = os.wait()
        if pid == test.pid:
            test.returncode = os.waitstatus_to_exitcode(status)
            return test.returncode


def other_load(before: CpuTime) -> float:
    """The share of the machine that anything but the test has used."""
    after = CpuTime.read()
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    others_secs = after.used - before.used - children.ru_utime - children.ru_stime
    return others_secs / max(after.total - before.total, 1.0)


def main(command: list[str], only_exit: int | None) -> int:
    # If this process is killed, the test has failed.
    verdict = Path(os.environ["WITNESS_DIR"], f"{os.getpid()}.failed")
    verdict.touch()
    detector_log = verdict.with_suffix(".log")

    before = CpuTime.read()
    code = run(command, os.environ | {"TOO_BUSY_LOG": str(detector_log)})
    if code == 0:
        verdict.unlink()
        return 0

    reasons = detector_log.read_text().splitlines() if detector_log.exists() else []
    if (load := other_load(before)) > OTHER_LOAD_MAX:
        reasons.append(f"other processes took {load:.0%} of the CPU")
    if reasons and only_exit in (None, code):
        print(f"this machine was too busy to tell: {'; '.join(reasons)}", file=sys.stderr)
        verdict.rename(verdict.with_suffix(".busy"))
    # A signal gives a negative code.
    return code if code > 0 else 128 - code


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["--only-exit", code, *command] if command:
            sys.exit(main(command, int(code)))
        case [_, *_] as command:
            sys.exit(main(command, None))
        case _:
            sys.exit(__doc__)
