"""A generated collection with the shape of a real one. Every run gets the same.

Names are made up, but have the lengths and the repetition of real ones. The files are valid FLAC of two to six minutes.
They hold a constant level, so each takes about 4 KB.
"""

import itertools
import random
import struct
import unicodedata
import uuid
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path

COVER = Path(__file__).parents[2] / "client/web/icon-192.png"
WORDS, GENRES = 60_000, 200
SONGS_PER_ARTIST = 20
COMPILATION_SHARE, TWO_DISCS_SHARE, MUSICBRAINZ_SHARE, GUEST_SHARE = 0.08, 0.05, 0.6, 0.07
ONSETS = [*"bcdfghjklmnprstvw", "ch", "sh", "st", "th", "tr", ""]
VOWELS = [*"aeiou" * 8, "ai", "ea", "oo", "ou", "y", "é", "ö"]
CODAS = [*"dlmnrst", "ng", "", "", "", ""]
VERSIONS = [" (Live)", " (Remastered)", " (Radio Edit)", *[""] * 27]

RATE_HZ = 44_100
BLOCK_FRAMES = 65_535
LEVEL = 1000

Tags = dict[str, str]


@dataclass
class Album:
    folder: Path
    songs: list[Tags]


class Collection:
    """Draws albums. Words, artists and genres are drawn by their rank, so a few are common and most are rare."""

    def __init__(self, songs: int) -> None:
        self.random = random.Random(1)
        self.words = [self.word() for _ in range(WORDS)]
        self.word_weights = zipf_weights(WORDS, 1)
        self.genres = [self.name(2) for _ in range(GENRES)]
        self.genre_weights = zipf_weights(GENRES, 1)
        self.artists = [self.name(3) for _ in range(songs // SONGS_PER_ARTIST + 1)]
        self.artist_weights = zipf_weights(len(self.artists), 0.5)

    def word(self) -> str:
        choose = self.random.choice
        syllables = self.random.randint(1, 3)
        return "".join(choose(ONSETS) + choose(VOWELS) + choose(CODAS) for _ in range(syllables)).capitalize()

    def name(self, words_max: int) -> str:
        count = self.random.randint(1, words_max)
        return " ".join(self.random.choices(self.words, cum_weights=self.word_weights, k=count))

    def artist(self) -> str:
        return self.random.choices(self.artists, cum_weights=self.artist_weights)[0]

    def mbid(self) -> str:
        return str(uuid.UUID(int=self.random.getrandbits(128), version=4))

    def album(self, size: int) -> Album:
        is_compilation = self.random.random() < COMPILATION_SHARE
        has_mbids = self.random.random() < MUSICBRAINZ_SHARE
        discs = 2 if self.random.random() < TWO_DISCS_SHARE else 1
        artist = "Various Artists" if is_compilation else self.artist()
        shared = {
            "ALBUM": self.name(4),
            "ALBUMARTIST": artist,
            "DATE": str(self.random.randint(1955, 2025)),
            "GENRE": self.random.choices(self.genres, cum_weights=self.genre_weights)[0],
            "REPLAYGAIN_ALBUM_GAIN": f"{self.random.uniform(-12, 0):.2f} dB",
        }
        if is_compilation:
            shared["COMPILATION"] = "1"
        if has_mbids:
            shared["MUSICBRAINZ_ALBUMID"] = self.mbid()

        songs = []
        for index in range(size):
            disc, number = divmod(index, -(-size // discs))
            song = self.song(self.artist() if is_compilation else artist, has_mbids)
            songs.append(shared | song | {"DISCNUMBER": str(disc + 1), "TRACKNUMBER": str(number + 1)})
        return Album(Path(artist, f"{shared['DATE']} - {shared['ALBUM']}"), songs)

    def song(self, artist: str, has_mbids: bool) -> Tags:
        has_guest = self.random.random() < GUEST_SHARE
        tags = {
            "TITLE": self.name(5) + self.random.choice(VERSIONS),
            "ARTIST": f"{artist} feat. {self.artist()}" if has_guest else artist,
            "REPLAYGAIN_TRACK_GAIN": f"{self.random.uniform(-12, 0):.2f} dB",
        }
        if has_mbids:
            tags["MUSICBRAINZ_TRACKID"] = self.mbid()
            tags["MUSICBRAINZ_RELEASETRACKID"] = self.mbid()
        return tags

    def albums(self, songs: int) -> Iterator[Album]:
        """Albums of 8 to 16 songs, each with a folder of its own."""
        folders = set()
        while songs > 0:
            album = self.album(min(songs, self.random.randint(8, 16)))
            if album.folder not in folders:
                folders.add(album.folder)
                songs -= len(album.songs)
                yield album

    def write(self, album: Album, music: Path) -> None:
        folder = music / album.folder
        folder.mkdir(parents=True)
        (folder / "cover.png").write_bytes(cover())
        for tags in album.songs:
            name = f"{tags['DISCNUMBER']}-{tags['TRACKNUMBER']:0>2} {tags['TITLE']}.flac"
            blocks = self.random.randint(120, 360) * RATE_HZ // BLOCK_FRAMES
            (folder / name).write_bytes(flac(tags, blocks, self.random.randbytes(4)))


def zipf_weights(count: int, exponent: float) -> list[float]:
    """Cumulative weights by rank."""
    return list(itertools.accumulate(rank**-exponent for rank in range(1, count + 1)))


def query(song: Tags) -> str:
    """What somebody types to find this song."""
    words = unicodedata.normalize("NFKD", f"{song['ARTIST']} {song['TITLE']}")
    return words.encode("ascii", "ignore").decode().lower()


@cache
def cover() -> bytes:
    return COVER.read_bytes()


def flac(tags: Tags, blocks: int, first_levels: bytes) -> bytes:
    """A file of 16-bit stereo (RFC 9639). The levels of its first block give it a fingerprint of its own."""
    layout = RATE_HZ << 44 | 1 << 41 | 15 << 36 | blocks * BLOCK_FRAMES
    stream_info = struct.pack(">HH6xQ16x", BLOCK_FRAMES, BLOCK_FRAMES, layout)

    fields = [f"{name}={value}".encode() for name, value in tags.items()]
    comments = struct.pack("<II", 0, len(fields)) + b"".join(struct.pack("<I", len(it)) + it for it in fields)

    metadata = b"\x00" + len(stream_info).to_bytes(3) + stream_info + b"\x84" + len(comments).to_bytes(3) + comments
    return b"fLaC" + metadata + constant_frame(0, first_levels) + later_frames(blocks)


@cache
def later_frames(blocks: int) -> bytes:
    return b"".join(constant_frame(number, struct.pack(">hh", LEVEL, LEVEL)) for number in range(1, blocks))


def constant_frame(number: int, levels: bytes) -> bytes:
    header = b"\xff\xf8\x79\x18" + chr(number).encode() + struct.pack(">H", BLOCK_FRAMES - 1)
    frame = header + crc(header, 8, 0x07) + b"\0" + levels[:2] + b"\0" + levels[2:]
    return frame + crc(frame, 16, 0x8005)


def crc(data: bytes, bits: int, polynomial: int) -> bytes:
    table, value = crc_table(bits, polynomial), 0
    for byte in data:
        value = (value << 8) % (1 << bits) ^ table[value >> (bits - 8) ^ byte]
    return value.to_bytes(bits // 8)


@cache
def crc_table(bits: int, polynomial: int) -> list[int]:
    table = []
    for byte in range(256):
        value = byte << (bits - 8)
        for _ in range(8):
            value = (value << 1) % (1 << bits) ^ (polynomial if value >> (bits - 1) else 0)
        table.append(value)
    return table
