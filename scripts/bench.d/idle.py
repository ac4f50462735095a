"""CPU of three idle nodes, beside etcd with timers that give the same failover time, and with its defaults.

Jam's failover time is measured first. etcd's election timeout is then scaled until its own is close. Its heartbeat is
a fifth of that timeout, the slowest that it accepts. Writers retry sooner than in failover.py: etcd holds a write that
it has forwarded to a dead leader, so their timeout would round its time up.
"""

import argparse
import json
import statistics
from dataclasses import asdict, dataclass, field
from pathlib import Path

from failover import TRIALS_MAX, add_trial_options, trial
from figures import Run, is_quiet
from loads import idle_usage
from targets import cluster, option_parser

HEARTBEATS_PER_TIMEOUT = 5
TOLERANCE = 0.15


@dataclass
class Setting:
    title: str
    system: str
    timers: dict[str, str] = field(default_factory=dict)
    failover_ms: list[float] = field(default_factory=list)
    idle: list[Run] = field(default_factory=list)

    def measure_failover(self, options: argparse.Namespace) -> float:
        with cluster(self.system, options, **self.timers) as target:
            for number in range(options.trials):
                self.failover_ms.append(trial(target, number, options)["first_ok_ms"] or float("inf"))
        median_ms = statistics.median(self.failover_ms)
        if median_ms == float("inf"):
            raise SystemExit(f"idle: writes did not resume in {self.title}; raise --after or --timeout-ms")
        return median_ms

    def cpu_percent(self) -> list[float]:
        return [100 * run["cpu"]["server_cores"] for run in self.idle]


def match_etcd(wanted_ms: float, options: argparse.Namespace) -> tuple[float, Setting]:
    """The closest setting, and the relative difference of its failover time."""
    tried = []
    # The first of two followers times out after about 1.2 election timeouts.
    timeout_ms = wanted_ms / 1.2
    for _ in range(options.rounds):
        heartbeat_ms = max(1, round(timeout_ms / HEARTBEATS_PER_TIMEOUT))
        timers = {"heartbeat": str(heartbeat_ms), "election": str(heartbeat_ms * HEARTBEATS_PER_TIMEOUT)}
        setting = Setting(f"etcd, timers of {' and '.join(timers.values())} ms", "etcd", timers)
        ratio = setting.measure_failover(options) / wanted_ms
        tried.append((abs(ratio - 1), setting))
        if abs(ratio - 1) <= TOLERANCE:
            break
        timeout_ms /= ratio
    return min(tried, key=lambda it: it[0])


def spread(values: list[float], digits: int) -> str:
    if not values:
        return "not measured"
    return f"{statistics.median(values):.{digits}f} [{min(values):.{digits}f}–{max(values):.{digits}f}]"


def print_table(settings: list[Setting]) -> None:
    print(f"| three idle nodes | failover, ms | CPU, % of a core | memory, MB | Jam's CPU / this |\n{'| --- ' * 5}|")
    ours = statistics.median(settings[0].cpu_percent())
    for setting in settings:
        cpu, memory = setting.cpu_percent(), [run["cpu"]["server_rss_mb"] for run in setting.idle]
        ratio = f"{ours / statistics.median(cpu):.2f}" if min(cpu) else ""
        print(
            f"| {setting.title} | {spread(setting.failover_ms, 0)} | {spread(cpu, 2)} | {spread(memory, 0)} | {ratio} |"
        )
    if not all(is_quiet(run) for setting in settings for run in setting.idle):
        print("\nOther programs were busy during some runs.")


def main() -> None:
    parser = option_parser(__doc__, runs=2)
    add_trial_options(parser, timeout_ms=25, after=1)
    parser.add_argument("--secs", type=float, default=12, help="of each idle run")
    parser.add_argument("--trials", type=int, default=5, help="failovers for each setting")
    parser.add_argument("--rounds", type=int, default=2, help="the most settings of etcd to try")
    options = parser.parse_args()
    if not 1 <= options.trials <= TRIALS_MAX or options.rounds < 1:
        parser.error(f"--trials is from 1 to {TRIALS_MAX}, and --rounds is 1 or more")
    jam = Setting("Jam", "jam")
    difference, matched = match_etcd(jam.measure_failover(options), options)
    settings = [jam, matched, Setting("etcd, default timers of 100 and 1000 ms", "etcd")]
    for setting in settings * options.runs:
        with cluster(setting.system, options, **setting.timers) as target:
            setting.idle.append(idle_usage(target.pids(), options.secs))
    Path(options.dir, "idle.json").write_text(json.dumps([asdict(setting) for setting in settings]) + "\n")
    print_table(settings)
    if difference > TOLERANCE:
        print(f"\nThe failover times differ by {difference:.0%}. For a closer match, raise --rounds and --trials.")


if __name__ == "__main__":
    main()
