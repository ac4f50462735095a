"""Adds to a party a music folder whose files change after Bob has marked their songs.

Each change is made twice, so that one is in the snapshot and one in the log after it.
cluster/tests/nodes/releases/party/changed_files.rs checks both.
"""

import os
from dataclasses import asdict, dataclass
from pathlib import Path

from house_data import answer, report_play
from party_commands import jam, write_silence
from stored_data import wait_for
from web_login import Json

FOLDER = Path("ann/Attic")
# The files of the missing songs, which the tests put back.
LOST_FOLDER = Path("lost")
# Songs with the same audio would be one song, so each has a length of its own, from this one on.
FIRST_SONG_SECS = 100
# Later than the time that `write_silence` sets, and too early for a scan to wait.
RETAGGED_UNIX = 1_710_000_000
SONG_FIELDS = ("id", "title", "artist", "album", "album_id")


@dataclass
class Song:
    path: Path
    secs: int
    tags: dict[str, object]

    def write(self) -> None:
        write_silence(self.path, self.secs, **self.tags)

    def row(self) -> Json:
        return next(it for it in jam("ann", "songs") if it["title"] == self.tags["title"])


@dataclass
class Round:
    """The songs that changed on one side of the snapshot."""

    # Bob's playlist of all of them, and their ids in its order.
    playlist: str
    songs: list[str]
    hidden: str


class ChangedFiles:
    def __init__(self) -> None:
        self.songs: list[Song] = []
        self.rounds: list[Round] = []

    def store(self, name: str) -> None:
        tapes = self.write_album(f"{name} Tapes", f"{name} Band", ["Moved", "Missing", "Hidden", "Restored"])
        demos = self.write_album(f"{name} Demos", f"{name} Trio", ["Retagged", "Renamed"])
        if not self.rounds:
            jam("ann", f"host --add {FOLDER}")
        scan()

        rows = [song.row() for song in tapes + demos]
        playlist = mark(name, rows)
        wait_for("the copies", lambda: all(song.row()["state"] == "copied" for song in tapes + demos))

        moved, missing, hidden, restored = tapes
        stored = Round(playlist, [row["id"] for row in rows], hidden=hidden.row()["id"])
        self.rounds.append(stored)

        restored_id = restored.row()["id"]
        jam("ann", f"library remove {stored.hidden} {restored_id}")
        jam("ann", f"library restore {restored_id}")

        move(moved, FOLDER / "Sorted" / moved.path.name)
        move(missing, LOST_FOLDER / missing.path.name)
        retag(demos, name)
        scan()
        wait_for("the checked copies", lambda: all(song.row()["state"] == "copied" for song in [moved, *demos]))

    def write_album(self, album: str, artist: str, words: list[str]) -> list[Song]:
        for track, word in enumerate(words, start=1):
            title = f"{word} {album}"
            tags = {"title": title, "artist": artist, "album": album, "track": track}
            song = Song(FOLDER / album / f"{title}.flac", FIRST_SONG_SECS + len(self.songs), tags)
            song.write()
            self.songs.append(song)
        return self.songs[-len(words) :]

    def facts(self) -> Json:
        answers = [
            answer("library hidden", *SONG_FIELDS),
            answer("likes --type=album", "id", "title", "artist", user="bob"),
            answer("likes --type=artist", "id", "title", user="bob"),
            answer("rate", "id", "title", "rating", user="bob"),
            answer("recent --limit=100", *SONG_FIELDS, "played_unix", user="bob"),
        ]
        for it in self.rounds:
            answers.append(answer(f"playlist show {it.playlist}", *SONG_FIELDS, "entry", "liked", "path", user="bob"))
        return {"rounds": [asdict(it) for it in self.rounds], "answers": answers}


def scan() -> None:
    jam("ann", f"library scan {FOLDER.name} --wait")


def mark(name: str, rows: list[Json]) -> str:
    """Bob leaves every kind of mark on these songs, their albums and their artists. Returns his playlist."""
    app_password = jam("bob", f"app-password create {name}")[-1]["password"]
    for row in rows:
        jam("bob", f"like {row['id']}")
        jam("bob", f"rate 4 {row['id']}")
        report_play(row["title"], app_password, user="bob")

    for album in sorted({row["album_id"] for row in rows}):
        jam("bob", f"like --type=album {album}")
        jam("bob", f"rate 5 --type=album {album}")
    for artist in sorted({row["artists"][0]["id"] for row in rows}):
        jam("bob", f"follow --type=artist {artist}")

    ids = " ".join(row["id"] for row in rows)
    return str(jam("bob", f"playlist create '{name} Marks' {ids}")[-1]["id"])


def move(song: Song, path: Path) -> None:
    path.parent.mkdir(exist_ok=True)
    song.path = song.path.rename(path)


def retag(songs: list[Song], name: str) -> None:
    """The album gets another title and artist. Its last song also gets another title and path."""
    songs[-1].tags["title"] = f"{name} Encore"
    for song in songs:
        song.tags |= {"album": f"{name} Sessions", "artist": f"{name} Quartet"}
        rewrite(song)
    move(songs[-1], songs[-1].path.with_stem(f"{name} Encore"))


def rewrite(song: Song) -> None:
    """Replaces the file at once, so that no scan sees it half written."""
    path = song.path
    song.path = LOST_FOLDER / path.name
    song.write()
    os.utime(song.path, (RETAGGED_UNIX, RETAGGED_UNIX))
    move(song, path)
