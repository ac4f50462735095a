"""Snapclients behind `jam bridge` and behind snapserver at the same time, with FLAC, on loopback.

Three clients of each play on cards at +80, -60 and 0 ppm. Then others join, which discard their sound, and each
server's CPU time is read. The bridge also fetches, decodes and resamples the song, while snapserver reads a pipe.
"""
# mypy: allow-untyped-calls

import argparse
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

from bridged import Process, Rig, p99_us
from players import TICKS_PER_SEC, Snapcast, stop, wait_for

PPM = (80, -60, 0)
# Each row has the figure of the bridge and, if there is one, that of snapserver.
Rows = dict[str, list[float]]


def cpu_percent(servers: list[Process], secs: int) -> list[float]:
    def ticks(server: Process) -> int:
        return sum(map(int, Path(f"/proc/{server.pid}/stat").read_text().rsplit(")", 1)[1].split()[11:13]))

    before = [ticks(server) for server in servers]
    time.sleep(secs)
    return [100 * (ticks(server) - old) / TICKS_PER_SEC / secs for server, old in zip(servers, before, strict=True)]


def measure(rig: Rig, options: argparse.Namespace) -> Rows:
    rig.open_room(rig.cluster.song)
    snapcast = Snapcast(options, rig.folder, rig.raw)
    snapcast.codec = "flac"
    rig.callback(snapcast.close)
    snapcast.serve("")
    assert snapcast.server
    if rig.urgent:
        subprocess.run(["chrt", "--all-tasks", "--pid", *rig.urgent[1:], str(snapcast.server.pid)], check=True)
    servers, ports = (
        [rig.bridge("--bridge-address=127.0.0.1"), snapcast.server],
        {"jam": rig.port, "snap": snapcast.port},
    )
    players = [rig.snapclient(f"{side}{k}", port, ppm) for side, port in ports.items() for k, ppm in enumerate(PPM)]
    players.append(rig.join())
    rig.wait_for_devices(len(PPM))
    rig.cluster.command("play")
    time.sleep(options.settle_secs)
    from_ns, few, to_ns = time.monotonic_ns(), cpu_percent(servers, options.secs), time.monotonic_ns()
    for player in players:
        stop(player)

    names = {f"{side}-crowd{k}": port for side, port in ports.items() for k in range(options.clients)}
    for name, port in names.items():
        rig.snapclient(name, port, player="file:filename=/dev/null")
    logs = [Path(f"{rig.folder}/{name}.log") for name in names]
    wait_for(lambda: all("Codec: flac" in log.read_text() for log in logs), "not all clients receive sound")
    rig.wait_for_devices(options.clients)
    many = cpu_percent(servers, options.secs)
    rig.close()

    heard = {name: rig.phases(name) for name in ("join", "jam0", "jam1", "jam2", "snap0", "snap1")}
    return {
        "snapclient at 0 ppm to `jam join`, p99, µs": [p99_us(heard["join"], heard["jam2"], from_ns, to_ns)],
        "the worse drifting one to `jam join`, p99, µs": [
            max(p99_us(heard["join"], heard[f"jam{k}"], from_ns, to_ns) for k in (0, 1))
        ],
        "between the drifting ones, p99, µs": [
            p99_us(heard[f"{side}0"], heard[f"{side}1"], from_ns, to_ns) for side in ports
        ],
        "CPU with those three, % of a core": few,
        f"CPU with {options.clients} clients, % of a core": many,
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--card", required=True, help="the card's library")
    parser.add_argument("--bin", required=True)
    for name, default in ("secs", 30), ("settle-secs", 20), ("clients", 20), ("runs", 1):
        parser.add_argument(f"--{name}", type=int, default=default, help=f"default: {default}")
    options, runs = parser.parse_args(), []
    song_secs = options.settle_secs + 2 * options.secs + 30
    for _ in range(options.runs):
        # The cards write in the players' audio threads, so they write to memory.
        with (
            tempfile.TemporaryDirectory(dir="/dev/shm") as folder,
            Rig(options.bin, options.card, folder, song_secs) as rig,
        ):
            runs.append(measure(rig, options))
    print(f"| median of {len(runs)} × {options.secs} s | jam bridge | snapserver |\n| --- | --- | --- |")
    for row in runs[0]:
        cells = [f"{statistics.median(side):.1f}" for side in zip(*(run[row] for run in runs), strict=True)]
        print(f"| {row} | {' | '.join([*cells, '—'][:2])} |")


if __name__ == "__main__":
    main()
