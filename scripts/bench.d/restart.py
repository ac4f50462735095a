"""From starting all three nodes to the first acknowledged write, after many writes and SIGKILL or SIGTERM."""

import signal
import subprocess
import time

from figures import Results, Run, emit
from loads import resident_mb, result_of, run_loader, start_load, wait_quiet
from targets import NODES, Target, cluster, option_parser


def restart(target: Target, how: signal.Signals) -> Run:
    target.stop(NODES, how)
    wait_quiet()
    with start_load(
        "grpc-writer", *target.unary(), "--workers=3", "--pause-ms=50", "--secs=10", "--salt=700000"
    ) as load:
        time.sleep(0.1)
        began_ns = time.monotonic_ns()
        target.spawn(NODES)
        ends = [end for acks in result_of(load)["acks"] for _, end in acks]
    if not ends:
        raise SystemExit(f"restart: {target.name} acknowledged no write within 10 s")
    run = {"first_write_ms": (min(ends) - began_ns) / 1e6, "rss_mb": sum(map(resident_mb, target.pids()))}
    target.wait_ready()
    return run


def disk_mb(folder: str) -> float:
    return int(subprocess.run(["du", "-sk", folder], capture_output=True).stdout.split()[0]) / 1024


def main() -> None:
    parser = option_parser(__doc__, runs=2)
    parser.add_argument("--writes", type=int, default=100_000)
    options, results, disks = parser.parse_args(), Results(), {}
    for description in options.targets:
        with cluster(description, options) as target:
            fill = ["--clients=64", "--warmup=0", "--secs=600", "--count", options.writes]
            results.add(target.name, "fill", run_loader(["grpc-unary", *target.unary(), *fill], target.pids(), 600))
            for how in [signal.SIGKILL, signal.SIGTERM] * options.runs:
                results.add(target.name, f"after_{how.name}", restart(target, how))
            disks[target.name] = [disk_mb(f"{target.dir}/n{node}") for node in NODES]
    summary = results.summary(["ops_s", "errors", "first_write_ms", "rss_mb"])
    emit("cluster_restart", writes=options.writes, disk_mb=disks, results=summary)


if __name__ == "__main__":
    main()
