"""Makes songs, has ffmpeg level, trim and fade them, and compares a recording with the result."""

import re
import subprocess
from dataclasses import dataclass
from pathlib import Path

import numpy as np
from heard import RATE
from piped import FFMPEG

# Jam's rules: songs are brought to this loudness as far as their peaks allow, and what is far below it is silence.
TARGET_LUFS = -18
PEAK_DB_MAX = -1
SILENCE_BELOW_DB = 40

# A piece of a real song begins after its introduction.
EXCERPT_FROM_SECS = 30
WINDOW_FRAMES = RATE // 10
# How far a player may have moved since the previous window.
SEARCH_FRAMES = RATE // 25
# A shift by a fraction of a frame rings at the ends of a piece.
MARGIN_FRAMES = 256
# The error in a quiet passage is measured against this share of the usual level.
QUIET_SHARE = 0.3


@dataclass
class Recipe:
    title: str
    silence_before_secs: float
    audible_secs: int
    silence_after_secs: float
    gain_db: int


def write_song(recipe: Recipe, folder: str, seed: int, source: Path | None) -> str:
    """Pink noise or a piece of `source`, between two silences. It has no tags, so it is on no album."""
    if source:
        sound = ["-ss", str(EXCERPT_FROM_SECS), "-i", str(source)]
        filters = [f"aresample={RATE}"]
    else:
        sound = ["-f", "lavfi", "-i", f"anoisesrc=color=pink:sample_rate={RATE}:seed={seed}"]
        filters = ["highpass=80", "lowpass=4000", "lowpass=4000"]

    filters += [
        f"atrim=end_sample={recipe.audible_secs * RATE}",
        f"volume={recipe.gain_db}dB",
        f"adelay={round(recipe.silence_before_secs * RATE)}S:all=1",
        f"apad=pad_len={round(recipe.silence_after_secs * RATE)}",
    ]
    song = f"{folder}/{recipe.title}.wav"
    subprocess.run([*FFMPEG, *sound, "-af", ",".join(filters), "-ac", "2", "-map_metadata", "-1", song], check=True)
    return song


def is_long_song(path: Path) -> bool:
    """Whether ffmpeg can read the file, and it has enough sound for an excerpt."""
    command = ["ffprobe", "-v", "quiet", "-select_streams", "a:0", "-show_entries", "stream=duration", "-of", "csv=p=0"]
    printed = subprocess.run([*command, path], stdout=subprocess.PIPE, text=True).stdout
    secs = re.match(r"\d+", printed)
    return secs is not None and int(secs[0]) >= 2 * EXCERPT_FROM_SECS


def decode(*arguments: str) -> np.ndarray:
    """The stereo frames that ffmpeg makes with these arguments."""
    done = subprocess.run([*FFMPEG, *arguments, "-ac", "2", "-f", "f32le", "-"], stdout=subprocess.PIPE, check=True)
    return np.frombuffer(done.stdout, "<f4").reshape(-1, 2)


class Measured:
    """A song's gain and audible frames, by ffmpeg's measurement."""

    def __init__(self, song: str) -> None:
        command = ["ffmpeg", "-nostdin", "-nostats", "-i", song, "-af", "ebur128=peak=true", "-f", "null", "-"]
        summary = subprocess.run(command, capture_output=True, text=True, check=True).stderr.split("Summary:")[-1]
        lufs = float(re.search(r"I: +(\S+) LUFS", summary)[1])
        peak_db = float(re.search(r"Peak: +(\S+) dBFS", summary)[1])
        self.gain_db = min(TARGET_LUFS - lufs, PEAK_DB_MAX - peak_db)

        threshold = 10 ** ((lufs - SILENCE_BELOW_DB) / 20)
        audible = np.flatnonzero(np.abs(decode("-i", song)).max(axis=1) > threshold)
        self.audible = range(audible[0], audible[-1] + 1)


@dataclass
class Window:
    """A tenth of a second of a recording."""

    # Its start, in nanoseconds of CLOCK_MONOTONIC, and the position in the mix that it had then.
    at_ns: int
    frame: float
    # The level of its difference from the mix, relative to the mix.
    error_db: float

    def phase_us(self) -> float:
        """When the mix must have begun. Players that are in step have the same phase."""
        return self.at_ns / 1e3 - self.frame / RATE * 1e6


