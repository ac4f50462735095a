"""play.py BIN [EMULATOR...]: plays a song with the jam and jamd in BIN, and checks what the listener put out."""

import array
import math
import socket
import subprocess
import sys
import tempfile
import time
import wave
from pathlib import Path

RATE = 48_000
PITCH_HZ = 480
SONG_SECS = 40
HEARD_SECS_MIN = 5
TIMEOUT_SECS = 300


def write_song(path: Path) -> None:
    """Write a steady stereo tone."""
    period = [int(8000 * math.sin(math.tau * (n // 2) * PITCH_HZ / RATE)) for n in range(2 * RATE // PITCH_HZ)]
    with wave.open(str(path), "wb") as song:
        song.setparams((2, 2, RATE, 0, "NONE", ""))
        song.writeframes(array.array("h", period).tobytes() * PITCH_HZ * SONG_SECS)


def seconds_at_pitch(path: Path) -> int:
    """Count the seconds of a recording that have the song's pitch throughout."""
    decode = ["ffmpeg", "-v", "error", "-i", str(path), "-ac", "1", "-ar", str(RATE), "-f", "s16le", "-"]
    samples = array.array("h", subprocess.check_output(decode))
    rises = [samples[n - 1] < 0 <= samples[n] for n in range(1, len(samples))]
    return sum(abs(sum(rises[at : at + RATE]) - PITCH_HZ) <= 1 for at in range(0, len(rises), RATE))


def play(programs: Path, emulator: list[str], home: Path) -> None:
    """Start a node, add the song, and record a listener into heard.wav."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    env = {"HOME": str(home), "PATH": "/usr/bin"}
    jamd = [*emulator, str(programs / "jamd"), "--id=1", "--data=node", "--renditions=none", "--log=error"]
    jam = [*emulator, str(programs / "jam"), f"--servers={address}", "--user=ann", "--deadline=60"]
    listen = ["join", "--headless", "--for=30", "--output=virtual:wav=heard.wav"]
    deadline = time.monotonic() + TIMEOUT_SECS
    with subprocess.Popen([*jamd, f"--listen={address}", f"--peers=1={address}"], cwd=home, env=env) as node:
        try:
            while not (home / "node/admin-token").exists():
                if node.poll() is not None or time.monotonic() > deadline:
                    sys.exit("jamd did not start")
                time.sleep(0.1)
            for words in (["create", "Cross"], ["add", "song.wav"], ["play"], listen):
                subprocess.run([*jam, *words], cwd=home, env=env, check=True, timeout=TIMEOUT_SECS)
        finally:
            node.kill()


def main() -> None:
    """Exit with an error unless the song was heard."""
    with tempfile.TemporaryDirectory() as folder:
        home = Path(folder)
        write_song(home / "song.wav")
        play(Path(sys.argv[1]).resolve(), sys.argv[2:], home)
        heard = seconds_at_pitch(home / "heard.wav")
    if heard < HEARD_SECS_MIN:
        sys.exit(f"the listener played only {heard} s of the song")
    print(f"the listener played {heard} s of the song")


if __name__ == "__main__":
    main()
