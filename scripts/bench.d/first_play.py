"""From the command to the recorded sound of a song that was never played and is not in the file cache, beside mpd."""

import argparse
import json
import os
import signal
import statistics
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Collection
from dataclasses import asdict, dataclass, field
from functools import partial
from pathlib import Path

import limits
from generated import backdate, words
from jukeboxes import JamJukebox, Jukebox, MpdJukebox, Site
from library import scratch
from library_servers import Jam
from tones import CD_FLAC, MP3, STUDIO_FLAC, Format, Onset, Song, onsets

SLOW_CORES = 0.25
SLOW_DISK_BYTES_PER_SEC = 30_000_000
LINK_MBIT_PER_SEC = 20
# How long somebody listens before the next skip.
LISTEN_NS = 250_000_000
SHUFFLED_ALBUM = "Shuffled"
ALL_SKIPS = "all skips together"
SLOWEST_SKIP = "the slowest skip"


@dataclass(frozen=True)
class Kind:
    label: str
    format: Format
    secs: int


KINDS = {
    "ordinary": Kind("an ordinary song", MP3, 4 * 60),
    "flac": Kind("a FLAC at 96 kHz", STUDIO_FLAC, 4 * 60),
    "movement": Kind("a 20-minute movement", CD_FLAC, 20 * 60),
    "mix": Kind("a three-hour mix", MP3, 3 * 3600),
}


class Library:
    def __init__(self, music: Path, options: argparse.Namespace) -> None:
        self.music = music
        self.secs_max: int = options.secs_max
        self.songs: list[Song] = []
        # It plays whenever a timed song is chosen.
        self.interlude = self.add(KINDS["ordinary"])
        self.timed = {KINDS[name].label: self.add(KINDS[name]) for name in options.songs}
        self.shuffled = [self.add(KINDS["ordinary"], SHUFFLED_ALBUM) for _ in range(2 * options.skips)]
        backdate(music)
        os.sync()

    def add(self, kind: Kind, album: str = "") -> Song:
        """A timed song has an album to itself, so that no other song leads a player to prepare it."""
        number = len(self.songs)
        secs = min(kind.secs, self.secs_max)
        song = Song(words("song", number), album or words("album", number), kind.format, secs, tone=number)
        song.write(self.music)
        self.songs.append(song)
        return song

    def drop_from_cache(self, songs: list[Song]) -> None:
        limits.drop_from_cache([self.music / song.path for song in songs])


def slow_machine(site: Site) -> list[str]:
    return limits.slow_machine(site.stack, site.folder, SLOW_CORES, SLOW_DISK_BYTES_PER_SEC)


def one_node(site: Site) -> Jukebox:
    return JamJukebox(site, [Jam(site.stack, site.folder / "node")])


def slow_node(site: Site) -> Jukebox:
    node = Jam(site.stack, site.folder / "node")
    node.wrapper = slow_machine(site)
    return JamJukebox(site, [node])


def three_nodes(site: Site) -> Jukebox:
    network = limits.Network(site.stack)
    nodes = [Jam(site.stack, site.folder / f"node{number}") for number in (1, 2, 3)]
    for node in nodes:
        machine = network.add_machine(LINK_MBIT_PER_SEC)
        node.wrapper = machine.wrapper
        node.address = f"{machine.address}:{node.port}"
    return JamJukebox(site, nodes, network)


@dataclass(frozen=True)
class Row:
    label: str
    systems: dict[str, Callable[[Site], Jukebox]]


ROWS = {
    "one": Row("one node", {"Jam": one_node, "mpd": lambda site: MpdJukebox(site, [])}),
    "slow": Row("¼ core, 30 MB/s", {"Jam": slow_node, "mpd": lambda site: MpdJukebox(site, slow_machine(site))}),
    "three": Row("three nodes, 20 Mbit/s", {"Jam": three_nodes}),
}
COLUMNS = ["Jam, first play", "Jam, second play", "mpd, first play", "mpd, second play"]


@dataclass
class Figures:
    """Of one row."""

    # The seconds of each run, by what was timed and by column.
    secs: dict[str, dict[str, list[float]]] = field(default_factory=dict)
    # Why the row can't be measured on this machine.
    obstacle: str = ""

    def add(self, timed: str, column: str, secs: float) -> None:
        self.secs.setdefault(timed, {}).setdefault(column, []).append(secs)
        print(f"first-play: {timed}, {column}: {secs:.3f} s", file=sys.stderr)


@dataclass(frozen=True)
class Start:
    song: Song
    wait_secs: float


