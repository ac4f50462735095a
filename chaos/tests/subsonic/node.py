"""A node with a small library and an app password, behind a proxy that records its answers."""

import http.client
import json
import os
import socket
import subprocess
import tempfile
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

BIN = Path(os.environ.get("JAM_BIN", "target/debug")).resolve()
SONG_SECS = 30
SONGS = {
    "Björk & Co/Tides/1.flac": "title=Ebb <1>|artist=Björk & Co|album=Tides|track=1|genre=Pop|date=1997-09-22",
    "Björk & Co/Tides/2.mp3": "title=Flood|artist=Björk & Co|album=Tides|track=2|genre=Pop|date=1997",
    "Mira/Wind/1.ogg": "title=让一切随风|artist=Mira|album=Wind|track=1|genre=Pop|date=2004",
    "untagged.wav": "",
}


def wait(what, look):
    deadline = time.monotonic() + 60
    while not (found := look()):
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.05)
    return found


def write_music(folder):
    command = ["ffmpeg", "-nostdin", "-v", "error"]
    for number, (path, tags) in enumerate(SONGS.items()):
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        noise = f"anoisesrc=d={SONG_SECS}:r=16000:a=0.1:seed={number}[s{number}]"
        command += ["-filter_complex", noise, "-map", f"[s{number}]"]
        command += [word for tag in tags.split("|") if tag for word in ("-metadata", tag)] + [folder / path]
    album = folder / "Björk & Co/Tides"
    command += ["-filter_complex", "testsrc=s=300x300:d=1[c]", "-map", "[c]", "-frames:v", "1", album / "cover.png"]
    subprocess.run(command, check=True)
    (album / "1.lrc").write_text("[00:01.00]Out\n[00:02.50]And back\n")


class Recorder(BaseHTTPRequestHandler):
    def do_GET(self):
        upstream = http.client.HTTPConnection(self.server.node.address)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        upstream.request(self.command, self.path, body or None, dict(self.headers))
        response = upstream.getresponse()
        answer = response.read()
        upstream.close()
        if response.getheader("Content-Type", "").startswith("application/json"):
            self.server.node.answers.append((self.path.split("?")[0].removesuffix(".view"), json.loads(answer)))
        self.send_response_only(response.status)
        for name, value in response.getheaders():
            if name.lower() not in ("connection", "transfer-encoding"):
                self.send_header(name, value)
        self.end_headers()
        self.wfile.write(answer)

    do_POST = do_GET


class Node:
    def __init__(self, on_exit, env=None, flags=()):
        """`on_exit` registers a function that cleans up. `flags` are further flags of the node."""
        self.flags = flags
        folder = tempfile.TemporaryDirectory()
        on_exit(folder.cleanup)
        self.home = Path(folder.name)
        self.music = self.home / "Music"
        self.env = env or {}
        self.answers = []
        write_music(self.music)
        self.start(on_exit)
        (self.home / "password").write_text("correct horse")
        self.jam("register", "ann", "--invite-file=data/claim", "--password-file=password")
        self.password = self.jam("app-password", "create", "tests")[0]["password"]
        self.jam("library", "scan", "--wait")
        proxy = ThreadingHTTPServer(("127.0.0.1", 0), Recorder)
        proxy.node = self
        self.port = proxy.server_port
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        on_exit(proxy.server_close)
        on_exit(proxy.shutdown)

    def start(self, on_exit):
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.address = f"127.0.0.1:{free.getsockname()[1]}"
        flags = ["--id=1", f"--listen={self.address}", f"--peers=1={self.address}", "--data=data", "--music=Music"]
        flags += ["--require-login", "--peer-token-file=peers", "--renditions=none", "--election-ms=400..700"]
        (self.home / "peers").write_text("a-token-that-only-nodes-know")
        log = self.home / "log"
        with log.open("w") as file:
            node = subprocess.Popen(
                [BIN / "jamd", *flags, *self.flags], cwd=self.home, env=self.env, stdout=file, stderr=file
            )
        on_exit(node.wait)
        on_exit(node.kill)
        wait("the setup code", lambda: (self.home / "data/claim").exists() or node.poll() is not None)
        assert node.poll() is None, log.read_text()

    def jam(self, *words):
        command = [BIN / "jam", "--servers", self.address, "--deadline=60", "--json", *words]
        ran = subprocess.run(command, cwd=self.home, env={"HOME": self.home}, capture_output=True, encoding="utf-8")
        assert ran.returncode == 0, ran
        return [json.loads(line) for line in ran.stdout.splitlines()]
