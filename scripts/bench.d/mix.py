"""From the choice of a long MP3 that was never played to its first sound, from the library and as an upload."""

import argparse
import json
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

TUNE = Path(__file__).parents[2] / "docs/tunes/lantern-street.mp3"
TIMEOUT_S = 600
WAV_HEADER_BYTES_MAX = 128


def make_mix(path: Path, minutes: int) -> None:
    """Repeats one encoded minute, which takes as long to decode as any other."""
    encode = ["-t", "60", "-vn", "-ar", "44100", "-ac", "2", "-b:a", "192k", "-id3v2_version", "0", "-write_xing", "0"]
    minute = subprocess.check_output(
        ["ffmpeg", "-v", "error", "-stream_loop", "-1", "-i", TUNE, *encode, "-f", "mp3", "-"]
    )
    path.write_bytes(minute * minutes)


def wait_until(what: str, holds: Callable[[], bool]) -> None:
    began = time.monotonic()
    while not holds():
        if time.monotonic() - began > TIMEOUT_S:
            raise SystemExit(f"timed out waiting for {what}")
        time.sleep(0.05)


def measure(jam: Path, mix: Path, home: Path, is_upload: bool) -> float:
    """Seconds from the start of `jam add --now` until the virtual sound card has recorded sound."""
    env = {"HOME": str(home), "PATH": ""}
    wav = home / "out.wav"
    log = home / "host.log"
    music = home / "Music"
    music.mkdir()
    # The host starts to play this one by itself.
    silence = ["ffmpeg", "-v", "error", "-f", "lavfi", "-i", "anullsrc", "-t", "600", str(music / "Silence.flac")]
    subprocess.run(silence, check=True)

    def run(*words: str) -> bytes:
        return subprocess.check_output([str(jam), "--json", "--deadline=600", *words], env=env)

    command = [str(jam), "host", str(music), "--listen=127.0.0.1:0", f"--output=wav:{wav}", "--json"]
    with log.open("w") as output, subprocess.Popen(command, stdout=output, env=env) as host:
        try:
            wait_until("the library", lambda: '"kind":"library"' in log.read_text())
            choice = [str(mix)]
            if not is_upload:
                (music / "Mix.mp3").hardlink_to(mix)
                run("library", "scan")
                wait_until("the scan", lambda: b"Mix" in run("search", "Mix"))
                choice = ["--find", "Mix"]
            began = time.monotonic()
            run("add", "--now", *choice)
            wait_until("sound", lambda: bool(wav.read_bytes()[WAV_HEADER_BYTES_MAX:].strip(b"\0")))
            return time.monotonic() - began
        finally:
            host.terminate()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, required=True)
    parser.add_argument("--dir", type=Path, required=True)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--minutes", type=int, default=180)
    args = parser.parse_args()
    figures: dict[str, list[float]] = {"library": [], "upload": []}
    with tempfile.TemporaryDirectory(dir=args.dir.resolve()) as work:
        mix = Path(work, "Mix.mp3")
        make_mix(mix, args.minutes)
        for _ in range(args.runs):
            for name, runs in figures.items():
                with tempfile.TemporaryDirectory(dir=work) as home:
                    runs.append(measure(args.bin / "jam", mix, Path(home), name == "upload"))
    (args.dir / "mix.json").write_text(json.dumps(figures))
    print(f"| {args.minutes} minutes, median of {args.runs} | first sound (aim: 5 s) |\n| --- | --- |")
    for name, runs in figures.items():
        print(f"| {name} | {statistics.median(runs):.2f} s |")


if __name__ == "__main__":
    main()
