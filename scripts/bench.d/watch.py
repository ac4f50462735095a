"""From sending a write until the last watcher has it. Watchers are spread over the nodes, one connection each."""

import argparse
from pathlib import Path

from figures import USAGE, Results, Run, emit
from library import scratch
from library_servers import Server
from loads import run_loader
from targets import cluster, counts, option_parser, wait_port


def deliver(load: list[str], servers: list[int], watchers: int, options: argparse.Namespace) -> Run:
    plan = ["--subs", watchers, "--events", options.events, "--rate", options.rate]
    run = run_loader([*load, *plan], servers, options.events / options.rate)
    if not run["send_to_last_ms"]["n"]:
        raise SystemExit(f"watch: no event arrived: {run}")
    return run


def measure_nats(watchers: int, options: argparse.Namespace) -> Run:
    with scratch(Path(options.dir)) as (stack, folder):
        nats = Server(stack, folder / "nats")
        nats.spawn("nats-server", "-a", "127.0.0.1", "-p", str(nats.port))
        wait_port(nats.port)
        return deliver(["nats-fanout", "--addr", nats.address], [nats.process.pid], watchers, options)


def transports(descriptions: list[str]) -> list[tuple[str, list[str]]]:
    """Each system by gRPC, and this build of Jam also as `jam join` watches it."""
    own = [it for it in descriptions if Path(it).stem == "jam"]
    return [(it, []) for it in descriptions] + [(it, ["--upgrade"]) for it in own]


def main() -> None:
    parser = option_parser(__doc__, runs=3)
    parser.add_argument("--watchers", type=counts, default="1,100,1000")
    parser.add_argument("--events", type=int, default=60)
    parser.add_argument("--rate", type=int, default=10, help="events a second")
    parser.add_argument("--publish-to", choices=["0", "1", "2", "leader"], default="0", help="the node written to")
    options, results = parser.parse_args(), Results()
    for watchers in options.watchers * options.runs:
        for description, flags in transports(options.targets):
            # A new cluster each time, because the writer numbers its writes from 0.
            with cluster(description, options) as target:
                name = target.name + (" upgraded" if flags else "")
                node = target.leader() if options.publish_to == "leader" else options.publish_to
                load = ["grpc-fanout", *target.unary("put_watched"), *target.watch(), f"--publish-to={node}"]
                results.add(name, f"watchers_{watchers}", deliver(load + flags, target.pids(), watchers, options))
        results.add("nats", f"watchers_{watchers}", measure_nats(watchers, options))
    keys = ["send_to_last_ms.p50", "send_to_last_ms.p99", "send_to_last_ms.max", "lost", "errors", *USAGE]
    emit("cluster_watch", events=options.events, rate=options.rate, results=results.summary(keys))


if __name__ == "__main__":
    main()
