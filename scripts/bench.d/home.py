"""A home server: one node with a large library under a memory limit. Prints the time, CPU and peak memory of each step.

The limit is a systemd scope. Without one, the peak is only observed, and the output says so.
"""

import argparse
import json
import os
import random
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from functools import partial
from pathlib import Path

from generated import backdate
from library import samples_of, scratch
from library_servers import Jam, running
from loads import cpu_secs, wait_idle
from realistic import Album, Collection, Tags, query

SEARCHES = 200
NEW_ALBUM_SONGS = 12
# Each poll is a search, which counts towards the node's CPU time.
POLL_SECS = 0.2
NEW_ALBUM_SECS_MAX = 300


@dataclass
class Step:
    name: str
    secs: float
    cpu_secs: float
    peak_mb: float


class HomeServer:
    def __init__(self, node: Jam, programs: Path, music: Path) -> None:
        self.node, self.programs, self.music = node, programs, music
        self.steps: list[Step] = []

    @contextmanager
    def step(self, name: str, starts_node: bool = False) -> Iterator[None]:
        """Times the block. CPU and memory also cover the background work that follows it."""
        cpu_before = 0.0
        if not starts_node:
            cpu_before = cpu_secs(self.node.process.pid)
            # This resets the process's peak memory.
            Path(f"/proc/{self.node.process.pid}/clear_refs").write_text("5")
        began = time.monotonic()
        if starts_node:
            self.node.start(self.programs, [self.node], self.music)
        yield
        secs = time.monotonic() - began

        pid = self.node.process.pid
        wait_idle(pid)
        self.steps.append(Step(name, secs, cpu_secs(pid) - cpu_before, self.node.memory_mb("VmHWM")))
        print(f"home: {self.steps[-1]}", file=sys.stderr)

    def finds(self, song: Tags) -> bool:
        rows = self.node.search(query(song))
        return any(row.get("title") == song["TITLE"] and row.get("album") == song["ALBUM"] for row in rows)

    def scan(self, songs: list[Tags]) -> None:
        with self.step("first scan, until search answers", starts_node=True):
            self.node.wait(self.node.scanned)
            self.node.wait(lambda: self.finds(songs[-1]))
        if self.node.scanned() != len(songs):
            raise SystemExit(f"home: the node indexed {self.node.scanned()} of {len(songs)} songs")

    def search(self, songs: list[Tags]) -> None:
        wanted = random.Random(1).choices(songs, k=SEARCHES)
        with self.step(f"{SEARCHES} searches for artist and title"):
            found = sum(map(self.finds, wanted))
        if found < SEARCHES * 0.9:
            raise SystemExit(f"home: only {found} of {SEARCHES} searches found their song")

    def add_album(self, name: str, album: Album, add: Callable[[], object]) -> None:
        missing = list(album.songs)
        deadline = time.monotonic() + NEW_ALBUM_SECS_MAX
        with self.step(name):
            add()
            while missing:
                if self.finds(missing[-1]):
                    missing.pop()
                elif time.monotonic() < deadline:
                    time.sleep(POLL_SECS)
                else:
                    raise SystemExit("home: the node did not notice a new album")

    def add_albums(self, collection: Collection) -> None:
        """The node waits until new files have stopped changing. Those that were written elsewhere already have."""
        copied = collection.album(NEW_ALBUM_SONGS)
        write = partial(collection.write, copied, self.music)
        self.add_album("a new album, written in place, until searchable", copied, write)

        moved = collection.album(NEW_ALBUM_SONGS)
        inbox = self.music.with_name("inbox")
        collection.write(moved, inbox)
        backdate(inbox)
        move = partial(os.renames, inbox / moved.folder, self.music / moved.folder)
        self.add_album("a new album, moved in, until searchable", moved, move)

    def play(self) -> None:
        node, heard = self.node, self.node.folder / "heard.wav"
        node.run("create", "Home")
        with running([*node.client, "join", "--headless", f"--output=wav:{heard}"], node.folder):
            node.wait(lambda: node.run("status")["listeners"])
            with self.step("a shuffle of all songs, until sound"):
                node.run("play", "--shuffle")
                node.wait(lambda: samples_of(heard).strip(b"\0"))
            with self.step("a snapshot while that plays"):
                node.run("cluster", "snapshot")
            node.run("pause")

    def restart(self, song: Tags) -> None:
        self.node.stop()
        with self.step("a restart, until search answers", starts_node=True):
            self.node.wait(lambda: self.finds(song))


def limiting_command(limit_mb: int) -> list[str]:
    """What runs a program in a cgroup with this limit and no swap. Empty if systemd cannot make one."""
    if not Path("/run/systemd/system").is_dir():
        return []
    manager = "--system" if os.geteuid() == 0 else "--user"
    limits = [f"--property=MemoryMax={limit_mb * 1_000_000}", "--property=MemorySwapMax=0"]
    command = ["systemd-run", manager, "--scope", "--quiet", "--collect", *limits]
    return command if subprocess.run([*command, "true"], capture_output=True).returncode == 0 else []


def is_limited(pid: int, limit_mb: int) -> bool:
    """systemd accepts a limit even where it has no memory controller, so this asks the kernel."""
    cgroup = Path(f"/proc/{pid}/cgroup").read_text().rpartition("0::")[2].strip()
    file = Path(f"/sys/fs/cgroup{cgroup}/memory.max")
    limit = file.read_text().strip() if file.exists() else "max"
    return limit != "max" and int(limit) <= limit_mb * 1_000_000


def write_collection(collection: Collection, music: Path, count: int) -> list[Tags]:
    songs = []
    for album in collection.albums(count):
        collection.write(album, music)
        songs += album.songs
    backdate(music)
    os.sync()
    return songs


def print_table(steps: list[Step], songs: int) -> None:
    print(f"| {songs:,} songs | time, s | the node's CPU, s | its peak memory, MB |\n{'| --- ' * 4}|")
    for step in steps:
        print(f"| {step.name} | {step.secs:.1f} | {step.cpu_secs:.1f} | {step.peak_mb:.0f} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, required=True)
    parser.add_argument("--dir", type=Path, required=True, help="for the songs (600 MB for 100,000) and home.json")
    parser.add_argument("--runs", type=int, choices=[1], default=1)
    parser.add_argument("--songs", type=int, default=100_000)
    parser.add_argument("--limit-mb", type=int, default=512)
    options = parser.parse_args()

    with scratch(options.dir) as (stack, folder):
        collection, music = Collection(options.songs), folder / "music"
        songs = write_collection(collection, music, options.songs)
        node = Jam(stack, folder / "jam")
        node.wrapper = limiting_command(options.limit_mb)
        server = HomeServer(node, options.bin.resolve(), music)

        server.scan(songs)
        server.search(songs)
        server.add_albums(collection)
        server.play()
        server.restart(songs[-1])
        has_limit = is_limited(node.process.pid, options.limit_mb)

    results = {"has_limit": has_limit, "steps": [asdict(step) for step in server.steps]}
    (options.dir / "home.json").write_text(json.dumps(results) + "\n")
    print_table(server.steps, options.songs)
    if has_limit:
        print(f"\nThe node ran under a limit of {options.limit_mb} MB, without swap.")
    else:
        print(f"\nNo limit of {options.limit_mb} MB was set, because that needs systemd. The peak was only observed.")


if __name__ == "__main__":
    main()
