"""A household's collection: songs of real size and sound in four formats, with tags and embedded covers.

Encoding thousands of songs would take hours. So each format is encoded once for each length, and a song is a copy with
other tags and with a few other bits of audio, which give it a fingerprint of its own.
"""

import argparse
import base64
import os
import random
import struct
import subprocess
import tempfile
import zlib
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import generated
from realistic import crc

RECORDINGS = Path("/usr/share/planetblupi/music")
# As long as the names of generated.py, so that replacing them moves nothing.
PLACEHOLDERS = {"title": "TITLE-GOES-IN", "artist": "ARTIST-GOESIN", "album": "ALBUM-GOES-IN"}
# The side of the cover for each of the three lengths.
COVER_SIDES = [1400, 1000, 600]
MP3_KBPS = 160
FLAC_BLOCK_FRAMES = 4096
REVERSED_BITS = bytes(int(f"{byte:08b}"[::-1], 2) for byte in range(256))


def vary_mp3(song: bytearray, number: int) -> None:
    """Writes the number into the private bits of the first frames."""
    at = 10 + sum(byte << 7 * place for place, byte in enumerate(reversed(song[6:10])))
    for bit in f"{number:024b}":
        song[at + 2] |= int(bit)
        padding = song[at + 2] >> 1 & 1
        at += 144_000 * MP3_KBPS // 44_100 + padding


def vary_aac(song: bytearray, number: int) -> None:
    """Overwrites the encoder's name, which is filler in the first packet."""
    at = song.index(b"Lavc", song.index(b"mdat"))
    song[at : at + 4] = number.to_bytes(4)


def vary_flac(song: bytearray, number: int) -> None:
    """Replaces the first frame with quiet noise (RFC 9639), and clears the frame sizes and the MD5 sum."""
    sync = b"\xff\xf8\xc9\x18"
    first = song.index(sync + b"\0")
    second = song.index(sync + b"\1", first)
    noise = struct.pack(f">{FLAC_BLOCK_FRAMES}h", *random.Random(number).randbytes(FLAC_BLOCK_FRAMES))
    frame = bytes(song[first : first + 6]) + 2 * (b"\2" + noise)
    song[first:second] = frame + crc(frame, 16, 0x8005)
    song[12:18] = bytes(6)
    song[26:42] = bytes(16)


def vary_ogg(song: bytearray, number: int) -> None:
    """Overwrites the last residue bits of the first page of audio, and renews the checksums up to there (RFC 3533)."""
    start = granule = 0
    while granule <= 0:
        granule, segments = struct.unpack_from("<q12xB", song, start + 6)
        body = start + 27 + segments
        end = body + sum(song[start + 27 : body])
        if granule > 0:
            song[end - 3 : end] = number.to_bytes(3)

        # Ogg's checksum is zlib's, with the bits in the opposite order and without the inversions.
        song[start + 22 : start + 26] = bytes(4)
        checksum = zlib.crc32(song[start:end].translate(REVERSED_BITS), 0xFFFFFFFF) ^ 0xFFFFFFFF
        song[start + 22 : start + 26] = checksum.to_bytes(4).translate(REVERSED_BITS)
        start = end


@dataclass(frozen=True)
class Format:
    extension: str
    # Of 25 albums. More FLAC would not fit in 30 GB.
    albums: int
    flags: str
    vary: Callable[[bytearray, int], None]


FORMATS = [
    Format("mp3", 14, f"-b:a {MP3_KBPS}k -id3v2_version 3", vary_mp3),
    Format("m4a", 6, "-b:a 128k -aac_coder fast -movflags +faststart", vary_aac),
    Format("ogg", 4, "-c:a libvorbis -q:a 4", vary_ogg),
    Format("flac", 1, f"-sample_fmt s16 -ch_mode indep -frame_size {FLAC_BLOCK_FRAMES}", vary_flac),
]


def ffmpeg(*words: str | Path) -> None:
    subprocess.run(["ffmpeg", "-nostdin", "-v", "error", *words], check=True)


def encode(kind: Format, variant: int, secs: int) -> bytes:
    """A song with placeholders for tags. Faint noise lies under it, so that every silence is a gap."""
    with tempfile.TemporaryDirectory() as work:
        cover = Path(work, "cover.jpg")
        side = COVER_SIDES[variant]
        ffmpeg("-f", "lavfi", "-i", f"mandelbrot=s={side}x{side},noise=alls=12", "-frames:v", "1", "-q:v", "5", cover)

        tags = PLACEHOLDERS | {"date": "1999", "genre": "Soundtrack"}
        picture = ["-map", "3", "-c:v", "copy", "-disposition:v", "attached_pic"]
        if kind.extension == "ogg":
            block = struct.pack(">II10s20xI", 3, 10, b"image/jpeg", cover.stat().st_size) + cover.read_bytes()
            tags["METADATA_BLOCK_PICTURE"] = base64.b64encode(block).decode()
            picture = []
        metadata = Path(work, "tags")
        metadata.write_text(";FFMETADATA1\n" + "".join(f"{name}={text}\n" for name, text in tags.items()))

        song = Path(work, f"song.{kind.extension}")
        inputs = [
            "-ss",
            "30",
            "-i",
            f"{RECORDINGS}/music00{variant}.ogg",
            "-f",
            "lavfi",
            "-i",
            "anoisesrc=r=44100:a=0.005",
        ]
        inputs += ["-i", str(metadata), "-i", str(cover)]
        sound = [
            "-filter_complex",
            f"[0:a][1:a]amix=normalize=0,atrim=end={secs}[mix]",
            "-map",
            "[mix]",
            "-ar",
            "44100",
        ]
        ffmpeg(*inputs, *sound, "-ac", "2", "-map_metadata", "2", *picture, *kind.flags.split(), song)
        return song.read_bytes()


def write_songs(folder: Path, count: int, secs: int) -> None:
    """Writes `count` songs into Music, and one more album into First."""
    lengths = [secs * 3 // 4, secs, secs * 5 // 4]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        masters = {kind: [pool.submit(encode, kind, *length) for length in enumerate(lengths)] for kind in FORMATS}

    # The formats take turns, so that the first four albums have them all.
    turns = [kind for turn in range(FORMATS[0].albums) for kind in FORMATS if turn < kind.albums]
    for number, tags in enumerate(generated.songs(count + generated.ALBUM_SONGS)):
        album, track = divmod(number, generated.ALBUM_SONGS)
        kind = turns[album % len(turns)]
        song = bytearray(masters[kind][number % len(lengths)].result())
        for name, placeholder in PLACEHOLDERS.items():
            at = song.index(placeholder.encode())
            song[at : at + len(placeholder)] = tags[name].encode()
        kind.vary(song, number)

        parent = folder / ("Music" if number < count else "First") / tags["artist"] / tags["album"]
        parent.mkdir(parents=True, exist_ok=True)
        (parent / f"{track + 1:02} {tags['title']}.{kind.extension}").write_bytes(song)
    generated.backdate(folder)


def drop_from_cache(folder: Path) -> None:
    """A first scan reads from the disk."""
    os.sync()
    for path in folder.glob("*/*/*/*"):
        with path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="it is filled unless it has the songs already")
    parser.add_argument("--songs", type=int, required=True)
    parser.add_argument("--song-secs", type=int, required=True, help="the mean length")
    args = parser.parse_args()
    if not (args.folder / "First").exists():
        write_songs(args.folder, args.songs, args.song_secs)
    drop_from_cache(args.folder)


if __name__ == "__main__":
    main()
