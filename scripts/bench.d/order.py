"""What the controls of a room cost while it plays the whole library as its list.

Prints a Markdown table. It measures one node through the JSON API, in a paused room.
"""

import argparse
import collections
import json
import random
import statistics
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from generated import write_songs
from library_servers import Jam

PAGE = 50


def measure(jam: Jam, songs: int, runs: int) -> dict[str, list[float]]:
    """Milliseconds for each control. The node copies the next songs meanwhile, as it would for a listener."""
    room = jam.run("--user=bench", "create", "bench")["room"]
    took: dict[str, list[float]] = collections.defaultdict(list)

    def call(name: str, method: str, **fields: object) -> bytes:
        start = time.perf_counter()
        answer = jam.call(f"/web/api/{method}", {"room": room, "user": "bench", **fields})
        took[name].append((time.perf_counter() - start) * 1000)
        return answer

    call("start the list", "Library/Queue", id="library")
    draws = random.Random(1)
    for _ in range(runs):
        for mode in ("on", "off"):
            call(f"shuffle {mode}", "Order/Edit", action=f"shuffle_{mode}")
            offset = draws.randrange(songs - PAGE)
            page = json.loads(call(f"page of {PAGE}, shuffle {mode}", "Order/Show", offset=offset, limit=PAGE))
            if (page["from_list"], len(page["rows"]), page["list"]["shuffle"]) != (songs - 1, PAGE, mode == "on"):
                raise SystemExit(f"order: the list has {page['from_list']} of {songs} songs: {page['list']}")
    return took


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, required=True, help="the folder with jam and jamd")
    parser.add_argument("--dir", help="for the songs (4 KB each) and the node")
    parser.add_argument("--runs", type=int, default=30)
    parser.add_argument("--sizes", type=int, nargs="+", default=[1_000, 100_000], help="numbers of songs")
    options = parser.parse_args()
    if min(options.sizes) <= PAGE:
        parser.error(f"--sizes must be more than {PAGE}")
    print(f"| songs | control | median, ms | slowest, ms |\n{'| --- ' * 4}|")
    for songs in options.sizes:
        with tempfile.TemporaryDirectory(dir=options.dir) as name, ExitStack() as stack:
            folder = Path(name).resolve()
            write_songs(folder / "music", songs)
            jam = Jam(stack, folder / "jam")
            jam.start(options.bin.resolve(), [jam], folder / "music", "--renditions=none")
            jam.wait(jam.scanned)
            for control, times in measure(jam, songs, options.runs).items():
                print(f"| {songs:,} | {control} | {statistics.median(times):.1f} | {max(times):.1f} |")


if __name__ == "__main__":
    main()
