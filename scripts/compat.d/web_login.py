"""Calls the web API as a browser does, for the data that no command can create."""

import base64
import hmac
import json
import secrets
import threading
import time
import urllib.parse
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

Json = dict[str, Any]

CLIENT_ID = "jam"
CLIENT_SECRET = "only for this fixture, and long enough for HS256"


class Browser:
    """One person's login at one node."""

    def __init__(self, address: str, name: str, password: str) -> None:
        self.origin = f"http://{address}"
        self.opener = urllib.request.build_opener(urllib.request.HTTPCookieProcessor())
        self.headers = {"Content-Type": "application/json", "Origin": self.origin}
        login = {"action": "log_in", "name": name, "password": password, "attempt": secrets.token_hex(32)}
        token = self.post("/web/session", login)["login"]["access_token"]
        self.headers["Authorization"] = f"Bearer {token}"

    def post(self, path: str, body: Json) -> Json:
        request = urllib.request.Request(self.origin + path, json.dumps(body).encode(), self.headers)
        with self.opener.open(request) as response:
            reply: Json = json.load(response)
        return reply

    def link(self, password: str) -> None:
        """Links the account to its login at the provider."""
        secret = secrets.token_hex(32)
        begun = self.post("/web/session/methods", {"action": "begin_link", "secret": secret, "password": password})
        query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(begun["url"]).query))
        # The provider keeps no state, so its code is the nonce that the ID token must have.
        finish = {"action": "link", "secret": secret, "state": query["state"], "code": query["nonce"]}
        self.post("/web/session/methods", finish)


class Provider(BaseHTTPRequestHandler):
    """The least of an OpenID Connect provider. Everybody who logs in there is the same person."""

    def issuer(self) -> str:
        return f"http://{self.headers['Host']}"

    def do_GET(self) -> None:
        issuer = self.issuer()
        discovery = {
            "issuer": issuer,
            "authorization_endpoint": f"{issuer}/authorize",
            "token_endpoint": f"{issuer}/token",
            "jwks_uri": f"{issuer}/keys",
            "response_types_supported": ["code"],
            "subject_types_supported": ["public"],
            "id_token_signing_alg_values_supported": ["HS256"],
        }
        self.answer({"keys": []} if self.path == "/keys" else discovery)

    def do_POST(self) -> None:
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        now = int(time.time())
        claims = {"iss": self.issuer(), "aud": CLIENT_ID, "sub": "subject-1", "name": "Bob"}
        token = signed({**claims, "nonce": form["code"], "iat": now, "exp": now + 600})
        self.answer({"access_token": "unused", "token_type": "Bearer", "id_token": token})

    def log_request(self, *_: object) -> None:
        """Keeps the output of a recording free of requests."""

    def answer(self, body: Json) -> None:
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


def signed(claims: Json) -> str:
    def encode(data: bytes) -> str:
        return base64.urlsafe_b64encode(data).decode().rstrip("=")

    text = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": "HS256"}, claims))
    return f"{text}.{encode(hmac.digest(CLIENT_SECRET.encode(), text.encode(), 'sha256'))}"


@contextmanager
def provider() -> Iterator[str]:
    """Yields the issuer's URL."""
    with HTTPServer(("127.0.0.1", 0), Provider) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()
