"""The calls that the web app makes for a person or a guest, and that a script makes with an API token."""

import http.client
import json
import secrets
from dataclasses import dataclass
from http import HTTPStatus

from computer import Machine, Row
from faults import PATIENCE_SECS, Fault, Kind, NotYet

LINK_USES = 1000
LINK_SECS = 30 * 24 * 3600


@dataclass
class Answer:
    status: int
    body: Row
    cookie: str


@dataclass
class Phone:
    """A login in a browser."""

    name: str
    access_token: str = ""
    cookie: str = ""
    # It changes only after a success, so that a retry does not look like a stolen cookie.
    salt: str = ""

    @classmethod
    def log_in(cls, at: Machine, name: str, password: str) -> "Phone":
        request = {"action": "log_in", "name": name, "password": password, "attempt": secrets.token_hex(32)}
        phone = cls(name)
        phone.keep_login(post(at, "session", request), f"{name} can't log in at {at} with their password")
        return phone

    def reload(self, at: Machine) -> None:
        answer = post(at, "session", {"action": "resume", "salt": self.salt}, cookie=self.cookie)
        self.keep_login(answer, f"the login of {self.name}'s phone has ended at {at}")

    def keep_login(self, answer: Answer, complaint: str) -> None:
        login = answer.body.get("login")
        if not login:
            raise Fault(Kind.PERSON, f"{complaint}: {answer.status} {answer.body}")
        self.access_token = login["access_token"]
        self.cookie = answer.cookie
        self.salt = secrets.token_hex(32)

    def standing_link(self, at: Machine, room: str) -> Row:
        """What the Party tab shows."""
        request = {"room": room, "role": "guest", "secret": "", "uses": LINK_USES, "lifetime_secs": LINK_SECS}
        return self.call(at, "invites", request)

    def withdraw(self, at: Machine, link: Row) -> None:
        self.call(at, "account", {"action": "withdraw", "invite": link["id"]})

    def unsubscribe(self, at: Machine, title: str) -> None:
        for subscription in self.call(at, "api/Subscriptions/List", {})["subscriptions"]:
            if subscription["title"] == title:
                self.call(at, "api/Subscriptions/Unsubscribe", {"key": subscription["key"]})

    def call(self, at: Machine, route: str, request: Row) -> Row:
        answer = post(at, route, request, authorization=f"Bearer {self.access_token}")
        if answer.status >= 300:
            raise Fault(Kind.ADVICE, f"/web/{route} fails for {self.name} at {at}: {answer.status} {answer.body}")
        return answer.body


def secret_of(link: str) -> str:
    return link.partition("#")[2]


def is_link_open(at: Machine, secret: str) -> bool:
    answer = post(at, "preview", {"invite": secret})
    return bool(answer.body.get("invite"))


def is_api_token_refused(at: Machine, token: str) -> bool:
    answer = send(at, "rooms", {}, authorization=f"Bearer {token}")
    if answer.status not in (HTTPStatus.OK, HTTPStatus.UNAUTHORIZED):
        raise Fault(Kind.TOKEN, f"{at} answers an API token with {answer.status} {answer.body}")
    return answer.status == HTTPStatus.UNAUTHORIZED


def post(at: Machine, route: str, request: Row, **headers: str) -> Answer:
    """A call from a page. Only browsers send an origin."""
    return send(at, route, request, origin=f"http://{at.address}", **headers)


def send(at: Machine, route: str, request: Row, **headers: str) -> Answer:
    """Raises `NotYet` for an answer that the page would retry, so that it never counts as a refusal."""
    headers["content-type"] = "application/json"

    connection = http.client.HTTPConnection(at.address, timeout=PATIENCE_SECS)
    try:
        connection.request("POST", f"/web/{route}", json.dumps(request), headers)
        response = connection.getresponse()
        text = response.read().decode()
    except OSError as error:
        raise NotYet(Kind.START, f"{at} does not answer /web/{route}: {error}") from error
    finally:
        connection.close()

    if response.status == 429 or response.status >= 500:
        raise NotYet(Kind.START, f"{at} answers /web/{route} with {response.status}: {text}")
    body = json.loads(text) if text.startswith("{") else {"text": text}
    return Answer(response.status, body, response.getheader("set-cookie", "").partition(";")[0])
