"""What a guest of the web app costs a lone node, with TLS, a login, an address of its own, clock probes and audio."""

import argparse
import asyncio
import json
import ssl
import subprocess
import time
from dataclasses import asdict, dataclass
from pathlib import Path

from guest import KBPS, Guest, Party
from library import scratch
from library_servers import Jam
from loads import cpu_secs, wait_idle
from targets import free_ports
from writes import make_song

SONG_SECS = 30
# Guests arrive evenly over the length of a segment, which spreads their requests.
ARRIVAL_SECS = 5
SETTLE_SECS = 2
# The node's own use is measured for this share of the time.
BASELINE_SHARE = 0.25


@dataclass
class Rates:
    """Totals for each second, and the node's memory at the end."""

    node_cores: float
    generator_cores: float
    probes: float
    audio_bytes: float
    memory_mb: float


def start_node(node: Jam, programs: Path) -> Path:
    """Starts a node with TLS and logins, and returns the file of its CA."""
    certs = node.folder / "certs"
    make_certs = ["cluster", "certs", f"--out={certs}", "--nodes=1=127.0.0.1", "--cluster-name=bench"]
    subprocess.run([programs / "jam", *make_certs], capture_output=True, check=True)
    cert, key, ca = certs / "node-1.pem", certs / "node-1-key.pem", certs / "ca.pem"

    peer = f"127.0.0.1:{free_ports(1)[0]}"
    flags = ["--id=1", "--data=data", f"--listen={node.address}", f"--cert={cert}", f"--key={key}", "--require-login"]
    flags += [f"--peers=1={peer}", f"--peer-listen={peer}", "--cluster-name=bench"]
    flags += [f"--peer-cert={cert}", f"--peer-key={key}", f"--peer-ca={ca}"]
    node.spawn(str(programs / "jamd"), *flags, "--eager-renditions", f"--renditions={KBPS}")
    node.use_client(programs, f"--servers=https://{node.address}", f"--ca={ca}")
    return ca


def start_party(node: Jam, ca: Path, guests: int) -> Party:
    """Registers a host, whose room repeats one song."""
    claim = node.folder / "data/claim"
    password, song = node.folder / "password", node.folder / "song.mp3"
    password.write_text("only for this benchmark")
    make_song(song, 1, SONG_SECS)
    node.wait(claim.exists)
    node.run("register", "Host", f"--invite-file={claim}", f"--password-file={password}")
    room = node.run("create", "Party")["room"]
    node.run("add", str(song))
    node.wait(lambda: "transcoded a song" in (node.folder / "log").read_text())
    node.run("repeat", "one")
    node.run("play")

    return Party(
        port=node.port,
        tls=ssl.create_default_context(cafile=ca),
        room=room,
        invite=node.run("invite", f"--uses={guests}")["link"].partition("#")[2],
        track=node.run("queue")["track"],
    )


async def measure_rates(node: Jam, party: Party, secs: float) -> Rates:
    def totals() -> list[float]:
        return [cpu_secs(node.process.pid), time.process_time(), party.probes, party.audio_bytes]

    began, before = time.monotonic(), totals()
    await asyncio.sleep(secs)
    elapsed = time.monotonic() - began
    node_cores, generator_cores, probes, audio_bytes = (
        (end - start) / elapsed for start, end in zip(before, totals(), strict=True)
    )
    return Rates(node_cores, generator_cores, probes, audio_bytes, node.memory_mb())


async def measure_crowd(node: Jam, party: Party, count: int, secs: float) -> Rates:
    """Fails if any guest loses a connection, or the node does not count all of them."""
    guests = [Guest(party, number) for number in range(count)]
    async with asyncio.TaskGroup() as tasks:
        arrivals = []
        for guest in guests:
            arrivals.append(tasks.create_task(guest.join(tasks)))
            await asyncio.sleep(ARRIVAL_SECS / count)
        listening = [task for arrival in arrivals for task in await arrival]
        await asyncio.sleep(SETTLE_SECS)

        rates = await measure_rates(node, party, secs)
        status = await asyncio.to_thread(node.run, "status")
        for task in listening:
            task.cancel()
    for guest in guests:
        guest.leave()

    if len(status["listeners"]) != count or not status["playing"]:
        raise SystemExit(f"guests: the room is paused, or has {len(status['listeners'])} of {count} listeners")
    return rates


def print_table(count: int, empty: Rates, full: Rates) -> None:
    rows = {
        "the node's CPU, µs a second": 1e6 * (full.node_cores - empty.node_cores),
        "the node's memory, KB": 1000 * (full.memory_mb - empty.memory_mb),
        "clock probes a second": full.probes,
        "audio, kbit/s": full.audio_bytes / 125,
    }
    print(f"| {count} guests | each |\n| --- | --- |")
    for name, total in rows.items():
        print(f"| {name} | {total / count:.1f} |")
    print(f"\nThe node used {full.node_cores:.2f} cores, and the simulated guests {full.generator_cores:.2f}.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, required=True)
    parser.add_argument("--dir", type=Path, required=True)
    parser.add_argument("--runs", type=int, choices=[1], default=1)
    parser.add_argument("--guests", type=int, default=200, help="at most 1,000; they share one thread")
    parser.add_argument("--secs", type=float, default=15)
    options = parser.parse_args()

    with scratch(options.dir) as (stack, folder):
        node = Jam(stack, folder / "jam")
        ca = start_node(node, options.bin.resolve())
        party = start_party(node, ca, options.guests)
        wait_idle(node.process.pid)
        empty = asyncio.run(measure_rates(node, party, options.secs * BASELINE_SHARE))
        full = asyncio.run(measure_crowd(node, party, options.guests, options.secs))

    results = {"guests": options.guests, "empty": asdict(empty), "full": asdict(full)}
    (options.dir / "guests.json").write_text(json.dumps(results) + "\n")
    print_table(options.guests, empty, full)


if __name__ == "__main__":
    main()
