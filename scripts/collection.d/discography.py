"""The invented albums and songs of the test collection. No two have the same title."""

import itertools
import random
import re
from collections.abc import Iterator
from dataclasses import dataclass, field

FIRST_WORDS = """Quiet Golden Hollow Midnight Salt Neon Distant Wild Glass Copper Slow Winter Violet Open Broken Silver
    Crooked Early Faded Gentle Hidden Idle Jade Kindred Lunar Marble Narrow Patient Restless Scarlet Tangled Upper
    Wooden Young Borrowed Drifting"""
SECOND_WORDS = """Lanterns Satellites Orchard Mirrors Tides Avenue Letters Horizon Engines Islands Summer Echoes Bridges
    Candles Daylight Fields Glaciers Highway Journeys Kitchens Ladders Meadow Needles Oceans Pilots Quarry Rooftops
    Stations Thunder Umbrellas Valleys Windows Compass Foxes Café Parade"""
GENRE_OF_ARTIST = {
    "Mara Okonde": "Soul",
    "Juniper Static": "Electronic",
    "Ilse Dvořák": "Classical",
    "Low Meridian": "Ambient",
    "Tomo & the Kites": "Jazz",
    "Sable Coast": "Folk",
    "Nuria Vale": "Funk",
    "Fern Arcade": "Indie",
    "Odd Almanac": "Folk",
    "Kasimir Blue": "Jazz",
    "Pale Cartographers": "Ambient",
    "Yuna Marlowe": "Soul",
    "青い灯台守": "Electronic",
}
VARIOUS = "Various Artists"


@dataclass
class Song:
    """A tag that the file lacks is empty or 0. The title of an untagged song is the name of its file."""

    path: str
    title: str
    secs: int
    artist: str = ""
    album: str = ""
    album_artist: str = ""
    disc: int = 0
    number: int = 0
    genre: str = ""
    year: int = 0
    compilation: bool = False
    cover: bool = False
    # Pairs of a start in milliseconds and a line.
    lyrics: list[tuple[int, str]] = field(default_factory=list)


@dataclass
class Album:
    title: str
    artist: str
    genre: str
    year: int
    folder: str
    discs: int
    compilation: bool
    cover: bool
    # In playing order.
    titles: list[str]


class Discography:
    def __init__(self) -> None:
        self.albums: list[Album] = []
        self.songs: list[Song] = []
        self.random = random.Random(1)
        pairs = itertools.product(re.findall(r"\w+", FIRST_WORDS), re.findall(r"\w+", SECOND_WORDS))
        self.names: Iterator[str] = iter(sorted(map(" ".join, pairs), key=lambda _: self.random.random()))

        # Tests name these. No generated title shares a word with them.
        short = ["Velvet Gardens", "Northern Signals", "Paper Rivers"]
        self.add_album("Amber Harbour", "The Night Ferries", "Indie", [short])
        self.add_album("Blue Hour", "Mara Okonde", "Soul", [["Electric Weather", *self.titles(13)]])
        self.add_album("Collected Nocturnes", "Ilse Dvořák", "Classical", [self.titles(12) for _ in range(3)])
        self.add_album("Dockside Sampler", VARIOUS, "Funk", [self.titles(18)])

        for at, artist in enumerate([*GENRE_OF_ARTIST] * 4 + ["Mara Okonde"] * 4):
            discs = [self.titles(13 + at % 3) for _ in range(2 if at % 20 == 1 else 1)]
            self.add_album(next(self.names), artist, GENRE_OF_ARTIST[artist], discs)
        for genre in ("Jazz", "Folk", "Electronic"):
            self.add_album(next(self.names), VARIOUS, genre, [self.titles(18)])
        for folder, count in (("Unsorted", 26), ("Tapes/Rehearsal 1998", 12), ("Tapes/Live at the Pier", 12)):
            for number, name in enumerate(self.titles(count), 1):
                stem = name if folder == "Unsorted" else f"{number:02} {name}"
                self.songs.append(Song(f"{folder}/{stem}.flac", name, self.secs()))

    def titles(self, count: int) -> list[str]:
        return [next(self.names) for _ in range(count)]

    def secs(self) -> int:
        return 180 + int(181 * self.random.random())

    def add_album(self, title: str, artist: str, genre: str, discs: list[list[str]]) -> None:
        at = len(self.albums)
        folder, year, cover, compilation = f"{artist}/{title}", 2024 - at * 7 % 55, at % 5 != 4, artist == VARIOUS
        titles = [name for disc in discs for name in disc]
        self.albums.append(Album(title, artist, genre, year, folder, len(discs), compilation, cover, titles))
        artists = itertools.cycle(list(GENRE_OF_ARTIST) if compilation else [artist])
        for disc, names in enumerate(discs, 1):
            disc_folder = f"{folder}/CD{disc}" if len(discs) > 1 else folder
            for number, name in enumerate(names, 1):
                path, secs = f"{disc_folder}/{number:02} {name}.flac", self.secs()
                song = Song(
                    path, name, secs, next(artists), title, artist, disc, number, genre, year, compilation, cover
                )
                if at % 10 == 1:
                    song.lyrics = [(10_000 * line, f"{name}, line {line}") for line in range(1, secs // 10)]
                self.songs.append(song)
