"""A Maloja server on loopback. MALOJA names its program."""

import json
import os
import socket
import subprocess
import tempfile
import threading
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

KEY = "the-api-key-of-the-tests"
OnExit = Callable[[Callable[[], object]], None]
# Proxy variables must not redirect these requests.
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def wait(what: str, look: Callable[[], Any]) -> Any:
    deadline = time.monotonic() + 90
    while not (found := look()):
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.1)
    return found


def free_address() -> str:
    with socket.create_server(("127.0.0.1", 0)) as free:
        return f"127.0.0.1:{free.getsockname()[1]}"


def fetch(url: str, body: bytes | None = None) -> tuple[int, bytes]:
    """A body is sent as a form."""
    try:
        with OPENER.open(url, body, timeout=20) as response:
            return response.status, response.read()
    except urllib.error.HTTPError as error:
        return error.code, error.read()


class Maloja:
    def __init__(self, on_exit: OnExit) -> None:
        folder = tempfile.TemporaryDirectory()
        on_exit(folder.cleanup)
        self.home = Path(folder.name)
        self.address = free_address()
        self.listenbrainz = f"http://{self.address}/apis/listenbrainz"
        (self.home / "apikeys.yml").write_text(f"tests: {KEY}\n")
        self.start()
        on_exit(self.stop)

    def start(self) -> None:
        host, port = self.address.split(":")
        settings = {"DATA_DIRECTORY": str(self.home), "HOST": host, "PORT": port, "NAME": "ann", "SKIP_SETUP": "yes"}
        settings |= {"FORCE_PASSWORD": "unused", "SEND_STATS": "no", "METADATA_PROVIDERS": "[]"}
        env = {"HOME": str(self.home)} | {f"MALOJA_{name}": value for name, value in settings.items()}
        log = self.home / "output"
        with log.open("a") as file:
            self.process = subprocess.Popen([os.environ["MALOJA"], "run"], env=env, stdout=file, stderr=file)
        wait("Maloja", lambda: self.process.poll() is not None or self.is_ready())
        assert self.process.poll() is None, log.read_text()

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()

    def is_ready(self) -> bool:
        try:
            return bool(self.get("serverinfo")["db_status"]["complete"])
        except OSError:
            return False

    def get(self, path: str) -> Any:
        return json.loads(fetch(f"http://{self.address}/apis/mlj_1/{path}")[1])

    def scrobbles(self) -> list[tuple[int, str, str]]:
        """The time, first artist and title of each, oldest first."""
        answer = self.get("scrobbles")
        assert "list" in answer, answer
        listed = answer["list"]
        return sorted((it["time"], it["track"]["artists"][0], it["track"]["title"]) for it in listed)

    def serve_lastfm(self, on_exit: OnExit) -> str:
        """Returns the address of its Last.fm API. Maloja has only the login by password, so this adds the other one."""
        upstream = f"http://{self.address}/apis/audioscrobbler/2.0/"

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                method = urllib.parse.parse_qs(body.decode())["method"][0]
                if method == "auth.getSession":
                    body = f"method=auth.getMobileSession&username=ann&password={KEY}&format=json".encode()
                status, answer = (200, b'{"token": "any"}') if method == "auth.getToken" else fetch(upstream, body)
                self.send_response_only(status)
                self.send_header("Content-Length", str(len(answer)))
                self.end_headers()
                self.wfile.write(answer)

        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        on_exit(server.server_close)
        on_exit(server.shutdown)
        return f"127.0.0.1:{server.server_port}"
