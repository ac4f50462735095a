"""Jam and mpd behind the same few commands, for first_play.py. Each plays on a recording card."""

import json
import subprocess
import tempfile
import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import cards
from library_servers import Jam, Mpd, Server
from limits import Network
from loads import IDLE_CORES, IDLE_SECS, cpu_secs
from tones import Song

DEADLINE_SECS = 1800
# Playing and recording write less. A copy over a slow link writes more, but takes too little CPU time to show.
IDLE_BYTES_PER_SEC = 500_000
# The card takes only this format. The internal resampler is mpd's cheapest.
MPD_OUTPUT = """resampler {
plugin "internal"
}
audio_output {
type "alsa"
name "card"
format "48000:16:2"
mixer_type "none"
}
"""


@dataclass
class Site:
    """What a jukebox is made of. Its processes end when `stack` closes."""

    stack: ExitStack
    folder: Path
    programs: Path
    card: Path
    music: Path


def written_bytes(pid: int) -> int:
    return int(Path(f"/proc/{pid}/io").read_text().partition("wchar:")[2].split()[0])


class Jukebox(ABC):
    """It repeats the current song, until `shuffle` is called."""

    def __init__(self, site: Site) -> None:
        self.servers: list[Server] = []
        # The card writes in the player's audio thread, so it writes to memory.
        memory = site.stack.enter_context(tempfile.TemporaryDirectory(dir="/dev/shm"))
        self.recording = Path(memory, "card")
        settings = cards.environment(str(site.card), str(self.recording), ppm=0)["ALSA_CONFIG_PATH"]
        self.with_card = ["env", f"ALSA_CONFIG_PATH={settings}"]

    @abstractmethod
    def play(self, song: Song) -> None: ...

    @abstractmethod
    def shuffle(self, album: str) -> None: ...

    @abstractmethod
    def skip(self) -> None: ...

    def wait(self, what: str, is_done: Callable[[], object]) -> None:
        """Polls at a tenth of the time that has passed. No figure depends on that, because the card has the times."""
        began = time.monotonic()
        while not is_done():
            for server in self.servers:
                if server.process.poll() is not None:
                    log = (server.folder / "log").read_text()
                    raise SystemExit(f"first-play: {server.folder.name} has ended: {log[-2000:]}")
            waited_secs = time.monotonic() - began
            if waited_secs > DEADLINE_SECS:
                raise SystemExit(f"first-play: timed out waiting for {what}")
            time.sleep(max(0.05, waited_secs / 10))

    def settle(self) -> None:
        """Waits until no process has background work left."""
        pids = [server.process.pid for server in self.servers]
        deadline = time.monotonic() + DEADLINE_SECS
        while time.monotonic() < deadline:
            cpu_before = {pid: cpu_secs(pid) for pid in pids}
            bytes_before = sum(map(written_bytes, pids))
            time.sleep(IDLE_SECS)
            cores = max(cpu_secs(pid) - cpu_before[pid] for pid in pids) / IDLE_SECS
            bytes_per_sec = (sum(map(written_bytes, pids)) - bytes_before) / IDLE_SECS
            if cores < IDLE_CORES and bytes_per_sec < IDLE_BYTES_PER_SEC:
                return
        raise SystemExit(f"first-play: the background work had not ended after {DEADLINE_SECS} s")


class JamJukebox(Jukebox):
    """Nodes, of which the first has the music and leads, and one listener."""

    def __init__(self, site: Site, nodes: list[Jam], network: Network | None = None) -> None:
        super().__init__(site)
        node_flags: list[str] = []
        self.client = [str(site.programs / "jam"), "--json", f"--deadline={DEADLINE_SECS}"]
        self.client += [f"--servers={','.join(node.address for node in nodes)}"]
        self.client += [f"--state-dir={site.folder}/state", f"--cache-dir={site.folder}/cache"]
        if network:
            for name in "token", "peer-token":
                (site.folder / name).write_text(f"the-{name}-of-this-benchmark")
                node_flags.append(f"--{name}-file={site.folder / name}")
            node_flags.append("--insecure-listen")
            self.client = [*network.switch.wrapper, *self.client, f"--token-file={site.folder}/token"]

        for node in nodes:
            node.start(site.programs, nodes, site.music if node is nodes[0] else None, *node_flags)
        self.servers += nodes
        self.wait("the nodes", self.are_nodes_ready)
        self.wait("the scan", lambda: self.has_scanned(len(list(site.music.glob("*/*")))))
        if self.run("cluster", "status")["leader"] != 1:
            self.run("cluster", "transfer", "1")
        self.run("create", "Bench")
        self.run("repeat", "one")

        listener = Server(site.stack, site.folder / "listener")
        listener.spawn(*self.with_card, *self.client, "join", "--headless", "--host=alsa")
        self.servers.append(listener)
        self.wait("the listener", lambda: self.run("status")["listeners"])

    def run(self, *words: str) -> Any:
        done = subprocess.run([*self.client, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True)
        if done.returncode:
            raise SystemExit(f"first-play: jam {' '.join(words)} failed: {done.stdout}{done.stderr}")
        return json.loads(done.stdout.splitlines()[-1])

    def are_nodes_ready(self) -> bool:
        """Until one listens, the answer is an error."""
        done = subprocess.run([*self.client, "cluster", "status"], stdin=subprocess.DEVNULL, capture_output=True)
        nodes = json.loads(done.stdout.splitlines()[-1]).get("nodes", [])
        return bool(nodes) and all(node.get("ready") for node in nodes)

    def has_scanned(self, songs: int) -> bool:
        status = self.run("library", "status")
        return status["items"] == songs and not status["scanning"]

    def play(self, song: Song) -> None:
        self.run("play", "--find", song.title)

    def shuffle(self, album: str) -> None:
        self.run("repeat", "off")
        self.run("play", "--shuffle", "--find", album)

    def skip(self) -> None:
        self.run("skip")


class MpdJukebox(Jukebox):
    def __init__(self, site: Site, wrapper: list[str]) -> None:
        super().__init__(site)
        self.mpd = Mpd(site.stack, site.folder / "mpd")
        self.mpd.wrapper = [*wrapper, *self.with_card]
        self.mpd.start(site.music, MPD_OUTPUT)
        self.servers.append(self.mpd)
        self.mpd.wait(self.mpd.is_idle)
        self.mpd.ask("repeat 1")
        self.mpd.ask("single 1")

    def play(self, song: Song) -> None:
        entry = self.mpd.ask(f'addid "{song.path}"')["Id"]
        self.mpd.ask(f"playid {entry}")

    def shuffle(self, album: str) -> None:
        for command in "repeat 0", "single 0", "clear", f'add "{album}"', "shuffle", "play 0":
            self.mpd.ask(command)

    def skip(self) -> None:
        self.mpd.ask("next")
