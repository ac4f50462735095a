"""Bytes that a lone `jam host` writes to an ext4 device for each byte of the new songs that it plays. Needs root."""

import argparse
import json
import os
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

SECTOR_BYTES = 512
DEVICE_BYTES = 32 << 30
TIMEOUT_S = 120


@contextmanager
def device(folder: Path) -> Iterator[tuple[Path, Path]]:
    """Mounts a new file system, and yields its root and the file of its counters."""
    image = folder / "image"
    root = folder / "root"
    root.mkdir()
    with image.open("wb") as file:
        file.truncate(DEVICE_BYTES)
    subprocess.run(["mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", image], check=True)
    subprocess.run(["mount", "-o", "loop,noatime", image, root], check=True)
    try:
        number = root.stat().st_dev
        yield root, Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}/stat")
    finally:
        subprocess.run(["umount", "--lazy", root], check=True)


def written_bytes(root: Path, counters: Path) -> int:
    subprocess.run(["sync", "--file-system", root], check=True)
    return int(counters.read_text().split()[6]) * SECTOR_BYTES


def make_song(path: Path, number: int, secs: int) -> None:
    """An MP3 of 256 kbit/s with a sound of its own."""
    noise = ["-f", "lavfi", "-i", f"anoisesrc=color=pink:amplitude=0.2:seed={number}:duration={secs}"]
    tags = ["-metadata", f"album={path.parent.name}", "-metadata", f"title=Song {number}"]
    path.parent.mkdir(parents=True, exist_ok=True)
    subprocess.run(["ffmpeg", "-v", "error", *noise, "-ac", "2", "-b:a", "256k", *tags, path], check=True)


def measure(jam: Path, folder: Path, songs: int, song_secs: int) -> float:
    music = folder / "music"
    make_song(music / "Old" / "0.mp3", 0, 2)
    with device(folder) as (root, counters):
        env = {"HOME": str(root), "PATH": os.environ["PATH"]}

        def run(*words: str) -> str:
            return subprocess.check_output([jam, "--json", *words], env=env, text=True, timeout=TIMEOUT_S)

        command = [str(jam), "host", str(music), "--listen=127.0.0.1:0", "--output=virtual", "--json"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, env=env) as host:
            try:
                assert host.stdout
                if not any("link" in json.loads(line) for line in host.stdout):
                    raise SystemExit("jam host ended without a link")
                run("library", "scan", "--wait")
                run("pause")
                for number in range(1, songs + 1):
                    make_song(music / "New" / f"{number}.mp3", number, song_secs)
                before = written_bytes(root, counters)
                run("library", "scan", "--wait")
                run("play", "--find", "New")
                time.sleep(songs * song_secs)
                written = written_bytes(root, counters) - before
            finally:
                host.terminate()
    return written / sum(song.stat().st_size for song in (music / "New").iterdir())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, required=True)
    parser.add_argument("--dir", type=Path, required=True)
    parser.add_argument("--songs", type=int, default=2)
    parser.add_argument("--song-secs", type=int, default=210)
    parser.add_argument("--runs", type=int, default=1)
    args = parser.parse_args()
    ratios = []
    for _ in range(args.runs):
        with tempfile.TemporaryDirectory(dir=args.dir) as folder:
            ratios.append(measure(args.bin / "jam", Path(folder), args.songs, args.song_secs))
    ratio = statistics.median(ratios)
    (args.dir / "writes.json").write_text(json.dumps(ratio))
    print(f"{ratio:.2f} bytes written for each byte of {args.songs} new songs of {args.song_secs} s")


if __name__ == "__main__":
    main()
