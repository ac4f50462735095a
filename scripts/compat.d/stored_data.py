"""Has a release write a data folder, a backup and client state.

cluster/tests/nodes/releases.rs opens them, and repeats the queries in answers.json.
All keys and passwords belong to this throwaway cluster.
"""

import json
import socket
import subprocess
import sys
import tarfile
import tempfile
import time
import wave
from collections.abc import Callable
from pathlib import Path

import web_login
from command_lines import has_command
from web_login import Json

# The address in the stored data. --connect-to maps it to a free port.
ADDRESS = "jam.invalid:7701"
PASSWORD_TEXT = "only for this fixture"
PASSWORD = ("--password-file", "password")


class Site:
    """One node and its users, in one folder."""

    def __init__(self, programs: Path, root: Path) -> None:
        self.programs, self.root = programs, root
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.listen = f"127.0.0.1:{free.getsockname()[1]}"
        self.detour = f"--connect-to={ADDRESS}={self.listen}"

    def start(self, issuer: str) -> subprocess.Popen[bytes]:
        (self.root / "oidc-secret").write_text(web_login.CLIENT_SECRET)
        command = [str(self.programs / "jamd"), "--id=1", "--data=data", "--log=error"]
        command += [f"--listen={self.listen}", f"--peers=1={ADDRESS}", self.detour]
        command += ["--renditions=24", f"--oidc-issuer={issuer}", f"--oidc-client-id={web_login.CLIENT_ID}"]
        command += ["--oidc-client-secret-file=oidc-secret"]
        return subprocess.Popen(command, cwd=self.root, env={}, stdout=subprocess.DEVNULL)

    def jam(self, user: str, *words: str) -> list[Json]:
        return [json.loads(line) for line in self.run(user, *words).splitlines()]

    def run(self, user: str, *words: str) -> bytes:
        command = [str(self.programs / "jam"), "--json", "--deadline=60", self.detour]
        command += [f"--servers={ADDRESS}", f"--user={user}", *words]
        home = {"HOME": str(self.root / "homes" / user)}
        ran = subprocess.run(command, cwd=self.root, env=home, capture_output=True, check=False)
        if ran.returncode:
            sys.exit(f"compat: jam {' '.join(words)}: {(ran.stdout + ran.stderr).decode()}")
        return ran.stdout

    def add_song(self, user: str, room: str, period: int) -> None:
        name = f"songs/sawtooth-{period}.wav"
        with wave.open(str(self.root / name), "wb") as song:
            song.setparams((1, 2, 8000, 0, "NONE", ""))
            song.writeframes(b"".join(bytes([0, n % period]) for n in range(16000)))
        self.jam(user, "add", room, name)


def wait_for(what: str, is_there: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 60
    while not is_there():
        if time.monotonic() > deadline:
            sys.exit(f"compat: timed out waiting for {what}")
        time.sleep(0.1)


def register(site: Site) -> None:
    (site.root / "password").write_text(f"{PASSWORD_TEXT}\n")
    wait_for("the claim", (site.root / "data/claim").exists)
    site.jam("ann", "register", "ann", "--invite-file=data/claim", "--device=laptop", *PASSWORD)
    for user in ("bob", "eve"):
        link = site.jam("ann", "people", "invite")[-1]["link"]
        site.jam(user, "register", user, "--invite", link, "--device=phone", *PASSWORD)
    web_login.Browser(site.listen, "bob", PASSWORD_TEXT).link(PASSWORD_TEXT)


def set_rules(site: Site, room: str) -> None:
    site.jam("ann", "role", room, "bob", "dj")
    site.jam("ann", "ban", room, "eve")
    site.jam("ann", "room", room, "fair-turns", "on")
    site.jam("ann", "room", room, "waiting", "3")
    site.jam("ann", "note", room, "1", "the first song")
    site.jam("ann", "repeat", room, "all")
    site.jam("ann", "invite", room)


def populate(site: Site) -> list[Json]:
    """Leaves a snapshot with log entries after it. Returns queries and their answers."""
    has_accounts = has_command(site.programs, ("jam", "register"))
    if has_accounts:
        register(site)
    friday = site.jam("ann", "create", "Friday")[-1]["room"]
    site.add_song("ann", friday, 16)
    site.add_song("bob", friday, 20)
    if has_accounts:
        set_rules(site, friday)
    site.jam("ann", "cluster", "snapshot")
    kitchen = site.jam("bob", "create", "Kitchen")[-1]["room"]
    site.add_song("bob", kitchen, 25)
    site.jam("bob", "rename", kitchen, "Küche")
    site.jam("ann", "seek", friday, "1")
    queries = [("ann", "status", friday), ("ann", "queue", friday), ("bob", "status", kitchen)]
    asked: list[tuple[str, ...]] = [*queries]
    if has_accounts:
        site.jam("bob", "room", kitchen, "access", "private")
        asked += [("ann", "room", friday), ("bob", "room", kitchen), ("ann", "people")]
        asked += [("ann", "whoami"), ("bob", "whoami"), ("bob", "queue")]
    wait_for("the saved clock", (site.root / "data/clock.json").exists)
    if has_command(site.programs, ("jam", "cluster", "backup")):
        site.jam("ann", "cluster", "backup", "backup.jam", "--songs")
    return [{"user": it[0], "words": it[1:], "lines": site.jam(*it)} for it in asked]


def record(programs: Path, folder: Path) -> None:
    with tempfile.TemporaryDirectory() as temporary:
        site = Site(programs, Path(temporary))
        (site.root / "songs").mkdir()
        with web_login.provider() as issuer, site.start(issuer) as node:
            try:
                answers = populate(site)
                identity = json.loads(site.run("bob", "me", "export"))["identity"]
            finally:
                # As in a crash, the last entries are only in the journal.
                node.kill()
        folder.mkdir(parents=True)
        with tarfile.open(folder / "stored.tar.gz", "w:gz") as archive:
            archive.add(site.root, ".")
    (folder / "identity.json").write_text(json.dumps(identity, indent=1) + "\n")
    (folder / "answers.json").write_text(json.dumps(answers, indent=1) + "\n")
