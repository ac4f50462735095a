"""One machine of a household: its home folder, its `jam host`, and the commands that its user types."""

import contextlib
import json
import os
import shlex
import signal
import subprocess
import time
from dataclasses import dataclass, field
from enum import Enum, auto
from pathlib import Path
from typing import Any

from faults import PATIENCE_SECS, Fault, Kind, NotYet, eventually

Row = dict[str, Any]


class Power(Enum):
    RUNNING = auto()
    ASLEEP = auto()
    OFF = auto()
    LOST = auto()


@dataclass
class Calendar:
    """The date of all machines. A process keeps the offset that it was started with."""

    ahead_secs: int = 0

    def environment(self) -> dict[str, str]:
        if self.ahead_secs == 0:
            return {}
        return {
            "LD_PRELOAD": str(next(Path("/usr/lib").glob("**/faketime/libfaketimeMT.so.1"))),
            "FAKETIME": f"{self.ahead_secs:+d}",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "FAKETIME_FORCE_MONOTONIC_FIX": "0",
            "NO_FAKE_STAT": "1",
        }


@dataclass
class Outcome:
    """What a command has printed."""

    has_succeeded: bool
    text: str

    def rows(self) -> list[Row]:
        return parse_rows(self.text)


@dataclass(eq=False)
class Machine:
    # The name of its owner's account, which need not be the system's user name.
    owner: str
    user: str
    home: Path
    address: str
    programs: Path
    calendar: Calendar

    power: Power = Power.OFF
    # The flags with which the manual starts it again.
    resume_flags: list[str] = field(default_factory=list)
    # What this machine has been told once, and must remember.
    has_backup_folder: bool = False
    has_key: bool = False
    may_fetch: bool = False
    has_podcast: bool = False

    runs: int = 0
    started_at: float = 0.0
    process: subprocess.Popen[bytes] | None = None

    def __str__(self) -> str:
        return self.home.name

    def attempt(self, *words: str, deadline_secs: int = 20) -> Outcome:
        command = [str(self.programs / "jam"), "--json", f"--deadline={deadline_secs}", *words]
        try:
            ran = subprocess.run(
                command,
                env=self.environment(),
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                timeout=deadline_secs + PATIENCE_SECS,
            )
        except subprocess.TimeoutExpired:
            raise Fault(Kind.ADVICE, f"`jam {shlex.join(words)}` hangs on {self}") from None

        text = ran.stdout + ran.stderr
        with open("commands.log", "a") as log:
            print(f"{time.monotonic():.1f} {self}$ jam {shlex.join(words)}\n{text}", file=log)
        return Outcome(ran.returncode == 0, text)

    def jam(self, *words: str, kind: Kind = Kind.ADVICE) -> list[Row]:
        """Runs a command that must succeed."""
        outcome = self.attempt(*words)
        if not outcome.has_succeeded:
            raise Fault(kind, f"`jam {shlex.join(words)}` fails on {self}: {outcome.text.strip()}")
        return outcome.rows()

    def launch(self, *flags: str) -> None:
        """Starts `jam host`, which may then wait for other machines."""
        command = [str(self.programs / "jam"), "host", "--json", "--headless", "--output=none"]
        command += [f"--listen={self.address}", *flags]
        self.runs += 1
        with self.log().open("w") as log:
            print(f"$ {shlex.join(command)}", file=log, flush=True)
            self.process = subprocess.Popen(
                command, env=self.environment(), stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
        self.power = Power.RUNNING
        self.started_at = time.monotonic()

    def expect_open(self) -> None:
        assert self.process
        if self.process.poll() is not None:
            raise Fault(Kind.START, f"`jam host` has exited on {self}: {self.last_words()}")
        if not self.banner() and not self.notices("not_playing"):
            raise NotYet(Kind.START, f"`jam host` does not open the party on {self}: {self.last_words()}")

    def await_open(self) -> None:
        eventually(self.expect_open)

    def quit(self) -> None:
        assert self.process
        self.process.terminate()
        try:
            self.process.wait(PATIENCE_SECS)
        except subprocess.TimeoutExpired:
            raise Fault(Kind.START, f"`jam host` does not quit on {self}: {self.last_words()}") from None
        self.power = Power.OFF

    def cut_power(self) -> None:
        if self.power not in (Power.RUNNING, Power.ASLEEP):
            return
        assert self.process
        killed = self.signal(signal.SIGKILL)
        self.process.wait()
        # The story is process 1, so it inherits the node.
        for pid in killed:
            with contextlib.suppress(ChildProcessError):
                os.waitpid(pid, 0)
        self.power = Power.OFF

    def lose_disk(self) -> None:
        """The home folder stays for whoever reads a failure, but no program sees it again."""
        self.cut_power()
        self.power = Power.LOST

    def state_files(self) -> list[Path]:
        """The state file of the last run, and any copies of it."""
        newest = max(self.home.glob(".local/share/jam/*/host.json"), key=lambda file: file.stat().st_mtime)
        return sorted(newest.parent.glob("host*.json"))

    def sleep(self) -> None:
        self.signal(signal.SIGSTOP)
        self.power = Power.ASLEEP

    def wake(self) -> None:
        self.signal(signal.SIGCONT)
        self.power = Power.RUNNING

    def signal(self, number: signal.Signals) -> list[int]:
        """Signals `jam host` and its children, and returns their ids."""
        assert self.process
        if self.process.poll() is not None:
            return []

        pids = [self.process.pid]
        for children in Path(f"/proc/{self.process.pid}/task").glob("*/children"):
            # A thread may end meanwhile.
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                pids += map(int, children.read_text().split())
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)
        return pids

    def banner(self) -> Row:
        """The link and the room that this run has printed last. It is empty before the first one."""
        rows = [row for row in parse_rows(self.log().read_text()) if "link" in row]
        return rows[-1] if rows else {}

    def notices(self, *kinds: str) -> list[Row]:
        """This run's notices of these kinds, or all of them."""
        rows = [row for row in parse_rows(self.log().read_text()) if row.get("event") == "notice"]
        return [row for row in rows if not kinds or row.get("kind") in kinds]

    def has_said(self, *words: str) -> bool:
        return any(all(word in row["message"] for word in words) for row in self.notices())

    def last_words(self) -> str:
        lines = self.log().read_text().splitlines()[1:]
        telling = [line for line in lines if '"message"' in line or not line.startswith("{")]
        return " ".join(telling[-3:])

    def log(self) -> Path:
        return Path(f"{self}.{self.runs}.log")

    def environment(self) -> dict[str, str]:
        return {
            "PATH": os.environ["PATH"],
            "HOME": str(self.home),
            "XDG_RUNTIME_DIR": str(self.home),
            "USER": self.user,
            "TZ": "UTC",
            "JAM_RENDITIONS": "none",
            # A network namespace does not hide the real machine's buses.
            "DBUS_SYSTEM_BUS_ADDRESS": "unix:path=none",
            "DBUS_SESSION_BUS_ADDRESS": "unix:path=none",
            **self.calendar.environment(),
        }


def parse_rows(text: str) -> list[Row]:
    rows = []
    for line in text.splitlines():
        # The last line of a log may be unfinished, and the events of the clock are most of it.
        if line.startswith("{") and '"event":"sync"' not in line:
            with contextlib.suppress(json.JSONDecodeError):
                rows.append(json.loads(line))
    return rows
