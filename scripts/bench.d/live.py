"""ffmpeg on a pipe into `jam live`, and a pipe into snapserver at the same time, both with Opus, on loopback.

Each has ten listeners, two of which play on cards at +80 and -60 ppm. The cluster is one node, so that it serves them
all. Snapserver also encodes, which in Jam the sender does.
"""
# mypy: allow-untyped-calls

import argparse
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

from bridge import Rows, cpu_percent
from bridged import Rig, p99_us
from piped import Pipe, delay_secs, spawn
from players import Snapcast, wait_for

PPM = (80, -60)


def join_jam(rig: Rig, count: int) -> None:
    for k, ppm in enumerate(PPM):
        rig.join(f"jam{k}", ppm)
    for k in range(len(PPM), count):
        spawn(rig, f"jam{k}", [*rig.jam, "join", "--headless", "--output=virtual"])
    wait_for(lambda: len(rig.cluster.command("status")["listeners"]) == count, "not all have joined", poll_secs=0.5)


def start_snapcast(rig: Rig, options: argparse.Namespace) -> Snapcast:
    snapcast = Snapcast(options, rig.folder, rig.raw)
    snapcast.codec = "opus"
    rig.callback(snapcast.close)
    snapcast.serve("")
    assert snapcast.server
    if rig.urgent:
        subprocess.run(["chrt", "--all-tasks", "--pid", *rig.urgent[1:], str(snapcast.server.pid)], check=True)
    for k, ppm in enumerate(PPM):
        rig.snapclient(f"snap{k}", snapcast.port, ppm)
    for k in range(len(PPM), options.listeners):
        rig.snapclient(f"snap{k}", snapcast.port, player="file:filename=/dev/null")
    logs = [Path(f"{rig.folder}/snap{k}.log") for k in range(options.listeners)]
    wait_for(lambda: all("Codec: opus" in log.read_text() for log in logs), "not all clients receive sound")
    return snapcast


def measure(rig: Rig, options: argparse.Namespace, noise_secs: int) -> Rows:
    rig.open_room()
    node = rig.cluster.nodes[0]
    assert node
    join_jam(rig, options.listeners)
    time.sleep(options.settle_secs)
    [silent] = cpu_percent([node], options.secs)

    snapserver = start_snapcast(rig, options).server
    assert snapserver
    pipe = Pipe(rig, noise_secs)
    wait_for(lambda: "live" in rig.cluster.command("status"), "the live sound has not started", poll_secs=0.5)
    time.sleep(options.settle_secs)
    written_us = pipe.phase_us()
    from_ns = time.monotonic_ns()
    relaying, sending, snapcast = cpu_percent([node, pipe.sender, snapserver], options.secs)
    to_ns = time.monotonic_ns()
    states = [listener["state"] for listener in rig.cluster.command("status")["listeners"]]
    if states != ["playing"] * options.listeners:
        raise SystemExit(f"not all listeners play: {states}")
    rig.close()

    heard = {name: rig.phases(name) for name in ("jam0", "jam1", "snap0", "snap1")}
    return {
        "between two players, p99, µs": [
            p99_us(heard[f"{side}0"], heard[f"{side}1"], from_ns, to_ns) for side in ("jam", "snap")
        ],
        "behind the pipe, s": [delay_secs(written_us, heard["jam0"])],
        f"server's CPU with {options.listeners} listeners, % of a core": [relaying, snapcast],
        "the same while the room is silent": [silent],
        "sender's CPU, % of a core": [sending],
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--card", required=True, help="the card's library")
    parser.add_argument("--bin", required=True)
    for name, default in ("secs", 30), ("settle-secs", 15), ("listeners", 10), ("runs", 1):
        parser.add_argument(f"--{name}", type=int, default=default, help=f"default: {default}")
    options = parser.parse_args()
    if options.listeners < len(PPM):
        parser.error(f"--listeners must be {len(PPM)} or more")
    noise_secs = options.settle_secs + options.secs + 30
    runs = []
    for _ in range(options.runs):
        # The cards write in the players' audio threads, so they write to memory.
        with (
            tempfile.TemporaryDirectory(dir="/dev/shm") as folder,
            Rig(options.bin, options.card, folder, noise_secs, nodes=1) as rig,
        ):
            runs.append(measure(rig, options, noise_secs))
    print(f"| median of {len(runs)} × {options.secs} s | Jam | Snapcast |\n| --- | --- | --- |")
    for row in runs[0]:
        cells = [f"{statistics.median(side):.2f}" for side in zip(*(run[row] for run in runs), strict=True)]
        print(f"| {row} | {' | '.join([*cells, '—'][:2])} |")


if __name__ == "__main__":
    main()
