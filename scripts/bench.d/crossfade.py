"""A terminal's CPU time with the crossfade off and on. Two rooms play the same MP3s at the same time.

The measured time holds one fade. By default that is the longest fade in songs of under three minutes, so an ordinary
evening has less fading.
"""
# mypy: allow-untyped-calls

import argparse
import ctypes
import statistics
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any

from bridged import Process, Rig
from piped import FFMPEG
from players import wait_for

# A player keeps the next song ready, so the second song needs a successor.
SONGS = 3
SONG_RATE = 44100
# The measurement begins a fade's length and this much after the start, and so ends this long after the fade.
MARGIN_SECS = 5


def write_song(folder: str, number: int, secs: int) -> str:
    song = f"{folder}/song{number}.mp3"
    noise = f"anoisesrc=color=pink:sample_rate={SONG_RATE}:duration={secs}:seed={number}"
    subprocess.run([*FFMPEG, "-f", "lavfi", "-i", noise, "-ac", "2", "-b:a", "192k", song], check=True)
    return song


def cpu_secs(process: Process) -> float:
    """Linux has a clock for the CPU time of each process, which is finer than the ticks in /proc."""
    clock = ctypes.c_int()
    if ctypes.CDLL(None).clock_getcpuclockid(process.pid, ctypes.byref(clock)) != 0:
        raise SystemExit("a player has ended")
    return time.clock_gettime(clock.value)


class Room:
    """A room with one player, which has a cache of its own."""

    def __init__(self, rig: Rig, name: str, songs: list[str]) -> None:
        self.rig = rig
        self.code = rig.cluster.command("create", name)["room"]
        self.command("add", *songs)

        home = Path(rig.folder, name)
        jam = [f"{rig.cluster.bin}/jam", "--servers", rig.cluster.servers]
        jam += ["--state-dir", f"{home}/state", "--cache-dir", f"{home}/cache"]
        self.player = rig.start(name, [*jam, "join", self.code, "--headless", "--host=alsa"])
        wait_for(lambda: self.command("status")["listeners"], f"nobody has joined {name}", poll_secs=0.3)

    def command(self, *words: str) -> dict[str, Any]:
        result: dict[str, Any] = self.rig.cluster.command("--room", self.code, *words)
        return result

    def secs_into(self, title: str) -> float:
        """Fails unless the player plays this song."""
        status = self.command("status")
        states = [listener["state"] for listener in status["listeners"]]
        if status["title"] != title or states != ["playing"]:
            raise SystemExit(f"the room is at {status['title']} instead of {title}, and its player is {states}")
        return float(status["frame"]) / SONG_RATE


def measure(rig: Rig, options: argparse.Namespace) -> list[float]:
    """The percentage of a core without fades, and with them."""
    songs = [write_song(rig.folder, number, options.secs + options.fade_secs) for number in range(SONGS)]
    rig.start_nodes()
    gapless = Room(rig, "gapless", songs)
    fading = Room(rig, "fading", songs)
    fading.command("room", "crossfade", str(options.fade_secs))

    rooms = [gapless, fading]
    for room in rooms:
        room.command("play")
    time.sleep(options.fade_secs + MARGIN_SECS)
    before = [cpu_secs(room.player) for room in rooms]
    time.sleep(options.secs)
    used = [cpu_secs(room.player) - secs for room, secs in zip(rooms, before, strict=True)]

    # A fade starts the second song early.
    gapless_secs = gapless.secs_into("song1")
    if fading.secs_into("song1") - gapless_secs < options.fade_secs / 2:
        raise SystemExit("the room has not faded")
    return [100 * secs / options.secs for secs in used]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--card", required=True, help="the card's library")
    parser.add_argument("--bin", required=True)
    for name, default in ("secs", 150), ("fade-secs", 12), ("runs", 1):
        parser.add_argument(f"--{name}", type=int, default=default, help=f"default: {default}")
    options = parser.parse_args()
    if options.secs < 2 * options.fade_secs + MARGIN_SECS:
        parser.error(f"--secs must be at least twice --fade-secs, plus {MARGIN_SECS}")

    runs = []
    for _ in range(options.runs):
        # The cards write in the players' audio threads, so they write to memory.
        with (
            tempfile.TemporaryDirectory(dir="/dev/shm") as folder,
            Rig(options.bin, options.card, folder, song_secs=1, nodes=1) as rig,
        ):
            runs.append(measure(rig, options))

    off, on = (statistics.median(side) for side in zip(*runs, strict=True))
    print(f"| median of {len(runs)} × {options.secs} s | off | one fade of {options.fade_secs} s | ratio |")
    print("| --- | --- | --- | --- |")
    print(f"| a player's CPU, % of a core | {off:.2f} | {on:.2f} | {on / off:.2f} |")


if __name__ == "__main__":
    main()
