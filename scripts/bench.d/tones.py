"""Songs of real size that each have a tone of their own, and when a recording card played which."""
# mypy: allow-untyped-calls

import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import heard
import numpy as np

FFMPEG = ["ffmpeg", "-nostdin", "-v", "error"]
# An odd length, so that the repeats do not make a song's segments equal.
PIECE_SECS = 7.31
TONE_LEVEL = 0.2
BLOCK_FRAMES = heard.RATE * heard.BLOCK_NS // 10**9
# Each tone is one bin of a block's spectrum.
BIN_HZ = heard.RATE // BLOCK_FRAMES
FIRST_BIN = 5
# A block in which a song starts or ends can look like any tone, so a song must fill this many in a row.
STEADY_BLOCKS = 8


@dataclass(frozen=True)
class Format:
    extension: str
    rate: int
    flags: str
    # FLAC can't compress noise, so this sets its bit rate.
    noise_level: float


MP3 = Format("mp3", 44_100, "-b:a 256k", 2**-5)
CD_FLAC = Format("flac", 44_100, "-sample_fmt s16", 2**-8)
STUDIO_FLAC = Format("flac", 96_000, "-sample_fmt s32", 2**-9)


@dataclass(frozen=True)
class Song:
    title: str
    album: str
    format: Format
    secs: int
    # From 0. No two songs of a library have the same.
    tone: int

    @property
    def path(self) -> Path:
        """Within the music folder."""
        return Path(self.album, f"{self.title}.{self.format.extension}")

    def piece(self) -> bytes:
        """Stereo, as 32-bit floats."""
        frames = round(PIECE_SECS * self.format.rate)
        hertz = (FIRST_BIN + self.tone) * BIN_HZ
        tone = TONE_LEVEL * np.sin(2 * np.pi * hertz * np.arange(frames) / self.format.rate)
        noise = np.random.default_rng(self.tone).uniform(-1, 1, (frames, 2)) * self.format.noise_level
        return bytes((tone[:, None] + noise).astype("<f4").tobytes())

    def write(self, music: Path) -> None:
        """Repeats one piece. An MP3's frames are copied. FLAC numbers its frames, but is quick to encode again."""
        song = music / self.path
        song.parent.mkdir(parents=True, exist_ok=True)
        piece = song.with_stem("piece")
        raw = ["-f", "f32le", "-ar", str(self.format.rate), "-ac", "2", "-i", "-"]
        subprocess.run([*FFMPEG, *raw, *self.format.flags.split(), piece], input=self.piece(), check=True)

        codec = ["-c", "copy"] if self.format is MP3 else self.format.flags.split()
        tags = ["-metadata", f"title={self.title}", "-metadata", f"album={self.album}", "-metadata", "artist=Bench"]
        looped = ["-stream_loop", "-1", "-i", str(piece), "-t", str(self.secs)]
        subprocess.run([*FFMPEG, *looped, *codec, *tags, song], check=True)
        piece.unlink()


@dataclass(frozen=True)
class Onset:
    tone: int
    at_ns: int


def onsets(recording: Path, from_ns: int) -> Iterator[Onset]:
    """Each tone that has sounded since an instant, in order. The card may still be running."""
    samples_file = recording.with_suffix(".s16")
    if not samples_file.exists() or not samples_file.stat().st_size:
        return
    # The card also holds samples that have not sounded yet.
    now_ns = time.monotonic_ns()
    for start_ns, rate, samples in heard.runs(str(recording), partial(np.memmap, mode="r"))[0]:
        first, end = (max(0, round((ns - start_ns) * rate / 1e9)) for ns in (from_ns, now_ns))
        sounded = samples[first:end]
        blocks = sounded[: len(sounded) // BLOCK_FRAMES * BLOCK_FRAMES].reshape(-1, BLOCK_FRAMES)
        levels = np.abs(np.fft.rfft(blocks)) * 2 / BLOCK_FRAMES
        tones = np.where(levels.max(axis=1) > heard.LOUD, levels.argmax(axis=1) - FIRST_BIN, -1)

        changes = np.flatnonzero(np.diff(tones, prepend=-1, append=-1))
        for begin, until in zip(changes, changes[1:], strict=False):
            if tones[begin] >= 0 and until - begin >= STEADY_BLOCKS:
                yield Onset(int(tones[begin]), start_ns + round((first + begin * BLOCK_FRAMES) * 1e9 / rate))