class Mix:
    """What a room should sound like, in mono and at the scale of a card's recording."""

    def __init__(self, songs: list[str], fade_secs: int) -> None:
        measured = [Measured(song) for song in songs]
        fade_frames = fade_secs * RATE
        graph = [
            f"[{index}]aformat=flt,atrim=start_sample={song.audible.start}:end_sample={song.audible.stop},"
            f"asetpts=N/SR/TB,volume={song.gain_db}dB[song{index}]"
            for index, song in enumerate(measured)
        ]

        mixed = "[song0]"
        for index in range(1, len(songs)):
            graph.append(f"{mixed}[song{index}]acrossfade=ns={fade_frames}:c1=qsin:c2=qsin[mix{index}]")
            mixed = f"[mix{index}]"

        inputs = [word for song in songs for word in ("-i", song)]
        self.samples = decode(*inputs, "-filter_complex", ";".join(graph), "-map", mixed).mean(axis=1) * 32768.0
        self.quiet_level = QUIET_SHARE * float(self.samples.std())

        starts = np.cumsum([len(song.audible) - fade_frames for song in measured])
        assert len(self.samples) == starts[-1] + fade_frames, "ffmpeg's mix has another length"
        self.fades = [range(start, start + fade_frames) for start in starts[:-1]]

    def fade_of(self, window: Window) -> int | None:
        """The index of the fade that the middle of a window lies in."""
        middle = round(window.frame) + WINDOW_FRAMES // 2
        return next((index for index, fade in enumerate(self.fades) if middle in fade), None)

    def compare(self, runs: list[tuple[int, float, np.ndarray]], from_ns: int, to_ns: int) -> list[Window]:
        """The windows of a card's runs between two instants. Only their timing is fitted, never their level."""
        windows = []
        for began_ns, rate, samples in runs:
            first = max(0, round((from_ns - began_ns) * rate / 1e9))
            end = min(len(samples), round((to_ns - began_ns) * rate / 1e9))
            sound = samples[first : max(first, end)].astype(float)
            if len(sound) < WINDOW_FRAMES:
                continue

            # From here on, the recording must follow the mix without leaving out or repeating anything.
            offset = self.locate(sound)
            for start in range(0, len(sound) - WINDOW_FRAMES + 1, WINDOW_FRAMES):
                frame, error_db = self.fit(sound[start : start + WINDOW_FRAMES], start + offset)
                windows.append(Window(began_ns + round((first + start) * 1e9 / rate), frame, error_db))
                if error_db < -10:
                    offset = round(frame) - start
        return windows

    def locate(self, sound: np.ndarray) -> int:
        """The frame of the mix at which `sound` begins. A card drifts, so only its first seconds are used."""
        return int(correlate(self.samples, sound[: 3 * RATE]).argmax())

    def fit(self, heard: np.ndarray, near: int) -> tuple[float, float]:
        """The frame at which a window begins, and its error."""
        nearby = self.piece(near - SEARCH_FRAMES, WINDOW_FRAMES + 2 * SEARCH_FRAMES)
        energies = np.concatenate([[0], np.cumsum(nearby**2)])
        distances = energies[WINDOW_FRAMES:] - energies[:-WINDOW_FRAMES] - 2 * correlate(nearby, heard)
        start = near - SEARCH_FRAMES + int(distances.argmin())

        # Gauss-Newton steps find the fraction of a frame, and the card's drift within the window.
        spectrum = np.fft.rfft(self.piece(start - MARGIN_FRAMES, WINDOW_FRAMES + 2 * MARGIN_FRAMES))
        radians = 2j * np.pi * np.fft.rfftfreq(WINDOW_FRAMES + 2 * MARGIN_FRAMES)
        inner = slice(MARGIN_FRAMES, -MARGIN_FRAMES)
        from_middle = np.linspace(-0.5, 0.5, WINDOW_FRAMES)
        shift = 0.0
        for _ in range(3):
            shifted = spectrum * np.exp(radians * shift)
            expected = np.fft.irfft(shifted)[inner]
            slope = np.fft.irfft(shifted * radians)[inner]
            slopes = np.stack([slope, slope * from_middle])
            steps = least_squares(slopes, heard - expected).clip(-2, 2)
            shift += steps[0]

        error = np.sqrt(np.mean((heard - expected - steps[0] * slopes[0] - steps[1] * slopes[1]) ** 2))
        return start + shift, float(20 * np.log10(error / max(expected.std(), self.quiet_level)))

    def piece(self, start: int, frames: int) -> np.ndarray:
        """Before and after the mix there is silence."""
        indexes = np.arange(start, start + frames)
        is_inside = (indexes >= 0) & (indexes < len(self.samples))
        return np.where(is_inside, self.samples.take(indexes, mode="clip"), 0).astype(float)


def least_squares(rows: np.ndarray, target: np.ndarray) -> np.ndarray:
    """The weights of the rows whose sum is nearest to `target`. `lstsq` uses threads, which crawl on a busy machine."""
    # The identity keeps this solvable in silence.
    products = np.einsum("ik,jk->ij", rows, rows) + np.identity(len(rows))
    return np.linalg.solve(products, np.einsum("ik,k->i", rows, target))


def correlate(long: np.ndarray, short: np.ndarray) -> np.ndarray:
    """The product of `short` with each piece of `long` that is as long."""
    size = 1 << len(long).bit_length()
    products = np.fft.irfft(np.fft.rfft(long, size) * np.fft.rfft(short, size).conj())
    return products[: len(long) - len(short) + 1]
