"""What a paused lone `jam host` writes to an ext4 device that holds only its home folder. Needs root."""

import argparse
import json
import os
import subprocess
import tempfile
import time
from dataclasses import asdict, dataclass
from pathlib import Path

from generated import backdate
from laptop import node_of
from loads import wait_idle
from writes import SECTOR_BYTES, TIMEOUT_S, device, make_song, written_bytes

SONGS, SONG_SECS = 2, 20
SAMPLE_SECS = 0.5


@dataclass
class Counters:
    """From a block device's `stat` file. A sync reaches the device as a flush."""

    written_bytes: int
    flushes: int

    @classmethod
    def read(cls, stat: Path) -> "Counters":
        fields = stat.read_text().split()
        return cls(written_bytes=int(fields[6]) * SECTOR_BYTES, flushes=int(fields[15]))


@dataclass
class Usage:
    written_bytes: int
    flushes: int
    longest_rest_secs: float


def watch(root: Path, stat: Path, secs: float) -> Usage:
    bytes_before = written_bytes(root, stat)
    first = last = Counters.read(stat)
    began = last_used = time.monotonic()
    longest_rest_secs = 0.0
    while time.monotonic() < began + secs:
        time.sleep(SAMPLE_SECS)
        counters = Counters.read(stat)
        if counters == last:
            longest_rest_secs = max(longest_rest_secs, time.monotonic() - last_used)
        else:
            last, last_used = counters, time.monotonic()

    # The bytes include what still waits in the page cache. The sync that writes it is not the host's.
    return Usage(written_bytes(root, stat) - bytes_before, last.flushes - first.flushes, longest_rest_secs)


def measure(jam: Path, folder: Path, settle_secs: float, secs: float) -> Usage:
    music = folder / "music"
    for number in range(SONGS):
        make_song(music / "Album" / f"{number}.mp3", number, SONG_SECS)
    backdate(music)

    with device(folder) as (root, stat):
        env = {"HOME": str(root), "PATH": os.environ["PATH"]}
        log = folder / "host.log"
        command = [str(jam), "host", str(music), "--listen=127.0.0.1:0", "--output=virtual", "--json"]
        with log.open("w") as output, subprocess.Popen(command, stdout=output, env=env) as host:
            try:
                wait_for_music(jam, env, host, log)
                subprocess.run([jam, "pause"], env=env, stdout=subprocess.DEVNULL, check=True)
                time.sleep(settle_secs)
                wait_idle(node_of(host.pid))
                usage = watch(root, stat, secs)
                if host.poll() is not None:
                    raise SystemExit(f"paused: jam host ended: {log.read_text()[-2000:]}")
                return usage
            finally:
                host.terminate()


def wait_for_music(jam: Path, env: dict[str, str], host: subprocess.Popen[bytes], log: Path) -> None:
    deadline = time.monotonic() + TIMEOUT_S
    while host.poll() is None and time.monotonic() < deadline:
        time.sleep(SAMPLE_SECS)
        if '"link"' not in log.read_text():
            continue
        status = subprocess.run([jam, "--json", "status"], env=env, capture_output=True)
        if status.returncode == 0 and json.loads(status.stdout)["playing"]:
            return
    raise SystemExit("paused: jam host did not start to play")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, required=True)
    parser.add_argument("--dir", type=Path, required=True)
    parser.add_argument("--runs", type=int, choices=[1], default=1)
    parser.add_argument("--settle-secs", type=float, default=30, help="from the pause to the start of the measurement")
    parser.add_argument("--secs", type=float, default=600)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=options.dir) as folder:
        usage = measure(options.bin / "jam", Path(folder), options.settle_secs, options.secs)

    (options.dir / "paused.json").write_text(json.dumps(asdict(usage)) + "\n")
    print(f"| paused for, s | bytes written | flushes | longest time without either, s |\n{'| --- ' * 4}|")
    print(f"| {options.secs:.0f} | {usage.written_bytes:,} | {usage.flushes} | {usage.longest_rest_secs:.0f} |")


if __name__ == "__main__":
    main()
