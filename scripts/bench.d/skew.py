"""How far apart players sounded, from the song positions that jam-ear finds in their recordings."""

import json
import statistics
import struct
import subprocess
import wave
from collections.abc import Iterable
from itertools import combinations
from pathlib import Path

RATE = 48_000
# As in `jam-ear --positions`.
STEP_NS = 25_000_000
WINDOW_NS, HOP_NS = 250_000_000, 125_000_000
# Players that are further apart do not count as playing together.
SKEW_US_MAX = 500_000
# By instant, the time less the song position in µs. It is constant while a player keeps perfect time.
Phases = dict[int, float]
# Its middle, and the skew in µs of each pair that played together. Positive: the first of the pair is late.
Window = tuple[int, dict[str, float]]


def phases(ear: str, song: str, runs: Iterable[tuple[int, float, bytes]], folder: str) -> Phases:
    """`runs` has the start, the true rate and the mono samples of each time that a card ran."""
    files = []
    for start_ns, rate, samples in runs:
        if (frames := len(samples) // 2) > RATE // 50:
            files.append(f"{folder}/{start_ns}.wav")
            with wave.open(files[-1], "wb") as file:
                file.setparams((1, 2, RATE, 0, "NONE", ""))
                file.writeframes(samples)
            index = struct.pack("<4Q", 0, start_ns, frames, start_ns + round(frames * 1e9 / rate))
            Path(f"{files[-1]}.idx").write_bytes(index)
    found = subprocess.check_output([ear, "--positions", "--song", song, "--heard", *files]) if files else b""
    return {at: at / 1e3 - secs * 1e6 for line in found.splitlines() for at, secs in json.loads(line)}


def skew_us(a: Phases, b: Phases, from_ns: int, length_ns: int) -> float | None:
    """The mean over a span, if both played for at least half of it."""
    instants = range(from_ns + -from_ns % STEP_NS, from_ns + length_ns, STEP_NS)
    skews = [a[at] - b[at] for at in instants if at in a and at in b and abs(a[at] - b[at]) < SKEW_US_MAX]
    return statistics.fmean(skews) if 2 * len(skews) >= len(instants) else None


def windows(players: dict[str, Phases], end_ns: int) -> list[Window]:
    """From when the last player is first heard."""
    begin_ns, found = max(min(player, default=end_ns) for player in players.values()), []
    for at in range(begin_ns, end_ns - WINDOW_NS, HOP_NS):
        skews = {f"{a}-{b}": skew_us(players[a], players[b], at, WINDOW_NS) for a, b in combinations(players, 2)}
        found.append((at + WINDOW_NS // 2, {pair: us for pair, us in skews.items() if us is not None}))
    return found


def back_within_100_us(player: Phases, others: list[Phases], from_ns: int, end_ns: int) -> float | None:
    """Seconds until a player is that close to the others, and stays so up to the 20th second; None if it never is."""
    back_secs, length_ns = None, WINDOW_NS // 2
    for at in reversed(range(from_ns, min(end_ns, from_ns + 20 * 10**9) - length_ns, 2 * STEP_NS)):
        skews = [skew_us(player, other, at, length_ns) for other in others]
        if any(us is None or abs(us) > 100 for us in skews):
            break
        if at + -at % STEP_NS in player:
            back_secs = (at - from_ns) / 1e9
    return back_secs