def time_start(jukebox: Jukebox, command: Callable[[], None], expected: Collection[Song]) -> Start:
    """Gives a command, and returns when one of these songs has been listened to."""
    songs = {song.tone: song for song in expected}
    began_ns = time.monotonic_ns()
    command()

    def find_onset() -> Onset | None:
        return next((onset for onset in onsets(jukebox.recording, began_ns) if onset.tone in songs), None)

    def has_been_heard() -> bool:
        onset = find_onset()
        return onset is not None and time.monotonic_ns() >= onset.at_ns + LISTEN_NS

    jukebox.wait("sound", has_been_heard)
    onset = find_onset()
    assert onset
    return Start(songs[onset.tone], (onset.at_ns - began_ns) / 1e9)


def time_plays(jukebox: Jukebox, system: str, library: Library, figures: Figures) -> None:
    def play_interlude() -> None:
        time_start(jukebox, partial(jukebox.play, library.interlude), [library.interlude])
        jukebox.settle()

    for label, song in library.timed.items():
        play = partial(jukebox.play, song)
        play_interlude()
        library.drop_from_cache([song])
        figures.add(label, f"{system}, first play", time_start(jukebox, play, [song]).wait_secs)
        # What follows the start belongs to the first play, and another song could cancel it.
        jukebox.settle()

        play_interlude()
        figures.add(label, f"{system}, second play", time_start(jukebox, play, [song]).wait_secs)


def time_skips(jukebox: Jukebox, library: Library, skips: int) -> list[float]:
    jukebox.settle()
    library.drop_from_cache(library.shuffled)
    unheard = set(library.shuffled)
    unheard.remove(time_start(jukebox, partial(jukebox.shuffle, SHUFFLED_ALBUM), unheard).song)

    waits_secs = []
    for _ in range(skips):
        start = time_start(jukebox, jukebox.skip, unheard)
        unheard.remove(start.song)
        waits_secs.append(start.wait_secs)
    return waits_secs


def measure(row: Row, library: Library, options: argparse.Namespace, figures: Figures) -> None:
    """One run. Each system starts without data, so it has never played a song."""
    for system, start in row.systems.items():
        with scratch(options.dir) as (stack, folder):
            jukebox = start(Site(stack, folder, options.bin.resolve(), options.card.resolve(), library.music))
            time_plays(jukebox, system, library, figures)
            waits_secs = time_skips(jukebox, library, options.skips)
        figures.add(ALL_SKIPS, f"{system}, first play", sum(waits_secs))
        figures.add(SLOWEST_SKIP, f"{system}, first play", max(waits_secs))


def describe(secs: list[float]) -> str:
    if not secs:
        return ""
    spread = f" [{min(secs):.2f}–{max(secs):.2f}]" if len(secs) > 1 else ""
    return f"{statistics.median(secs):.2f}{spread}"


def print_table(results: dict[str, Figures], options: argparse.Namespace) -> None:
    def print_line(*cells: str) -> None:
        print(f"| {' | '.join(cells)} |")

    print_line(f"seconds to sound, median of {options.runs}", "", *COLUMNS)
    print_line(*["---"] * (2 + len(COLUMNS)))
    for name, figures in results.items():
        if figures.obstacle:
            print_line(ROWS[name].label, f"not measured: {figures.obstacle}", *[""] * len(COLUMNS))
            continue
        for timed, columns in figures.secs.items():
            print_line(ROWS[name].label, timed, *(describe(columns.get(column, [])) for column in COLUMNS))

    print(f"\nEach shuffle had {options.skips} skips.")
    if any(KINDS[name].secs > options.secs_max for name in options.songs):
        print(f"The songs were cut to {options.secs_max} s.")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, required=True)
    parser.add_argument("--card", type=Path, required=True, help="the card's library")
    parser.add_argument("--dir", type=Path, required=True, help="for the songs, their copies and first-play.json")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--rows", nargs="+", choices=ROWS, default=list(ROWS))
    parser.add_argument("--songs", nargs="+", choices=KINDS, default=list(KINDS))
    parser.add_argument("--skips", type=int, choices=range(1, 21), default=10, metavar="1..20")
    parser.add_argument("--secs-max", type=int, default=KINDS["mix"].secs, help="cut longer songs to this length")
    return parser.parse_args()


def main() -> None:
    options = parse_options()
    # The processes and the cgroups are removed on the way out.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    results: dict[str, Figures] = defaultdict(Figures)
    with scratch(options.dir) as (_, folder):
        library = Library(folder / "music", options)
        for name in options.rows * options.runs:
            print(f"first-play: {ROWS[name].label}", file=sys.stderr)
            try:
                measure(ROWS[name], library, options, results[name])
            except limits.Unavailable as obstacle:
                results[name].obstacle = str(obstacle)

    raw = {name: asdict(figures) for name, figures in results.items()}
    (options.dir / "first-play.json").write_text(json.dumps(raw) + "\n")
    print_table(results, options)


if __name__ == "__main__":
    main()
