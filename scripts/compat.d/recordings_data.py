"""Adds to a party the files that stand in for others, from feature level 22 on.

Each change is made twice, so that one is in the snapshot and one in the log after it.
cluster/tests/nodes/releases/party/recordings.rs checks both.
"""

import shutil
from dataclasses import asdict, dataclass
from pathlib import Path

from changed_files import SONG_FIELDS, Song, move, rewrite
from house_data import answer
from party_commands import jam
from stored_data import wait_for
from web_login import Json

OPEN_FOLDER = Path("ann/Shelf")
RESTRICTED_FOLDER = Path("ann/Vault")
# The files that have left those two folders, which the tests put back.
ORIGINALS = Path("originals")
# Songs within two seconds of each other may be one recording.
FIRST_SONG_SECS = 150
SONG_STEP_SECS = 5


@dataclass
class Round:
    """The songs that changed on one side of the snapshot."""

    # An ordinary account, which likes the first three.
    user: str
    # Another file stands in for it.
    replaced: str
    # Its file has got other audio.
    edited: str
    # It has moved, and a copy has then appeared at its former path.
    swapped: str
    # The title of an open copy, which is restricted while its original is missing.
    borrower: str


class Recordings:
    def __init__(self) -> None:
        self.song_count = 0
        self.rounds: list[Round] = []

    def store(self, name: str, user: str) -> None:
        replaced, edited, swapped = (self.write(OPEN_FOLDER, name, it) for it in ("Replaced", "Edited", "Swapped"))
        lender = self.write(RESTRICTED_FOLDER, name, "Private")
        self.write_without_artist(RESTRICTED_FOLDER, name)
        if not self.rounds:
            jam("ann", f"host --add {OPEN_FOLDER} {RESTRICTED_FOLDER}")
            jam("ann", f"library source {RESTRICTED_FOLDER.name} --restrict")
        scan()

        ids = [song.row()["id"] for song in (replaced, edited, swapped)]
        jam(user, f"like {' '.join(ids)}")
        self.rounds.append(Round(user, ids[0], ids[1], ids[2], borrower=f"Private {name}"))

        stand_in = Song(replaced.path.with_stem(f"Remastered {name}"), replaced.secs + 1, dict(replaced.tags))
        take_away(replaced)
        rewrite(stand_in)

        edit_audio(edited)

        former_path = swapped.path
        move(swapped, OPEN_FOLDER / "Sorted" / former_path.name)
        shutil.copy2(lender.path, OPEN_FOLDER / lender.path.name)
        scan()

        # With another title, only a stored link shows that it is the same recording.
        stand_in.tags["title"] = f"Remastered {name}"
        rewrite(stand_in)

        shutil.copy2(swapped.path, former_path)
        take_away(lender)
        scan()

    def write(self, folder: Path, name: str, word: str) -> Song:
        title = f"{word} {name}"
        tags = {"title": title, "artist": f"{name} Choir", "album": f"{name} Hymns", "track": self.song_count + 1}
        song = Song(folder / f"{title}.flac", self.next_secs(), tags)
        song.write()
        return song

    def write_without_artist(self, folder: Path, name: str) -> None:
        title = f"Anonymous {name}"
        Song(folder / f"{title}.flac", self.next_secs(), {"title": title}).write()

    def next_secs(self) -> int:
        self.song_count += 1
        return FIRST_SONG_SECS + SONG_STEP_SECS * self.song_count

    def facts(self) -> Json:
        answers = [answer(words, *SONG_FIELDS, user=it.user) for it in self.rounds for words in ("likes", "songs")]
        return {"rounds": [asdict(it) for it in self.rounds], "answers": answers}


def scan() -> None:
    for folder in (OPEN_FOLDER, RESTRICTED_FOLDER):
        jam("ann", f"library scan {folder.name} --wait")
    wait_for("the copies", lambda: (it := jam("ann", "library status")[-1])["copied"] >= it["items"])


def original_of(song: Song) -> Path:
    folder = ORIGINALS / song.path.parent.name
    folder.mkdir(parents=True, exist_ok=True)
    return folder / song.path.name


def take_away(song: Song) -> None:
    song.path.rename(original_of(song))


def edit_audio(song: Song) -> None:
    shutil.copy2(song.path, original_of(song))
    song.secs += 1
    rewrite(song)
