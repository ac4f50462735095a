"""Tiny FLAC (RFC 9639) and PNG files.

A real encoder would need minutes and gigabytes for three days of sound. Here each FLAC frame is one note: a linear
predictor that rings like a damped oscillator, with no residual. Half a second takes about 25 bytes.
"""

import colorsys
import math
import random
import struct
import zlib
from functools import cache

RATE_HZ = 8000
NOTES_PER_SEC = 2
BLOCK_SAMPLES = RATE_HZ // NOTES_PER_SEC
PENTATONIC_HZ = [220 * 2 ** (octave + step / 12) for octave in range(2) for step in (0, 3, 5, 7, 10)]
PEAK = 12_000
# For each sample. A note ends 26 dB below its peak.
DECAY = 0.99925
COEFFICIENT_SHIFT = 13
COVER_PIXELS = 300


def flac(seed: str, secs: int, tags: dict[str, str]) -> bytes:
    """A melody that `seed` decides, in 16-bit mono."""
    info = pack((BLOCK_SAMPLES, 16), (BLOCK_SAMPLES, 16), (0, 48), (RATE_HZ, 20), (0, 3), (15, 5), (secs * RATE_HZ, 36))
    info += bytes(16)  # The MD5 sum is unknown.
    fields = [f"{name}={value}".encode() for name, value in tags.items()]
    comments = struct.pack("<II", 0, len(fields)) + b"".join(struct.pack("<I", len(it)) + it for it in fields)
    head = b"fLaC" + pack((0, 8), (len(info), 24)) + info + pack((0x84, 8), (len(comments), 24)) + comments
    melody = random.Random(seed).choices(PENTATONIC_HZ, k=secs * NOTES_PER_SEC)
    return head + b"".join(frame(number, hz) for number, hz in enumerate(melody))


@cache
def frame(number: int, hz: float) -> bytes:
    # A stated block size, 8 kHz, mono, 16 bits. Frame numbers are coded like UTF-8.
    header = b"\xff\xf8\x74\x08" + chr(number).encode() + pack((BLOCK_SAMPLES - 1, 16))
    angle, one = math.tau * hz / RATE_HZ, 1 << COEFFICIENT_SHIFT
    subframe = pack(
        (0x42, 8),  # A linear predictor of order 2, and its two warm-up samples.
        (0, 16),
        (round(PEAK * math.sin(angle)), 16),
        (14, 4),  # Coefficients of 15 bits.
        (COEFFICIENT_SHIFT, 5),
        (round(2 * DECAY * math.cos(angle) * one), 15),
        (round(-DECAY * DECAY * one), 15),
        (0, 6),  # One partition, escaped, with residuals of 0 bits.
        (15, 4),
        (0, 5),
    )
    body = header + crc(header, 0x107, 8) + subframe
    return body + crc(body, 0x18005, 16)


def pack(*fields: tuple[int, int]) -> bytes:
    """Pairs of a value and its width in bits, big-endian and padded to a whole byte."""
    packed = length = 0
    for value, width in fields:
        packed, length = packed << width | value % (1 << width), length + width
    return (packed << -length % 8).to_bytes((length + 7) // 8, "big")


def crc(data: bytes, polynomial: int, width: int) -> bytes:
    rest = int.from_bytes(data, "big") << width
    while (excess := rest.bit_length() - width) > 0:
        rest ^= polynomial << (excess - 1)
    return pack((rest, width))


def png(seed: str) -> bytes:
    """Bands of colours that `seed` decides."""
    hue = random.Random(seed).random()
    rows = b""
    for band in range(6):
        pixel = bytes(round(255 * it) for it in colorsys.hls_to_rgb(hue + band / 20, 0.7 - band / 10, 0.7))
        rows += (b"\0" + pixel * COVER_PIXELS) * (COVER_PIXELS // 6)
    header = struct.pack(">IIBBBBB", COVER_PIXELS, COVER_PIXELS, 8, 2, 0, 0, 0)
    chunks = (b"IHDR" + header, b"IDAT" + zlib.compress(rows), b"IEND")
    return b"\x89PNG\r\n\x1a\n" + b"".join(pack((len(it) - 4, 32)) + it + pack((zlib.crc32(it), 32)) for it in chunks)
