"""From kill -9 of the leader to the acknowledgement of a write that was sent after it.

Eight steady writers know all addresses. An attempt that fails or times out is repeated on the next one.
"""

import argparse
import random
import time
from contextlib import ExitStack
from itertools import pairwise

from figures import Results, Run, emit
from loads import Sampler, result_of, start_load, wait_quiet
from targets import NODES, Target, cluster, option_parser

# jam.json opens sessions for so many.
TRIALS_MAX = 30


def outage(writers: list[list[list[int]]], killed_ns: int, before_secs: float) -> Run:
    """`writers` has the start and the end of each writer's successful attempts."""
    after = [[end for start, end in acks if start > killed_ns] for acks in writers]
    resumed_ms = [(ends[0] - killed_ns) / 1e6 for ends in after if ends]
    ends = sorted(end for acks in writers for _, end in acks)
    return {
        "first_ok_ms": min(resumed_ms, default=None),
        "all_ok_ms": max(resumed_ms) if all(after) else None,
        "gap_ms": max(((b - a) / 1e6 for a, b in pairwise(ends)), default=None) if resumed_ms else None,
        "acks_s_before": sum(end < killed_ns for end in ends) / before_secs,
    }


def trial(target: Target, number: int, options: argparse.Namespace) -> Run:
    wait_quiet(target.pids())
    victim = (target.leader() + (options.victim == "follower")) % len(NODES)
    # At a random moment between heartbeats.
    before_secs = 1.5 + random.random()
    flags = ["--timeout-ms", options.timeout_ms, "--secs", before_secs + options.after, "--salt", number * 100]
    with start_load("grpc-writer", *target.unary(), *flags) as load:
        sampler = Sampler(target.pids(), load.pid)
        time.sleep(before_secs)
        killed_ns = time.monotonic_ns()
        target.stop([victim])
        run = outage(result_of(load)["acks"], killed_ns, before_secs)
        run["cpu"] = sampler.close(before_secs + options.after)
    target.spawn([victim])
    target.wait_ready()
    time.sleep(1.5)
    return run


def add_trial_options(parser: argparse.ArgumentParser, timeout_ms: int, after: float) -> None:
    parser.add_argument("--timeout-ms", type=int, default=timeout_ms, help="of an attempt")
    parser.add_argument("--after", type=float, default=after, help="seconds of writing after the kill")
    parser.add_argument("--victim", choices=["leader", "follower"], default="leader")


def main() -> None:
    parser = option_parser(__doc__, runs=12)
    add_trial_options(parser, timeout_ms=100, after=2)
    parser.add_argument("--trials", dest="runs", type=int, help="the same as --runs")
    options, results = parser.parse_args(), Results()
    if options.runs > TRIALS_MAX:
        parser.error(f"--runs is at most {TRIALS_MAX}")
    with ExitStack() as running:
        targets = [running.enter_context(cluster(description, options)) for description in options.targets]
        for number in range(options.runs):
            for target in targets:
                results.add(target.name, "kill", trial(target, number, options))
    summary = results.summary(["first_ok_ms", "all_ok_ms", "gap_ms", "acks_s_before"], quiet_min=8)
    for name, cases in results.runs.items():
        summary[name]["lost_trials"] = sum(run["first_ok_ms"] is None for run in cases["kill"])
        if summary[name]["lost_trials"] == options.runs:
            raise SystemExit(f"failover: {name} never resumed; raise --after or --timeout-ms")
    emit("cluster_failover", victim=options.victim, trials=options.runs, timeout_ms=options.timeout_ms, results=summary)


if __name__ == "__main__":
    main()
