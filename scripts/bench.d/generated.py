"""A generated music collection with made-up names, and queries for it. Every run gets the same."""

import os
import random
import time
from pathlib import Path

ALBUM_SONGS, ARTIST_SONGS = 10, 50
AGE_SECS = 30 * 24 * 3600


def words(kind: str, number: int) -> str:
    draw = random.Random(f"{kind} {number}").choice
    return " ".join("".join(draw("bdfgklmnprstv") + draw("aeiou") for _ in range(3)) for _ in range(2)).title()


def write_songs(music: Path, count: int) -> None:
    """Each is a second of silent MP3 with bytes of its own."""

    def size(length: int) -> bytes:
        return bytes([0, 0, length >> 7, length & 127])

    for number in range(count):
        album, title = number // ALBUM_SONGS, words("song", number)
        tags = {"TIT2": title, "TPE1": words("artist", number // ARTIST_SONGS), "TALB": words("album", album)}
        tags |= {"TRCK": str(number % ALBUM_SONGS + 1), "TDRC": str(1960 + album % 60)}
        tags["TCON"] = words("genre", album % 20)
        tag = b"".join(key.encode() + size(len(text) + 1) + b"\0\0\3" + text.encode() for key, text in tags.items())
        frame = b"\xff\xfb\x18\xc0" + str(number).encode().rjust(140, b"\0")
        folder = music / tags["TPE1"] / tags["TALB"]
        folder.mkdir(parents=True, exist_ok=True)
        (folder / f"{title}.mp3").write_bytes(b"ID3\4\0\0" + size(len(tag)) + tag + frame * 27)


def backdate(folder: Path) -> None:
    """Makes everything in a folder old, as in a real collection. A scan checks whether new files are being written."""
    then = time.time() - AGE_SECS
    for parent, _, names in os.walk(folder):
        for name in [*names, "."]:
            os.utime(os.path.join(parent, name), (then, then))


def songs(count: int) -> list[dict[str, str]]:
    """The tags of the files that `write_songs` writes."""
    return [
        {
            "title": words("song", number),
            "artist": words("artist", number // ARTIST_SONGS),
            "album": words("album", number // ALBUM_SONGS),
        }
        for number in range(count)
    ]


def queries(collection: list[dict[str, str]]) -> list[tuple[str, set[tuple[str, str]]]]:
    """Up to 1,000, with their answers. In turn they are exact, cut short, have a wrong letter, or swap two."""
    draws, made = random.Random(1), []
    for number, song in enumerate(draws.sample(collection, min(1000, len(collection)))):
        title, at = song["title"], draws.randint(1, 4)
        wrong, swapped = title[:at] + "x" + title[at + 1 :], title[:at] + title[at + 1] + title[at] + title[at + 2 :]
        typed = (title, title[:4], wrong, swapped)[number % 4]
        made.append((f"{song['artist']} {typed}".lower(), {(title, song["artist"])}))
    return made
