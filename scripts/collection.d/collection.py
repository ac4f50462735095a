"""collection.py CACHE DIR: generates the test collection below CACHE unless it is there, and copies it to DIR."""

import fcntl
import hashlib
import json
import shutil
import sys
import tempfile
from pathlib import Path

from discography import Discography, Song
from encoders import flac, png


def main(cache: Path, destination: Path) -> None:
    if (destination / "manifest.json").exists() or any(destination.glob("Music/*")):
        sys.exit(f"collection: {destination} already has music or a manifest; name another folder")
    source = cached(cache)
    shutil.copytree(source / "Music", destination / "Music", copy_function=shutil.copyfile, dirs_exist_ok=True)
    shutil.copyfile(source / "manifest.json", destination / "manifest.json")


def cached(cache: Path) -> Path:
    """Named after this generator's source. It appears by a rename, so an interrupted run leaves no partial one."""
    source = b"".join(file.read_bytes() for file in sorted(Path(__file__).parent.glob("*.py")))
    folder = cache / hashlib.sha256(source).hexdigest()[:16]
    if not folder.exists():
        cache.mkdir(parents=True, exist_ok=True)
        with (cache / "lock").open("w") as lock, tempfile.TemporaryDirectory(dir=cache) as temporary:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not folder.exists():
                generate(Path(temporary, "new"))
                Path(temporary, "new").rename(folder)
    return folder


def generate(folder: Path) -> None:
    discography, music = Discography(), folder / "Music"
    for song in discography.songs:
        file = music / song.path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(flac(song.path, song.secs, tags(song) if song.album else {}))
        if song.lyrics:
            lines = (f"[{ms // 60_000:02}:{ms % 60_000 / 1000:05.2f}]{text}\n" for ms, text in song.lyrics)
            file.with_suffix(".lrc").write_text("".join(lines), encoding="utf-8")
    for album in discography.albums:
        if album.cover:
            (music / album.folder / "cover.png").write_bytes(png(album.title))
    manifest = {"albums": discography.albums, "songs": discography.songs}
    (folder / "manifest.json").write_text(json.dumps(manifest, default=vars))


def tags(song: Song) -> dict[str, str]:
    return {
        "TITLE": song.title,
        "ARTIST": song.artist,
        "ALBUM": song.album,
        "ALBUMARTIST": song.album_artist,
        "DISCNUMBER": str(song.disc),
        "TRACKNUMBER": str(song.number),
        "GENRE": song.genre,
        "DATE": str(song.year),
    } | ({"COMPILATION": "1"} if song.compilation else {})


if __name__ == "__main__":
    try:
        main(Path(sys.argv[1]), Path(sys.argv[2]))
    except OSError as error:
        sys.exit(f"collection: {error}; check that the folder is writable and its disk has space")
