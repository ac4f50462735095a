"""From the start of `jam host` to its link and to its first sound, on a first run and on a restart."""

import argparse
import json
import statistics
import struct
import subprocess
import tempfile
import time
from pathlib import Path

TUNE = Path(__file__).parents[2] / "docs/tunes/lantern-street.mp3"
TIMEOUT_S = 300
WAV_HEADER_BYTES_MAX = 128


def tag(fields: dict[str, str]) -> bytes:
    """An ID3v2.3 tag of less than 128 bytes."""
    frames = b"".join(
        name.encode() + struct.pack(">IHB", len(text) + 1, 0, 0) + text.encode() for name, text in fields.items()
    )
    return b"ID3\x03\0\0" + struct.pack(">I", len(frames)) + frames


def make_collection(folder: Path, songs: int, song_secs: int) -> None:
    """Albums of ten short songs, each with tags and audio bytes of its own."""
    encode = ["-t", str(song_secs), "-vn", "-ac", "1", "-b:a", "32k", "-id3v2_version", "0", "-f", "mp3"]
    audio = subprocess.check_output(["ffmpeg", "-v", "error", "-ss", "5", "-i", TUNE, *encode, "-"])
    for number in range(songs):
        artist, album, title = f"Artist {number // 50}", f"Album {number // 10}", f"Song {number}"
        path = folder / artist / album / f"{title}.mp3"
        path.parent.mkdir(parents=True, exist_ok=True)
        fields = {"TPE1": artist, "TALB": album, "TIT2": title}
        path.write_bytes(tag(fields) + audio[:-4] + struct.pack(">I", number))


def has_sound(wav: Path) -> bool:
    return wav.exists() and bool(wav.read_bytes()[WAV_HEADER_BYTES_MAX:].strip(b"\0"))


def measure(jam: Path, music: Path, home: Path) -> tuple[float, float]:
    """Seconds until the link is printed, and until the virtual sound card has recorded sound."""
    wav = home / "out.wav"
    wav.unlink(missing_ok=True)
    command = [str(jam), "host", str(music), "--listen=127.0.0.1:0", f"--output=wav:{wav}", "--json"]
    began = time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.PIPE, env={"HOME": str(home), "PATH": ""}) as host:
        try:
            assert host.stdout
            if not any("link" in json.loads(line) for line in host.stdout):
                raise SystemExit("jam host ended without a link")
            link_s = time.monotonic() - began
            while not has_sound(wav):
                if host.poll() is not None or time.monotonic() - began > TIMEOUT_S:
                    raise SystemExit("jam host made no sound")
                time.sleep(0.05)
            return link_s, time.monotonic() - began
        finally:
            host.terminate()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, required=True)
    parser.add_argument("--dir", type=Path, required=True)
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--songs", type=int, default=50_000)
    parser.add_argument("--song-secs", type=int, default=10)
    parser.add_argument("--music", type=Path, help="a real collection, instead of generated short songs")
    args = parser.parse_args()
    figures: dict[str, list[tuple[float, float]]] = {"first run": [], "restart": []}
    with tempfile.TemporaryDirectory(dir=args.dir) as work:
        music = args.music or Path(work, "Music")
        if not args.music:
            make_collection(music, args.songs, args.song_secs)
        for _ in range(args.runs):
            home = Path(tempfile.mkdtemp(dir=work))
            for runs in figures.values():
                runs.append(measure(args.bin / "jam", music, home))
    (args.dir / "host.json").write_text(json.dumps(figures))
    print(f"| median of {args.runs} | link (aim: 2 s) | first sound (aim: 5 s) |\n| --- | --- | --- |")
    for name, runs in figures.items():
        link_s, sound_s = (statistics.median(column) for column in zip(*runs, strict=True))
        print(f"| {name} | {link_s:.2f} s | {sound_s:.2f} s |")


if __name__ == "__main__":
    main()
