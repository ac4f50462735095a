"""ffmpeg's live HLS, served on loopback."""

import sys
from pathlib import Path

from bridged import Rig
from piped import FFMPEG, spawn
from players import answers, wait_for

# A node starts 8 s before the end of a playlist.
SEGMENTS_AT_START = 5


class Hls:
    """One station behind a master playlist, which plays the rig's noise in segments of 2 s."""

    def __init__(self, rig: Rig, port: int, container: str) -> None:
        self.url = f"http://127.0.0.1:{port}/master.m3u8"
        folder = Path(rig.folder, "hls")
        folder.mkdir()
        serving = ["-m", "http.server", "--bind", "127.0.0.1", "--directory", str(folder), str(port)]
        spawn(rig, "http", [sys.executable, *serving])

        playlist = folder / "live.m3u8"
        reading = ["-re", "-i", rig.cluster.song, "-ar", "44100", "-c:a", "aac", "-b:a", "192k"]
        segments = ["-f", "hls", "-hls_time", "2", "-hls_list_size", "6", "-hls_segment_type", container]
        files = ["-hls_flags", "delete_segments+temp_file", "-master_pl_name", "master.m3u8", str(playlist)]
        spawn(rig, "source", [*rig.urgent, *FFMPEG, *reading, *segments, *files])

        def has_backlog() -> bool:
            return playlist.exists() and playlist.read_text().count("#EXTINF") >= SEGMENTS_AT_START

        wait_for(lambda: answers(port), "the web server does not answer")
        wait_for(has_backlog, "ffmpeg writes no segments", 40, poll_secs=0.2)
