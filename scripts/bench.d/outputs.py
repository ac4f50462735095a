"""How far apart two players start, and how soon `jam play` is heard after a pause that released the device."""

import argparse
import json
import math
import socket
import statistics
import struct
import subprocess
import tempfile
import time
import wave
from array import array
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from sound_servers import RATE, TIMEOUT_SECS, SoundServer, private_environment, running, wait

VIRTUAL = "Virtual card"
# The song is a quiet hum with a click at this interval, so a skew of up to half of it can be measured.
CLICK_FRAMES = RATE // 4
SONG_SECS = 60
# Players release their device after 30 s.
PAUSE_SECS = 33
WITHIN_US = 500


def write_song(path: Path) -> None:
    hum = (500 * math.sin(2 * math.pi * 200 * frame / RATE) for frame in range(CLICK_FRAMES))
    click = (20_000 * math.exp(-(((frame - 100) / 4) ** 2)) for frame in range(CLICK_FRAMES))
    piece = array("h", (round(a + b) for a, b in zip(hum, click, strict=True)))
    with wave.open(str(path), "wb") as song:
        song.setparams((1, 2, RATE, 0, "NONE", ""))
        song.writeframes(piece.tobytes() * (SONG_SECS * RATE // CLICK_FRAMES))


def click_ns(samples: "array[int]") -> float:
    """When the first click comes, from the start of the samples."""
    piece = samples[:CLICK_FRAMES]
    if max(piece) < 2000:
        raise SystemExit("outputs: a player was silent")
    return piece.index(max(piece)) * 1e9 / RATE


class Recording:
    """What a virtual card has played."""

    def __init__(self, path: Path) -> None:
        with wave.open(str(path)) as file:
            self.samples = array("h", file.readframes(file.getnframes()))[:: file.getnchannels()]
        frame, at_ns = struct.unpack_from("<QQ", Path(f"{path}.idx").read_bytes())
        self.start_ns: float = at_ns - frame * 1e9 / RATE

    def since(self, at_ns: int) -> "array[int]":
        return self.samples[round((at_ns - self.start_ns) * RATE / 1e9) :]


class Output:
    """One kind of output, with a room of its own."""

    def __init__(self, kind: str, jam: list[object], folder: Path, stack: ExitStack) -> None:
        self.kind = kind
        self.jam = jam
        self.home = folder / kind.split()[0]
        self.server = None if kind == VIRTUAL else SoundServer(kind, self.home, stack)
        self.env = self.server.env if self.server else private_environment(self.home)
        self.room = json.loads(self.run("create", kind).splitlines()[-1])["room"]
        self.run("add", self.room, folder / "song.wav")
        # A seek would break the clicks' interval, and the players could then be compared at different clicks.
        self.run("repeat", self.room, "one")
        self.skews_us: list[float] = []
        self.wakes_ms: list[float] = []

    def run(self, *words: object) -> bytes:
        return subprocess.check_output(list(map(str, [*self.jam, *words])), env=self.env, stdin=subprocess.DEVNULL)

    @contextmanager
    def players(self, *names: str) -> Iterator[None]:
        """Plays the song, and waits until these players sound."""
        self.run("play", self.room)
        with ExitStack() as stack:
            traces = [self.home / f"{name}.trace" for name in names]
            for trace in traces:
                trace.write_text("")
                output = "default" if self.server else f"wav:{trace.with_suffix('.wav')}"
                flags = ["--headless", "--no-normalize", "--quality=original", f"--output={output}", f"--trace={trace}"]
                folders = [f"--state-dir={trace}.state", f"--cache-dir={trace}.cache"]
                stack.enter_context(running([*self.jam, *folders, "join", self.room, *flags], self.env))
            wait("the players", lambda: all('"playing"' in trace.read_text() for trace in traces))
            yield

    def measure_start(self) -> None:
        """The skew within the first second in which both sound."""
        with self.players("ann", "bob"):
            if self.server:
                # One recording has both players, each on a channel.
                for stream, volumes in zip(self.server.streams(), [("100%", "0%"), ("0%", "100%")], strict=True):
                    self.server.pactl("set-sink-input-volume", stream, *volumes)
                with self.server.recording() as read:
                    read(0.2)
                    both = array("h", read(0.3))
                channels = [both[0::2], both[1::2]]
            else:
                from_ns = time.monotonic_ns() + 200_000_000
                time.sleep(0.7)
        if not self.server:
            channels = [Recording(self.home / f"{name}.wav").since(from_ns) for name in ("ann", "bob")]
        interval_ns = CLICK_FRAMES * 1e9 / RATE
        self.skews_us.append(abs(math.remainder(click_ns(channels[0]) - click_ns(channels[1]), interval_ns)) / 1000)

    def measure_wake(self, player: ExitStack) -> None:
        """From the start of `jam play` to the first sound. A server's figure includes its recorder's 22 ms."""
        play = [*self.jam, "play", self.room]
        if self.server:
            with player, self.server.recording() as read:
                read(0.3)
                began = time.monotonic()
                with running(play, self.env):
                    while not any(read(0.005)) and time.monotonic() < began + TIMEOUT_SECS:
                        pass
                    self.wakes_ms.append((time.monotonic() - began) * 1000)
            return
        with player:
            began_ns = time.monotonic_ns()
            self.run("play", self.room)
            time.sleep(1.5)
        heard = Recording(self.home / "ann.wav").since(began_ns)
        self.wakes_ms.append(next(frame for frame, sample in enumerate(heard) if sample) * 1000 / RATE)

    def row(self) -> str:
        within = sum(skew <= WITHIN_US for skew in self.skews_us)
        skews = f"{statistics.median(self.skews_us):.0f} / {max(self.skews_us):.0f} µs"
        wakes = f"{statistics.median(self.wakes_ms):.0f} / {max(self.wakes_ms):.0f} ms" if self.wakes_ms else ""
        return f"| {self.kind} | {within} of {len(self.skews_us)} | {skews} | {wakes} |"


def measure_wakes(outputs: list[Output]) -> None:
    """All rooms wait out the same pause."""
    with ExitStack() as stack:
        players = [stack.enter_context(ExitStack()) for _ in outputs]
        for output, player in zip(outputs, players, strict=True):
            player.enter_context(output.players("ann"))
            output.run("pause", output.room)
        time.sleep(PAUSE_SECS)
        for output, player in zip(outputs, players, strict=True):
            output.measure_wake(player)


def wait_for_port(port: int) -> None:
    """`jam` gives up at once if nothing listens."""
    deadline = time.monotonic() + 30
    while time.monotonic() < deadline:
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) == 0:
                return
        time.sleep(0.05)
    raise TimeoutError("the node did not start")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, required=True)
    parser.add_argument("--dir", help="not used: the path of a socket must be short")
    parser.add_argument("--runs", type=int, default=20, help="how many starts")
    parser.add_argument("--pauses", type=int, default=3, help="how many long pauses")
    options = parser.parse_args()
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with tempfile.TemporaryDirectory() as name, ExitStack() as stack:
        folder = Path(name)
        write_song(folder / "song.wav")
        address = f"127.0.0.1:{port}"
        node = [options.bin / "jamd", "--id=1", f"--data={folder}/data", f"--listen={address}", f"--peers=1={address}"]
        stack.enter_context(running(node, private_environment(folder / "node")))
        wait_for_port(port)
        jam: list[object] = [options.bin / "jam", "--json", f"--servers={address}", "--deadline=30"]
        outputs = [Output(kind, jam, folder, stack) for kind in (VIRTUAL, "PulseAudio", "PipeWire")]
        for _ in range(options.runs):
            for output in outputs:
                output.measure_start()
        for _ in range(options.pauses):
            measure_wakes(outputs)
    print("| Output | Starts within 0.5 ms | Skew at the start, median / worst | Play after a pause, median / worst |")
    print("| --- | --- | --- | --- |")
    for output in outputs:
        print(output.row())


if __name__ == "__main__":
    main()
