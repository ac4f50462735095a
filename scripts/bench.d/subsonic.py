"""A sync of all songs, browsing and search through /rest, beside Supysonic. Prints a Markdown table.

Both servers index the same generated folder, and get the same requests in turns, one at a time, on kept connections.
A time covers the request and the whole body; a sync also covers parsing. Supysonic runs on waitress and SQLite.
"""

import argparse
import json
import statistics
import subprocess
import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from generated import write_songs
from library import scratch
from library_servers import Jam, Server

USER, PASSWORD = "bench", "a password for the benchmark"
PAGE = 500
REQUESTS = 20
Request = tuple[str, dict[str, object]]
# By row and system, in milliseconds.
Figures = dict[str, dict[str, list[float]]]


@dataclass
class App:
    system: str
    server: Server
    password: str

    def ask(self, method: str, parameters: dict[str, object]) -> tuple[Any, float]:
        """The answer, and the milliseconds that it took."""
        query = urlencode({"u": USER, "p": self.password, "v": "1.12.0", "c": "bench", "f": "json", **parameters})
        began = time.monotonic()
        body = self.server.call(f"/rest/{method}.view?{query}")
        took_ms = (time.monotonic() - began) * 1000
        answer = json.loads(body)["subsonic-response"]
        if answer["status"] != "ok":
            raise SystemExit(f"subsonic: {self.system} refused {method}: {answer}")
        return answer, took_ms

    def sync(self, count: int) -> list[dict[str, str]]:
        songs = []
        self.server.http.close()
        for offset in range(0, count, PAGE):
            songs += self.ask(*page(offset))[0]["searchResult3"]["song"]
        if len({song["id"] for song in songs}) != count:
            raise SystemExit(f"subsonic: {self.system} did not list each of the {count} songs once")
        return sorted(songs, key=lambda song: song["title"])


def page(offset: int) -> Request:
    return "search3", {"query": "", "artistCount": 0, "albumCount": 0, "songCount": PAGE, "songOffset": offset}


def start_jam(stack: ExitStack, programs: Path, music: Path) -> App:
    node = Jam(stack, music.with_name("jam"))
    node.start(programs, [node], music, "--open-registration")
    node.wait(node.scanned)
    (node.folder / "password").write_text(PASSWORD)
    node.run("register", USER, f"--password-file={node.folder}/password")
    return App("Jam", node, node.run("app-password", "create", "bench")["password"])


def start_supysonic(stack: ExitStack, programs: Path, music: Path) -> App:
    server = Server(stack, music.with_name("supysonic"))
    (server.folder / "supysonic.conf").write_text(
        f"[base]\ndatabase_uri = sqlite:///{server.folder}/db\n"
        f"[webapp]\ncache_dir = {server.folder}/cache\n[daemon]\nsocket = daemon\n"
    )
    for command in (
        ["user", "add", USER, "--password", PASSWORD],
        ["folder", "add", "music", str(music)],
        ["folder", "scan", "--foreground"],
    ):
        subprocess.run([programs / "supysonic-cli", *command], cwd=server.folder, check=True, stdout=subprocess.DEVNULL)
    server.spawn(str(programs / "supysonic-server"), "--server=waitress", "--host=127.0.0.1", f"--port={server.port}")
    app = App("Supysonic", server, PASSWORD)
    server.wait(lambda: app.ask("ping", {}))
    return app


def measure(apps: list[App], count: int, figures: Figures) -> None:
    def add(what: str, app: App, took_ms: float) -> None:
        figures.setdefault(f"{count:,} | {what}", {}).setdefault(app.system, []).append(took_ms)

    songs = {}
    for app in apps:
        began = time.monotonic()
        songs[app.system] = app.sync(count)
        add("sync of all songs", app, (time.monotonic() - began) * 1000)
    requests: dict[str, Callable[[dict[str, str]], Request]] = {
        "first page of a sync": lambda _: page(0),
        "last page of a sync": lambda _: page(max(0, count - PAGE)),
        "all artists": lambda _: ("getArtists", {}),
        "an artist": lambda song: ("getArtist", {"id": song["artistId"]}),
        "an album": lambda song: ("getAlbum", {"id": song["albumId"]}),
        "50 albums by name": lambda _: ("getAlbumList2", {"type": "alphabeticalByName", "size": 50}),
        "all genres": lambda _: ("getGenres", {}),
        "the top folders": lambda _: ("getIndexes", {}),
        "a folder": lambda song: ("getMusicDirectory", {"id": song["parent"]}),
        "search for a title": lambda song: ("search3", {"query": song["title"]}),
        "search for three letters": lambda song: ("search3", {"query": song["title"][:3]}),
    }
    for what, request in requests.items():
        for app in apps:
            app.server.http.close()
            for number in range(REQUESTS):
                add(what, app, app.ask(*request(songs[app.system][number * count // REQUESTS]))[1])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", type=Path, required=True, help="the folder with jamd and jam")
    parser.add_argument("--supysonic", type=Path, required=True, help="the folder with Supysonic's programs")
    parser.add_argument("--dir", type=Path, required=True, help="for the songs (4 KB each) and subsonic.json")
    parser.add_argument("--runs", type=int, default=1)
    parser.add_argument("--sizes", type=int, nargs="+", default=[10_000, 100_000], help="numbers of songs")
    parser.add_argument("--compare-up-to", type=int, default=10_000, help="larger sizes run without Supysonic")
    options = parser.parse_args()
    if min(options.sizes) < 1:
        parser.error("--sizes must be 1 or more")
    figures: Figures = {}
    for count in options.sizes:
        with scratch(options.dir) as (stack, folder):
            write_songs(folder / "music", count)
            apps = [start_jam(stack, options.bin.resolve(), folder / "music")]
            if count <= options.compare_up_to:
                apps.append(start_supysonic(stack, options.supysonic.resolve(), folder / "music"))
            for _ in range(options.runs):
                measure(apps, count, figures)
    (options.dir / "subsonic.json").write_text(json.dumps(figures) + "\n")
    print(f"| songs | median, ms | Jam | Jam, slowest | Supysonic | times as fast |\n{'| --- ' * 6}|")
    for row, values in figures.items():
        jam, other = (statistics.median(values.get(system, [0])) for system in ("Jam", "Supysonic"))
        compared = f"{other:.1f} | {other / jam:.1f}" if other else " | "
        print(f"| {row} | {jam:.1f} | {max(values['Jam']):.1f} | {compared} |")


if __name__ == "__main__":
    main()
