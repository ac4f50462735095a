"""The test song of sync.py, and what the sound cards wrote down: FILE.s16 and FILE.idx of each player."""
import numpy as np

RATE = 48000
LOUD = 30  # of 32768
# The noise is never silent for so long.
BLOCK_NS = 5_000_000


def write_song(raw: str, secs: int) -> None:
    """Stereo pink noise from 80 Hz to 8 kHz. It never repeats, so each piece has one position."""
    draws, hertz = np.random.default_rng(7), np.fft.rfftfreq(10 * RATE, 1 / RATE)
    levels = np.where((hertz > 80) & (hertz < 8000), 1 / np.sqrt(np.maximum(hertz, 80)), 0)
    with open(raw, "wb") as file:
        for _ in range(0, secs, 10):
            piece = np.fft.irfft(levels * np.exp(2j * np.pi * draws.random(len(hertz))))
            (piece / np.abs(piece).max() * 26000).astype("<i2").repeat(2).tofile(file)


def runs(base, load=np.fromfile):
    """(first_ns, frames a second, samples) of each time the card ran, and the instants at which it ran dry."""
    samples, found, dry_ns = load(base + ".s16", "<i2"), [], []
    for what, at, *words in map(str.split, open(base + ".idx")):
        if what == "start":
            found.append((int(at), float(words[0]), samples[int(words[1]) :]))
        elif found:
            # What was handed over and never sounded is left out.
            found[-1] = (*found[-1][:2], found[-1][2][: int(words[0])])
            if words[2] == "xrun":
                dry_ns.append(int(at))
    return found, dry_ns


def sounding(found):
    """The stretches (from_ns, to_ns) in which something sounded, in blocks of 5 ms."""
    stretches = []
    for at, rate, samples in found:
        block = round(rate * BLOCK_NS / 1e9)
        whole = len(samples) // block
        loud = np.abs(samples[: whole * block].astype(np.int32)).reshape(whole, block).max(axis=1, initial=0) > LOUD
        edges = np.flatnonzero(np.diff(np.concatenate([[False], loud, [False]])))
        for begin, end in edges.reshape(-1, 2):
            stretches.append((at + int(begin * block * 1e9 / rate), at + int(end * block * 1e9 / rate)))
    return stretches


def longest_gap_ms(stretches, from_ns, to_ns):
    """The longest time without sound between two instants; what a block of 5 ms hides counts as none."""
    heard = [(max(a, from_ns), min(b, to_ns)) for a, b in stretches if b > from_ns and a < to_ns]
    ends = [from_ns, *(b for _, b in heard)]
    starts = [*(a for a, _ in heard), to_ns]
    gap_ms = max((start - end) / 1e6 for start, end in zip(starts, ends))
    return gap_ms if gap_ms > 2 * BLOCK_NS / 1e6 else 0.0


def figures(values):
    if not len(values):
        return None
    sizes = np.abs(values)
    return {"median_us": float(np.median(sizes)), "p99_us": float(np.percentile(sizes, 99)), "max_us": float(sizes.max())}


def spreads(windows, pairs):
    """(instant, the worst pair's skew) of each window in which all played the same; None where they did not."""
    return [(at, max(map(abs, found.values())) if len(found) == pairs else None) for at, found in windows]


def phase_changes(windows, at_ns):
    """By player: how far its place in the song moved after an instant, of what it was in the five seconds before: at most, and at
    the end; µs."""
    changes = {}
    for pair in sorted({pair for _, found in windows for pair in found if pair.startswith("p0-")}):
        phase = [(at, found[pair]) for at, found in windows if pair in found]
        before = [us for at, us in phase if at_ns - 5e9 <= at <= at_ns - 0.2e9]
        after = [us - np.median(before) for at, us in phase if at > at_ns] if before else []
        if after:
            changes[pair[3:]] = {"max_us": float(np.max(np.abs(after))), "last_us": float(np.median(after[-40:]))}
    return changes
