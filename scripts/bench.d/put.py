"""Write rate, latency, CPU and memory. Each run starts a new cluster of each system in turn."""

import argparse
import time

from figures import USAGE, Results, Run, emit
from loads import idle_usage, run_loader
from targets import Target, cluster, counts, option_parser

# jam.json opens sessions for these.
CLIENTS = [1, 16, 64, 256]


def write(target: Target, clients: int, secs: float) -> Run:
    before = target.revision()
    load = ["--clients", clients, "--warmup=1", "--secs", secs, "--salt", clients * 1000]
    run = run_loader(["grpc-unary", *target.unary(), *load], target.pids(), secs)
    after, counted = target.revision(), run["ms"]["n"]
    if before is not None and after is not None and after - before < counted:
        raise SystemExit(f"put: {target.name} answered {counted} writes, but applied only {after - before}")
    return run | {"server_cpu_us_per_op": 1e6 * run["cpu"]["server_cores"] / run["ops_s"] if counted else None}


def measure(target: Target, options: argparse.Namespace, results: Results) -> None:
    if options.idle_secs:
        results.add(target.name, "idle_fresh", idle_usage(target.pids(), options.idle_secs))
    if options.to == "leader":
        target.addrs = [target.addrs[target.leader()]]
    for clients in options.clients:
        results.add(target.name, f"clients_{clients}", write(target, clients, options.secs))
    if options.idle_secs:
        time.sleep(2)
        results.add(target.name, "idle_after", idle_usage(target.pids(), options.idle_secs))


def main() -> None:
    parser = option_parser(__doc__, runs=3)
    parser.add_argument("--clients", type=counts, default=CLIENTS)
    parser.add_argument("--secs", type=float, default=4)
    parser.add_argument("--idle-secs", type=float, default=6, help="0 leaves out the idle rows")
    parser.add_argument("--to", choices=["all", "leader"], default="all", help="the nodes that clients connect to")
    options, results = parser.parse_args(), Results()
    if not set(options.clients) <= set(CLIENTS):
        parser.error("--clients takes 1, 16, 64 and 256")
    for description in options.targets * options.runs:
        with cluster(description, options) as target:
            measure(target, options, results)
    keys = ["ops_s", "ms.p50", "ms.p99", "ms.max", "errors", "server_cpu_us_per_op", *USAGE]
    emit("cluster_put", secs=options.secs, to=options.to, results=results.summary(keys))


if __name__ == "__main__":
    main()
