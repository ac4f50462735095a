"""Runs each seed in namespaces of its own, and prints the results. scripts/households has the help."""

import argparse
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

# Every wait of a story has its own limit, so this one only ends a test that hangs.
SEED_SECS_MAX = 900


def seed_list(text: str) -> list[int]:
    seeds: list[int] = []
    for part in text.split(","):
        first, is_range, last = part.partition("..")
        span = range(int(first), int(last if is_range else first) + 1)
        if not span:
            raise argparse.ArgumentTypeError(f"{part} has no seed")
        seeds += span
    return seeds


def programs(text: str) -> Path:
    return Path(text).absolute()


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/households", add_help=False)
    parser.add_argument("--bin", type=programs, required=True)
    parser.add_argument("--old-bin", type=programs)
    parser.add_argument("--seeds", type=seed_list, default="1..30")
    parser.add_argument("--jobs", type=int, default=2)
    parser.add_argument("--keep", type=Path, required=True)
    parser.add_argument("--verbose", action="store_true")
    arguments = parser.parse_args()

    if arguments.jobs < 1:
        parser.error("--jobs must be at least 1")
    for folder in filter(None, [arguments.bin, arguments.old_bin]):
        if not all((folder / name).is_file() for name in ["jam", "jamd"]):
            parser.error(f"{folder} lacks jam or jamd")
    return arguments


def play(seed: int, arguments: argparse.Namespace) -> bool:
    """Returns whether the seed has passed."""
    builds = [str(folder) for folder in [arguments.bin, arguments.old_bin] if folder]
    user = [] if os.geteuid() == 0 else ["--map-root-user"]
    # The story is process 1 there, so whatever it has started ends with it. It ends with this process.
    unshare = [
        "setpriv",
        "--pdeathsig=KILL",
        "unshare",
        *user,
        "--net",
        "--pid",
        "--fork",
        "--kill-child",
        "--mount-proc",
    ]
    story = [sys.executable, "-B", "-u", str(Path(__file__).with_name("story.py")), str(seed), *builds]

    with tempfile.TemporaryDirectory(prefix="jam-household-") as folder:
        transcript = Path(folder, "story.txt")
        with transcript.open("w") as out:
            try:
                ran = subprocess.run([*unshare, *story], cwd=folder, stdout=out, stderr=out, timeout=SEED_SECS_MAX)
                has_passed = ran.returncode == 0
            except subprocess.TimeoutExpired:
                print(f"  the story has not ended within {SEED_SECS_MAX} s", file=out)
                has_passed = False

        lines = transcript.read_text().splitlines()
        if has_passed:
            report = [f"seed {seed}: ok", *lines] if arguments.verbose else [f"seed {seed}: ok, {lines[-1].strip()}"]
        else:
            report = [f"seed {seed}: FAILED", *lines, *keep(seed, Path(folder), arguments)]

    print("\n".join(report), flush=True)
    return has_passed


def keep(seed: int, folder: Path, arguments: argparse.Namespace) -> list[str]:
    """Saves the files of a failed seed, and says where they are and how to repeat it."""
    kept = arguments.keep / str(seed)
    shutil.rmtree(kept, ignore_errors=True)
    kept.parent.mkdir(parents=True, exist_ok=True)
    shutil.move(folder, kept)

    command = ["scripts/households", "--bin", str(arguments.bin), "--seeds", str(seed)]
    if arguments.old_bin:
        command += ["--old-bin", str(arguments.old_bin)]
    return [f"  The logs are in {kept}. Repeat it with: {shlex.join(command)}"]


def main() -> int:
    arguments = parse_arguments()
    with ThreadPoolExecutor(arguments.jobs) as pool:
        results = list(pool.map(lambda seed: play(seed, arguments), arguments.seeds))

    failed = [str(seed) for seed, has_passed in zip(arguments.seeds, results, strict=True) if not has_passed]
    print(f"failed seeds: {','.join(failed)}" if failed else "all seeds passed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
