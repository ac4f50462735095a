"""A radio station, podcasts, lyrics and both kinds of scrobbling service, on loopback in a party's namespace.

The release tests run this file too. It takes a listen only with the recorded secrets, which
shows that a later build can still decrypt them.
"""

import hashlib
import json
import threading
import urllib.parse
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

# Recorded releases hold these values, so they may not change.
PORT = 8001
HOST = f"127.0.0.1:{PORT}"
LISTENBRAINZ_TOKEN = "a-token-only-for-this-fixture"
LASTFM_KEY = "0123456789abcdef0123456789abcdef"
LASTFM_SECRET = "fedcba9876543210fedcba9876543210"
LASTFM_SESSION = "a-session-only-for-this-fixture"


class Services(ThreadingHTTPServer):
    def __init__(self, station_mp3: bytes = b"") -> None:
        super().__init__(("127.0.0.1", PORT), Handler)
        self.station_mp3 = station_mp3
        self.takes_listens = True
        # Feeds and episodes, by the path and query of their URL.
        self.files: dict[str, bytes] = {}


class Handler(BaseHTTPRequestHandler):
    server: Services

    def do_GET(self) -> None:
        if self.path.endswith("/validate-token"):
            self.answer({"valid": self.has_token(), "user_name": "ann-at-listenbrainz"})
        elif self.path.startswith("/lrclib/"):
            self.look_up_lyrics(dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query)))
        elif self.path in self.server.files:
            self.send_file(self.server.files[self.path])
        else:
            self.play_station()

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        if self.path == "/lastfm":
            self.call_lastfm(dict(urllib.parse.parse_qsl(body)))
        elif self.has_token():
            self.take_listen({"status": "ok"})
        else:
            self.answer({"error": "invalid token"}, HTTPStatus.UNAUTHORIZED)

    def log_request(self, *_: object) -> None:
        """Keeps the output of a recording free of requests."""

    def play_station(self) -> None:
        self.send_response(HTTPStatus.OK)
        self.send_header("Content-Type", "audio/mpeg")
        self.end_headers()

        # A station has no end, so the node is the one to hang up.
        with suppress(ConnectionError):
            while self.server.station_mp3:
                self.wfile.write(self.server.station_mp3)

    def look_up_lyrics(self, query: dict[str, str]) -> None:
        if query["track_name"].startswith("Sung"):
            self.answer({"duration": int(query["duration"]), "instrumental": False, "syncedLyrics": "[00:01.00]La la"})
        else:
            self.answer({"name": "TrackNotFound"}, HTTPStatus.NOT_FOUND)

    def send_file(self, contents: bytes) -> None:
        self.send_response(HTTPStatus.OK)
        self.send_header("Content-Length", str(len(contents)))
        self.end_headers()
        self.wfile.write(contents)

    def has_token(self) -> bool:
        return self.headers["Authorization"] == f"Token {LISTENBRAINZ_TOKEN}"

    def call_lastfm(self, form: dict[str, str]) -> None:
        if form["api_key"] != LASTFM_KEY or form["api_sig"] != lastfm_signature(form):
            self.answer({"error": 13, "message": "invalid signature"})
        elif form["method"] == "auth.getToken":
            self.answer({"token": "allowed-at-once"})
        elif form["method"] == "auth.getSession":
            self.answer({"session": {"name": "ann-at-lastfm", "key": LASTFM_SESSION}})
        elif form["sk"] == LASTFM_SESSION:
            self.take_listen({"scrobbles": {}})
        else:
            self.answer({"error": 9, "message": "invalid session"})

    def take_listen(self, receipt: object) -> None:
        if self.server.takes_listens:
            self.answer(receipt)
        else:
            self.answer({}, HTTPStatus.SERVICE_UNAVAILABLE)

    def answer(self, body: object, status: HTTPStatus = HTTPStatus.OK) -> None:
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


def lastfm_signature(form: dict[str, str]) -> str:
    names = sorted(form.keys() - {"api_sig", "format"})
    signed = "".join(name + form[name] for name in names) + LASTFM_SECRET
    return hashlib.md5(signed.encode(), usedforsecurity=False).hexdigest()


@contextmanager
def running(station_mp3: bytes) -> Iterator[Services]:
    with Services(station_mp3) as services:
        threading.Thread(target=services.serve_forever, daemon=True).start()
        yield services
        services.shutdown()


if __name__ == "__main__":
    Services().serve_forever()
