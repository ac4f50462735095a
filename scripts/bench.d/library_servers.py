"""Jam, mpd and Meilisearch for the benchmarks. Each runs until its ExitStack closes."""

import http.client
import json
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

Song = dict[str, Any]
RESULTS = 20
WAIT_SECS_MAX = 3600
NO_OUTPUT = 'audio_output {\ntype "null"\nname "none"\n}\n'


@contextmanager
def running(command: list[str], folder: Path) -> Iterator[subprocess.Popen[bytes]]:
    with (folder / "log").open("a") as log, subprocess.Popen(command, cwd=folder, stdout=log, stderr=log) as process:
        try:
            yield process
        finally:
            process.terminate()


class Server:
    """A process with a folder and a port of its own."""

    def __init__(self, stack: ExitStack, folder: Path) -> None:
        folder.mkdir()
        self.stack, self.folder = stack, folder
        with socket.create_server(("127.0.0.1", 0)) as unused:
            self.port: int = unused.getsockname()[1]
        self.address = f"127.0.0.1:{self.port}"
        self.http = http.client.HTTPConnection(self.address, timeout=WAIT_SECS_MAX)
        # A command that replaces itself with the server.
        self.wrapper: list[str] = []

    def spawn(self, *command: str) -> None:
        self.process = self.stack.enter_context(running([*self.wrapper, *command], self.folder))

    def call(self, path: str, message: object = None, method: str = "POST") -> bytes:
        try:
            body = None if message is None else json.dumps(message).encode()
            self.http.request(method if body else "GET", path, body, {"Content-Type": "application/json"})
            response = self.http.getresponse()
            answer = response.read()
        except OSError:
            self.http.close()
            raise
        if response.status >= 300:
            raise OSError(f"{path}: {response.status} {answer!r}")
        return answer

    def wait(self, is_done: Callable[[], object]) -> None:
        """Polls at 2 % of the time that has passed, which bounds both the error and the load."""
        began = time.monotonic()
        while self.process.poll() is None and time.monotonic() < began + WAIT_SECS_MAX:
            with suppress(OSError):
                if is_done():
                    return
            time.sleep(max(0.01, (time.monotonic() - began) / 50))
        raise SystemExit(f"library: {self.folder.name} failed: {(self.folder / 'log').read_text()[-2000:]}")

    def memory_mb(self, field: str = "VmRSS") -> float:
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.partition(f"{field}:")[2].split()[0]) * 1024 / 1e6


class Jam(Server):
    def use_client(self, programs: Path, *connection: str) -> None:
        self.client = [str(programs / "jam"), *connection, "--json", "--deadline=120"]
        self.client += [f"--state-dir={self.folder}/state", f"--cache-dir={self.folder}/cache"]

    def start(self, programs: Path, peers: list["Jam"], music: Path | None, *more: str) -> None:
        self.use_client(programs, f"--servers={self.address}")
        members = ",".join(f"{number}={peer.address}" for number, peer in enumerate(peers, 1))
        flags = [f"--id={peers.index(self) + 1}", f"--listen={self.address}", f"--peers={members}", "--data=data"]
        self.spawn(str(programs / "jamd"), *flags, *more, *([f"--music={music}"] if music else []))

    def stop(self) -> None:
        self.http.close()
        self.process.terminate()
        self.process.wait()

    def run(self, *words: str) -> Any:
        self.http.close()
        done = subprocess.run([*self.client, *words], capture_output=True, text=True)
        if done.returncode:
            raise SystemExit(f"library: jam {' '.join(words)} failed: {done.stdout}{done.stderr}")
        return json.loads(done.stdout.splitlines()[-1])

    def is_ready(self) -> bool:
        return bool(self.call("/readyz"))

    def scanned(self) -> int:
        """The number of songs, or 0 during a scan."""
        status = json.loads(self.call("/web/api/Sources/Status", {}))
        return 0 if status["scanning"] else int(status["items"])

    def search(self, words: str) -> list[Song]:
        return list(json.loads(self.call("/web/api/Catalog/Search", {"words": words, "limit": RESULTS}))["rows"])


class Mpd(Server):
    def start(self, music: Path, output: str = NO_OUTPUT) -> None:
        """`output` is the part of the configuration that says where the sound goes."""
        settings = {
            "music_directory": music,
            "db_file": self.folder / "db",
            "bind_to_address": "127.0.0.1",
            "port": self.port,
            "zeroconf_enabled": "no",
        }
        lines = [f'{name} "{value}"' for name, value in settings.items()]
        (self.folder / "mpd.conf").write_text("\n".join([*lines, output]))
        self.spawn("mpd", "--no-daemon", "--stderr", str(self.folder / "mpd.conf"))

    def ask(self, command: str) -> dict[str, str]:
        answer = {}
        with socket.create_connection(("127.0.0.1", self.port)) as connection, connection.makefile() as lines:
            connection.sendall(f"{command}\n".encode())
            for line in lines:
                if line.startswith("ACK"):
                    raise SystemExit(f"bench: mpd refused {command}: {line}")
                if line == "OK\n":
                    break
                name, _, value = line.strip().partition(": ")
                answer[name] = value
        return answer

    def is_idle(self) -> bool:
        return "updating_db" not in self.ask("status")


class Meilisearch(Server):
    def start(self, program: str, songs: list[Song]) -> None:
        flags = ["--no-analytics", "--log-level=WARN", "--http-payload-size-limit=1000000000"]
        self.spawn(program, f"--http-addr={self.address}", *flags)
        self.wait(lambda: self.call("/health"))
        self.call("/indexes/songs/settings", {"searchableAttributes": ["title", "artist", "album"]}, "PATCH")
        task = f"/tasks/{json.loads(self.call('/indexes/songs/documents?primaryKey=id', songs))['taskUid']}"
        self.wait(lambda: json.loads(self.call(task))["finishedAt"])
        if error := json.loads(self.call(task))["error"]:
            raise SystemExit(f"library: Meilisearch did not index the songs: {error}")

    def search(self, words: str) -> list[Song]:
        return list(json.loads(self.call("/indexes/songs/search", {"q": words, "limit": RESULTS}))["hits"])
