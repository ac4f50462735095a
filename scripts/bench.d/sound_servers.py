"""A private PulseAudio or PipeWire with one null sink, as in chaos/tests/sound/daemon.rs."""

import os
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

RATE = 48_000
TIMEOUT_SECS = 30
# What WirePlumber's policy needs to choose a default sink. Its full configuration would open the machine's cards.
COMPONENTS = """
wireplumber.components = [
  { name = libwireplumber-module-metadata, type = module }
  { name = libwireplumber-module-default-nodes, type = module }"""


def wait(what: str, is_done: Callable[[], object]) -> None:
    end = time.monotonic() + TIMEOUT_SECS
    while not is_done():
        if time.monotonic() > end:
            raise SystemExit(f"outputs: timed out waiting for {what}")
        time.sleep(0.02)


@contextmanager
def running(command: Sequence[object], env: dict[str, str], stdout: Any = None) -> Iterator[subprocess.Popen[bytes]]:
    quiet = subprocess.DEVNULL
    with subprocess.Popen(list(map(str, command)), env=env, stdin=quiet, stdout=stdout or quiet, stderr=quiet) as it:
        try:
            yield it
        finally:
            it.terminate()


def prefix(program: str) -> Path:
    """The `usr` folder of a program, which may be unpacked instead of installed."""
    return Path(shutil.which(program) or program).parent.parent


def private_environment(home: Path) -> dict[str, str]:
    """Leads a program to the server in `home`, and to no other."""
    home.mkdir()
    (home / "alsa.conf").write_text("pcm.default { type pulse }")
    (home / "client.conf").write_text("autospawn = no\n")
    env = {name: it for name, it in os.environ.items() if not name.startswith(("XDG_", "JAM_", "PULSE_", "PIPEWIRE_"))}
    return env | {
        "HOME": str(home),
        "XDG_RUNTIME_DIR": str(home),
        "PULSE_SERVER": f"unix:{home}/pulse/native",
        "PULSE_CLIENTCONFIG": f"{home}/client.conf",
        "ALSA_CONFIG_PATH": f"{home}/alsa.conf",
        "DBUS_SESSION_BUS_ADDRESS": "disabled:",
        "DBUS_SYSTEM_BUS_ADDRESS": "disabled:",
    }


class SoundServer:
    """Runs until `stack` is closed."""

    def __init__(self, kind: str, home: Path, stack: ExitStack) -> None:
        self.env = private_environment(home)
        self.stack = stack
        self.pids: list[int] = []
        sink = ["load-module", "module-null-sink", "sink_name=room", f"rate={RATE}"]
        if kind == "PipeWire":
            self.start_pipewire(home)
        else:
            self.start_pulseaudio()
            # Otherwise an idle null sink renders 2 s ahead and, unlike a card, does not take that back for a stream.
            sink.append("norewinds=1")
        wait(kind, lambda: self.pactl("info"))
        self.pactl(*sink)
        wait("the default sink", lambda: self.pactl("get-default-sink") == "room")
        for pid in self.pids:
            # As RealtimeKit does on a desktop, if this user may.
            subprocess.run(["chrt", "--all-tasks", "--rr", "--pid", "2", str(pid)], capture_output=True)

    def start(self, command: Sequence[object], **variables: str) -> None:
        self.pids.append(self.stack.enter_context(running(command, self.env | variables)).pid)

    def start_pipewire(self, home: Path) -> None:
        settings = str(prefix("pipewire") / "share/pipewire")
        self.start(["pipewire"], PIPEWIRE_CONFIG_DIR=settings)
        wait("PipeWire", (home / "pipewire-0").exists)
        data = prefix("wireplumber") / "share/wireplumber"
        policy = home / "policy.conf"
        policy.write_text((data / "policy.conf").read_text().replace("\nwireplumber.components = [", COMPONENTS))
        self.start(["wireplumber", "-c", policy], WIREPLUMBER_CONFIG_DIR=str(data), WIREPLUMBER_DATA_DIR=str(data))
        self.start(["pipewire-pulse"], PIPEWIRE_CONFIG_DIR=settings)

    def start_pulseaudio(self) -> None:
        patterns = ("lib/*/pulseaudio", "lib/*/pulseaudio/modules", "lib/pulse-*/modules")
        path = ":".join(str(folder) for pattern in patterns for folder in prefix("pulseaudio").glob(pattern))
        flags = ["-n", "--exit-idle-time=-1", "--load=module-native-protocol-unix", f"--dl-search-path={path}"]
        self.start(["pulseaudio", *flags], LD_LIBRARY_PATH=path)

    def pactl(self, *words: str) -> str:
        return subprocess.run(["pactl", *words], env=self.env, capture_output=True, text=True).stdout.strip()

    def streams(self) -> list[str]:
        return [line.split()[0] for line in self.pactl("list", "short", "sink-inputs").splitlines()]

    @contextmanager
    def recording(self) -> Iterator[Callable[[float], bytes]]:
        """Gives a function that returns the sink's next seconds, as 16-bit stereo."""
        command = ["parec", "--device=room.monitor", "--format=s16le", f"--rate={RATE}", "--latency-msec=22"]
        with running(command, self.env, subprocess.PIPE) as parec:
            pipe = parec.stdout
            assert pipe
            yield lambda secs: pipe.read(4 * round(secs * RATE))
