"""Runs a release's `jam` as the people of the recorded party, inside the party's namespaces."""

import json
import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from stored_data import wait_for
from web_login import Browser, Json

ROOT = Path("/var/lib")
ADDRESS = "192.0.2.1"
DATA_FOLDERS = {"ann": Path("ann/.local/share/jam/host"), "bob": Path("bob/.local/share/jam/joined")}


def start(user: str, words: str, stdout: int, stdin: int = subprocess.DEVNULL) -> subprocess.Popen[bytes]:
    # Without a PATH, `jam host` finds no tool that would keep the machine awake.
    environment = {"HOME": str(ROOT / user), "USER": user, "PATH": "/nonexistent", "JAM_RENDITIONS": "none"}
    command = [str(shutil.which("jam")), "--json", "--deadline=60", *shlex.split(words)]
    return subprocess.Popen(command, env=environment, stdin=stdin, stdout=stdout)


def jam(user: str, words: str, typed: str = "") -> list[Json]:
    return [json.loads(line) for line in run(user, words, typed).splitlines()]


def run(user: str, words: str, typed: str = "") -> str:
    process = start(user, words, stdout=subprocess.PIPE, stdin=subprocess.PIPE)
    printed = process.communicate(typed.encode())[0].decode()
    if process.returncode:
        sys.exit(f"compat: jam {words}: {printed}")
    return printed


@contextmanager
def host(user: str, words: str) -> Iterator[Json]:
    """Yields the line with the link."""
    with tempfile.NamedTemporaryFile() as out, start(user, f"host {words}", out.fileno()) as process:
        try:
            printed = Path(out.name).read_text
            wait_for(f"{user}'s library", lambda: '"kind":"library"' in printed())
            yield next(json.loads(line) for line in printed().splitlines() if '"link"' in line)
        finally:
            process.send_signal(signal.SIGTERM)


def admit_guest(room: str, guest: str, name: str = "") -> None:
    link = jam("ann", f"invite {room}")[-1]["link"]
    jam(guest, f"join '{link}' --user={name or guest} --output=none --headless --for=1")


def browser(user: str) -> Browser:
    password = (DATA_FOLDERS[user] / "password").read_text().strip()
    return Browser(f"{ADDRESS}:7700", user, password)


def write_silence(path: Path, secs: int, **tags: object) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    command = ["ffmpeg", "-v", "error", "-f", "lavfi", "-i", "anullsrc=r=8000:cl=mono", "-t", str(secs)]
    command += [word for name, value in tags.items() for word in ("-metadata", f"{name}={value}")]
    subprocess.run([*command, "-frame_size", "16384", "-metadata_header_padding", "0", path], check=True)
    # A scan waits for a file that has just changed, and tar keeps whole seconds.
    os.utime(path, (1_700_000_000, 1_700_000_000))
