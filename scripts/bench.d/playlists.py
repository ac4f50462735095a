"""What an edit and a page of 50 cost in a long playlist, compared with one of 100 entries.

Prints a Markdown table of medians. It measures one node through the JSON API, so replication hides no difference.
"""

import argparse
import collections
import http.client
import json
import pathlib
import random
import socket
import statistics
import subprocess
import tempfile
import time
import uuid
from typing import Any

SIZES = (100, 10_000, 99_000)
BATCH = 100
TUNES = pathlib.Path(__file__).resolve().parents[2] / "docs" / "tunes"


class Client:
    """One connection to the Playlists service."""

    def __init__(self, address: str) -> None:
        self.connection = http.client.HTTPConnection(address, timeout=60)
        self.headers = {"Content-Type": "application/json", "Origin": f"http://{address}"}
        self.took_ms = 0.0

    def call(self, method: str, **fields: object) -> dict[str, Any]:
        body = json.dumps({"user": "bench", "request": uuid.uuid4().hex, **fields}).encode()
        start = time.perf_counter()
        self.connection.request("POST", f"/web/api/Playlists/{method}", body, self.headers)
        response = self.connection.getresponse()
        text = response.read().decode()
        self.took_ms = (time.perf_counter() - start) * 1000
        if response.status != http.HTTPStatus.OK:
            raise SystemExit(f"playlists: {method} failed: {text}")
        return dict(json.loads(text))

    def create(self, ids: list[str]) -> str:
        return str(self.call("Create", name="bench", ids=ids)["playlist"]["row"]["id"])


def upload_tunes(jam: list[str]) -> list[str]:
    """Waits for the node, and returns the ids of some songs."""
    deadline = time.monotonic() + 60
    while (made := subprocess.run([*jam, "create", "bench"], capture_output=True, check=False)).returncode:
        if time.monotonic() > deadline:
            raise SystemExit(f"playlists: the node did not get ready: {made.stdout.decode()}")
        time.sleep(0.1)
    added = subprocess.check_output([*jam, "add", "bench", *map(str, TUNES.glob("*.mp3"))])
    return [f"track-{json.loads(line)['track']}" for line in added.splitlines()]


def measure(client: Client, songs: list[str], sizes: list[int], runs: int) -> dict[str, dict[int, list[float]]]:
    """The sizes take turns, so that a busy moment affects them alike."""
    draws = random.Random(1)
    batch = client.create(draws.choices(songs, k=BATCH))
    playlists = {size: client.create([]) for size in sizes}
    for size, playlist in playlists.items():
        for filled in range(0, size, 10_000):
            client.call("Add", playlist=playlist, ids=[batch] * (min(10_000, size - filled) // BATCH))
    took: dict[str, dict[int, list[float]]] = collections.defaultdict(lambda: collections.defaultdict(list))
    for _ in range(runs):
        for size, playlist in draws.sample(list(playlists.items()), len(playlists)):
            entry = client.call("Add", playlist=playlist, ids=songs[:1], before=draws.randint(1, size))["first_entry"]
            took["add"][size].append(client.took_ms)
            client.call("Move", playlist=playlist, entries=[entry], before=draws.randint(1, size))
            took["move"][size].append(client.took_ms)
            client.call("Remove", playlist=playlist, entries=[entry])
            took["remove"][size].append(client.took_ms)
            client.call("Show", playlist=playlist, offset=draws.randint(0, size - 50), limit=50)
            took["page of 50"][size].append(client.took_ms)
    return took


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True, help="the folder with jam and jamd")
    parser.add_argument("--dir", help="where the node's folder is made")
    parser.add_argument("--runs", type=int, default=200, help="more than 200 can reach the node's rate limit")
    parser.add_argument("--sizes", type=int, nargs="+", default=SIZES, help="numbers of entries")
    options = parser.parse_args()
    if any(size < BATCH or size % BATCH for size in options.sizes):
        parser.error(f"--sizes takes multiples of {BATCH}")
    with socket.create_server(("127.0.0.1", 0)) as probe:
        address = f"127.0.0.1:{probe.getsockname()[1]}"
    with tempfile.TemporaryDirectory(dir=options.dir) as folder:
        flags = ["--id=1", f"--data={folder}/node", f"--listen={address}", f"--peers=1={address}", "--renditions=none"]
        jam = [f"{options.bin}/jam", f"--servers={address}", f"--state-dir={folder}/state", "--user=bench", "--json"]
        with subprocess.Popen(
            [f"{options.bin}/jamd", *flags], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
        ) as node:
            try:
                took = measure(Client(address), upload_tunes([*jam, "--deadline=60"]), options.sizes, options.runs)
            finally:
                node.kill()
    print("| | " + " | ".join(f"{size:,} entries" for size in options.sizes) + " |")
    print("| --- " * (len(options.sizes) + 1) + "|")
    for name, by_size in took.items():
        medians = [statistics.median(by_size[size]) for size in options.sizes]
        print(f"| {name} | " + " | ".join(f"{ms:.2f} ms ({ms / medians[0]:.2f}x)" for ms in medians) + " |")


if __name__ == "__main__":
    main()
