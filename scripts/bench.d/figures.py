"""Summarises repeated runs, as the JSON that table.py reads."""

import json
import os
import statistics
import sys
from collections import defaultdict
from collections.abc import Sequence
from typing import Any

Run = dict[str, Any]
# A run is disturbed if other programs use this many cores, or the host withholds this many.
QUIET_CORES, STOLEN_CORES = 0.3, 0.05
USAGE = [f"cpu.{key}" for key in ("server_cores", "server_rss_mb", "loader_cores", "other_cores", "steal_cores")]


def dig(run: Any, path: str) -> Any:
    for key in path.split("."):
        run = run.get(key) if run else None
    return run


def is_quiet(run: Run) -> bool:
    return (dig(run, "cpu.other_cores") or 0) < QUIET_CORES and (dig(run, "cpu.steal_cores") or 0) < STOLEN_CORES


def summarise(runs: Sequence[Run], keys: Sequence[str], quiet_min: int = 3) -> Run:
    """The spread of each figure over the quiet runs, or over all if too few were quiet."""
    quiet = [run for run in runs if is_quiet(run)]
    counted = quiet if len(quiet) >= quiet_min else runs
    summary: Run = {"quiet_runs": len(quiet), "all_runs": len(runs)}
    for key in keys:
        if values := [value for run in counted if (value := dig(run, key)) is not None]:
            summary[key] = {
                "median": statistics.median(values),
                "min": min(values),
                "max": max(values),
                "runs": len(values),
            }
    return summary


def emit(bench: str, **fields: object) -> None:
    print(json.dumps({"bench": bench, "cores": os.cpu_count(), "loadavg": os.getloadavg(), **fields}))


class Results:
    """Runs by system and case."""

    def __init__(self) -> None:
        self.runs: dict[str, dict[str, list[Run]]] = defaultdict(lambda: defaultdict(list))

    def add(self, system: str, case: str, run: Run) -> None:
        self.runs[system][case].append(run)
        print(f"{system}, {case}: {'done' if is_quiet(run) else 'done, on a busy machine'}", file=sys.stderr)

    def summary(self, keys: Sequence[str], quiet_min: int = 3) -> dict[str, Run]:
        return {
            system: {case: summarise(runs, keys, quiet_min) for case, runs in cases.items()}
            for system, cases in self.runs.items()
        }
