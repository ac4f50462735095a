"""Debian's icecast2 on loopback, with ffmpeg as its source."""

import base64
import http.client
import os
from pathlib import Path
from urllib.parse import urlencode

from bridged import Rig
from piped import FFMPEG, spawn
from players import answers, kill, wait_for

PASSWORD = "only-for-this-test"
ENCODINGS = {
    "mp3": ["-c:a", "libmp3lame", "-b:a", "192k", "-content_type", "audio/mpeg", "-f", "mp3"],
    "ogg": ["-c:a", "libvorbis", "-q:a", "6", "-content_type", "application/ogg", "-f", "ogg"],
    "aac": ["-c:a", "aac", "-b:a", "192k", "-content_type", "audio/aac", "-f", "adts"],
}
# The burst is that of Debian's configuration.
CONFIG = """<icecast>
  <hostname>127.0.0.1</hostname>
  <listen-socket><port>{port}</port><bind-address>127.0.0.1</bind-address></listen-socket>
  <limits><burst-size>65535</burst-size></limits>
  <authentication>
    <source-password>{password}</source-password>
    <admin-user>admin</admin-user>
    <admin-password>{password}</admin-password>
  </authentication>
  <paths><logdir>{empty}</logdir><webroot>{empty}</webroot><adminroot>{empty}</adminroot></paths>
  <logging><accesslog>-</accesslog><errorlog>-</errorlog><loglevel>2</loglevel></logging>
  {security}
</icecast>
"""
# It refuses to run as root.
AS_NOBODY = "<security><changeowner><user>nobody</user><group>nogroup</group></changeowner></security>"


class Icecast:
    """One station, which plays the rig's noise from `from_secs` on, at 44.1 kHz."""

    def __init__(self, rig: Rig, port: int, encoding: str, title: str, from_secs: int = 0) -> None:
        self.port = port
        self.url = f"http://127.0.0.1:{port}/radio"
        empty = Path(rig.folder, "icecast")
        empty.mkdir(exist_ok=True)
        config = Path(rig.folder, "icecast.xml")
        security = AS_NOBODY if os.geteuid() == 0 else ""
        config.write_text(CONFIG.format(port=port, password=PASSWORD, empty=empty, security=security))
        self.server = spawn(rig, "icecast", ["icecast2", "-c", str(config)])
        wait_for(lambda: answers(port), "icecast does not answer")

        # Ogg carries its title in the stream. For the others icecast inserts it.
        tags = ["-metadata", f"title={title}"] if encoding == "ogg" else []
        reading = ["-re", "-ss", str(from_secs), "-i", rig.cluster.song, "-ar", "44100"]
        mount = f"icecast://source:{PASSWORD}@127.0.0.1:{port}/radio"
        self.source = spawn(rig, "source", [*rig.urgent, *FFMPEG, *reading, *tags, *ENCODINGS[encoding], mount])
        wait_for(lambda: b'mount="/radio"' in self.ask("listmounts"), "icecast has no source", poll_secs=0.1)
        if not tags:
            self.set_title(title)

    def set_title(self, title: str) -> None:
        reply = self.ask("metadata", mount="/radio", mode="updinfo", charset="UTF-8", song=title)
        assert b"<return>1</return>" in reply, reply

    def listeners(self) -> int:
        return self.ask("listclients", mount="/radio").count(b"<listener>")

    def ask(self, command: str, **query: str) -> bytes:
        login = base64.b64encode(f"admin:{PASSWORD}".encode()).decode()
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)
        try:
            connection.request("GET", f"/admin/{command}?{urlencode(query)}", None, {"Authorization": f"Basic {login}"})
            return connection.getresponse().read()
        finally:
            connection.close()

    def kill(self) -> None:
        kill(self.server)
        kill(self.source)
