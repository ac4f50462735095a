"""What the node of `jam host` costs with one local listener: at the start of a party, and while it is paused."""

import argparse
import json
import os
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

from loads import cpu_secs

# For the last transcoding to end, and for the listener's probes to reach their steady rate.
SETTLE_SHARE = 0.25


def wake_ups(pid: int) -> int:
    """Voluntary context switches of the threads that exist now."""
    lines = (line for task in Path(f"/proc/{pid}/task").iterdir() for line in (task / "status").read_text().split("\n"))
    return sum(int(line.split()[1]) for line in lines if line.startswith("voluntary_ctxt_switches"))


def node_of(host: int) -> int:
    children = "".join(path.read_text() for path in Path(f"/proc/{host}/task").glob("*/children"))
    return next(int(pid) for pid in children.split() if Path(f"/proc/{pid}/comm").read_text() == "jamd\n")


def measure_pause(node: int, secs: float) -> tuple[float, float]:
    """Wake-ups and CPU ms for each second."""
    before = 0.0
    while cpu_secs(node) - before > 0.1:
        before = cpu_secs(node)
        time.sleep(2)
    time.sleep(secs)
    before, woken = cpu_secs(node), wake_ups(node)
    time.sleep(secs)
    return (wake_ups(node) - woken) / secs, 1000 * (cpu_secs(node) - before) / secs


def measure(jam: Path, music: Path, home: str, secs: float, only_start: bool) -> tuple[float, ...]:
    """CPU seconds of the start, and then the figures of a pause."""
    env = {"HOME": home, "PATH": os.environ["PATH"]}
    command = [str(jam), "host", str(music), "--listen=127.0.0.1:0", "--output=virtual", "--headless"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env=env) as host:
        try:
            time.sleep(secs)
            subprocess.run([jam, "pause"], stdout=subprocess.DEVNULL, env=env, check=True)
            node = node_of(host.pid)
            start_secs = cpu_secs(node)
            return (start_secs,) if only_start else (start_secs, *measure_pause(node, secs * SETTLE_SHARE))
        finally:
            host.terminate()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, required=True)
    parser.add_argument("--dir", type=Path, required=True)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--secs", type=float, default=90)
    parser.add_argument("--music", type=Path, default="/usr/share/hyperrogue/music")
    parser.add_argument("--only-start", action="store_true", help="leave out the pause")
    args = parser.parse_args()
    runs = []
    for _ in range(args.runs):
        with tempfile.TemporaryDirectory(dir=args.dir) as home:
            runs.append(measure(args.bin / "jam", args.music, home, args.secs, args.only_start))
    (args.dir / "laptop.json").write_text(json.dumps(runs))
    titles = ["run", f"CPU in the first {args.secs:.0f} s, s"]
    if not args.only_start:
        titles += ["paused: wake-ups a second", "CPU, ms a second"]
    print(f"| {' | '.join(titles)} |\n{'| --- ' * len(titles)}|")
    medians = tuple(statistics.median(column) for column in zip(*runs, strict=True))
    for name, figures in [*enumerate(runs, 1), ("median", medians)]:
        print(f"| {name} | {' | '.join(f'{figure:.1f}' for figure in figures)} |")


if __name__ == "__main__":
    main()
