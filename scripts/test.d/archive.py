"""archive.py DIR TARGET: unpacks that archive of scripts/release, and records a party on loopback, on any system."""

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

TUNES = Path(__file__).resolve().parents[2] / "docs" / "tunes"
# About a third of a second, and far more than the header.
SOUND_BYTES_MIN = 100_000


def record(archive: Path, folder: Path) -> bytes:
    shutil.unpack_archive(archive, folder)
    [jam] = [*folder.glob("*/bin/jam"), *folder.glob("*/jam.exe")]
    folders = ["--data=data", "--state-dir=state", "--cache-dir=cache"]
    flags = ["--listen=127.0.0.1:0", "--output=virtual:wav=heard.wav", "--headless", "--for=20s"]
    subprocess.run([jam, "host", TUNES, *folders, *flags], cwd=folder, check=True, timeout=180)
    return (folder / "heard.wav").read_bytes()


def main(release: str, target: str) -> None:
    archives = [it for it in Path(release).glob(f"jam-*-{target}.*") if it.suffix != ".sha256"]
    if len(archives) != 1:
        sys.exit(f"archive.py: {release} must hold one archive for {target}, from scripts/release")
    with tempfile.TemporaryDirectory() as folder:
        sound = record(archives[0], Path(folder))
    if len(sound) - sound.count(0) < SOUND_BYTES_MIN:
        sys.exit("archive.py: jam host played nothing")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
