"""Adds to a party what feature levels 19 to 21 store.

Each kind of state is made twice, so that one is in the snapshot and one in the log after it.
cluster/tests/nodes/releases/party/venue.rs checks both.
"""

import json
import secrets
import subprocess
import sys
import tempfile
import time
from dataclasses import asdict, dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

import mock_services
from house_data import WEEKDAYS, answer, create_room, write_tone
from party_commands import ADDRESS, admit_guest, browser, jam, start
from stored_data import PASSWORD_TEXT, wait_for
from web_login import Json

# A flag of `jam host` that later runs remember.
REMEMBERED_BY_ANN = "--encrypt-to=none"
# The least time between setting an alarm and its minute, in which its speaker must quit.
ALARM_NOTICE = timedelta(seconds=10)
# A start stays open for ten minutes. The tests get the rest of that time to start its speaker.
OPEN_START_SECS_MAX = 5 * 60
CROSSFADE_SECS = 4
# Long enough to pause before the next fade, and three times a fade, which is then not shortened.
FADING_SONG_SECS = 20
LINK_SECS = 24 * 3600
NAMESAKE = "Kim"


@dataclass
class Alarm:
    """A start that no device has played, because its speaker is not running."""

    room: str
    speaker: str
    due_unix: int


@dataclass
class Links:
    room: str
    standing_secret: str
    wall_key: str


@dataclass
class DeletedPlaylist:
    id: str
    # Its only song is an upload that nothing else holds.
    track: str


@dataclass
class Round:
    """The state that was made on one side of the snapshot."""

    alarm: Alarm
    deleted_playlist: DeletedPlaylist
    links: Links
    # A room with two guests of one name. The second one's requests were removed.
    lounge: str
    numbered_guest: str
    # A room that was cleared before the author of one request was banned.
    cleared: str
    # A room that is paused in a fade, with a plan for the next.
    fading: str


class Venue:
    def __init__(self) -> None:
        self.rounds: list[Round] = []

    def store(self, name: str) -> None:
        alarm = set_alarm(name)

        demoted = change_operators(name)
        lounge = create_room(f"{name} Lounge")
        stored = Round(
            alarm=alarm,
            deleted_playlist=delete_playlists(name),
            links=label_links(name),
            lounge=lounge,
            numbered_guest=remove_requests_of_namesake(lounge, name),
            cleared=ban_after_clear(name, demoted),
            fading=fade(name),
        )
        self.rounds.append(stored)

        # The host remembers that it has warned of this password in its plain backups.
        jam("ann", f"station add http://ann:fixture@{mock_services.HOST}/{name}-paid.mp3 '{name} Paid'")

        time.sleep(max(0, alarm.due_unix - time.time()))
        wait_for("the missed alarm", lambda: bool(jam("ann", f"-r {alarm.room} schedule")[-1]["misses"]))

    def facts(self) -> Json:
        answers = [answer("playlist deleted", "id", "title", "songs")]
        guests = []
        for it in self.rounds:
            answers += [
                answer(f"--room={it.alarm.room} schedule", "times", "misses"),
                answer(f"queue {it.lounge} --all", "row", "title"),
                answer(f"room {it.cleared}", "banned"),
                answer(f"room {it.fading}", "settings"),
                answer(f"status {it.fading}", "entry", "title", "frame", "playing"),
                answer(f"queue {it.fading} --all", "entry", "title"),
            ]
            guests += [answer(f"room {it.lounge}", "members"), answer("whoami", user=it.numbered_guest)]

        rooms = [it.links.room for it in self.rounds]
        invites = browser("ann").post("/web/account", {"action": "invites"})["invites"]
        return {
            "rounds": [asdict(it) for it in self.rounds],
            "in_backup": answers,
            "not_in_backup": guests,
            "invites": [it for it in invites if it["room"] in rooms],
        }

    def expect_open_starts(self) -> None:
        if time.time() - self.rounds[0].alarm.due_unix > OPEN_START_SECS_MAX:
            sys.exit("compat: the first alarm is about to end; record on a machine that is less busy")


def set_alarm(name: str) -> Alarm:
    room = create_room(f"{name} Bedroom")
    speaker = f"{name.lower()}-alarm"

    with start("ann", f"listen --headless --silent --device={speaker} --output=virtual", subprocess.DEVNULL) as player:
        try:
            wait_for("the speaker", lambda: any(it["name"] == speaker for it in jam("ann", "speakers")))
            due = (datetime.now(UTC) + ALARM_NOTICE + timedelta(minutes=1)).replace(second=0, microsecond=0)
            when = f"--days={WEEKDAYS[due.weekday()]} --zone=UTC"
            jam("ann", f"-r {room} schedule start {due:%H:%M} Mixed {when} --on={speaker}")
        finally:
            player.terminate()
    return Alarm(room, speaker, int(due.timestamp()))


def change_operators(name: str) -> str:
    """Promotes an account, and demotes an operator. Returns the latter."""
    promoted = f"{name.lower()}-promoted"
    register(promoted, "people invite")
    jam("ann", f"people promote {promoted}")

    demoted = f"{name.lower()}-demoted"
    register(demoted, "people invite --operator")
    jam(demoted, f"people demote {demoted}")
    return demoted


def register(user: str, invite_words: str) -> None:
    link = jam("ann", invite_words)[-1]["link"]
    jam(user, f"register {user} --invite='{link}'", typed=PASSWORD_TEXT)


def delete_playlists(name: str) -> DeletedPlaylist:
    """Deletes three playlists, and then restores one and erases another."""
    for verb, title in (("restore", f"{name} Restored"), ("erase", f"{name} Erased")):
        playlist = jam("ann", f"playlist create '{title}' Dawn 02")[-1]["id"]
        jam("ann", f"playlist delete {playlist}")
        jam("ann", f"playlist {verb} {playlist}")

    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "upload.flac")
        write_tone(path, secs=len(name), volume=3, title=f"{name} Upload")
        song = jam("ann", f"library add {path}")[-1]
    playlist = jam("ann", f"playlist create '{name} Deleted' {song['id']}")[-1]["id"]
    jam("ann", f"library remove {song['id']}")
    jam("ann", f"playlist delete {playlist}")
    return DeletedPlaylist(playlist, song["track"])


def label_links(name: str) -> Links:
    """Leaves a standing link, a named one, a wall's permit, and a wall whose link is used up."""
    room = create_room(f"{name} Hall")
    ann = browser("ann")
    terms = {"room": room, "lifetime_secs": LINK_SECS}
    ann.post("/web/invites", {**terms, "role": "dj", "uses": 3, "secret": secrets.token_hex(16), "name": f"{name} DJs"})

    wall_key = secrets.token_hex(32)
    standing = ann.post("/web/wall", {"room": room, "key": wall_key, "create": True})

    secret = secrets.token_hex(16)
    ann.post("/web/invites", {**terms, "role": "listener", "uses": 1, "secret": secret, "is_wall": True})
    jam(f"{name.lower()}-wall", f"join 'http://{ADDRESS}:7700/j/{room}#{secret}' --output=none --headless --for=1")
    return Links(room, standing["secret"], wall_key)


def remove_requests_of_namesake(room: str, name: str) -> str:
    """Returns the home folder of the guest who got a number."""
    jam("ann", f"room {room} guests-search on")
    jam("ann", f"add {room} --find 'Dawn 01'")

    first = f"{name.lower()}-kim"
    admit_guest(room, first, name=NAMESAKE)
    jam(first, "add --find 'Night 01'")

    second = f"{name.lower()}-kim-2"
    admit_guest(room, second, name=NAMESAKE)
    for title in ("Night 02", "Night 03"):
        jam(second, f"add --find '{title}'")

    row = next(it for it in jam("ann", f"queue {room} --all") if it["added_by"] == f"{NAMESAKE} 2")["row"]
    edit = {"room": room, "action": "remove_requests", "row": row, "request": room}
    browser("ann").post("/web/api/Order/Edit", edit)
    return second


def ban_after_clear(name: str, account: str) -> str:
    """The first clear is undone, and the tests undo the second."""
    room = create_room(f"{name} Cellar")
    jam("ann", f"add {room} --find 'Dawn 01'")
    jam("ann", f"add {room} --find 'Dawn 02'")

    def request_and_get_banned() -> None:
        jam("ann", f"role {room} {account} dj")
        jam(account, f"add {room} --find 'Night 04'")
        jam("ann", f"clear {room}")
        jam("ann", f"ban {room} {account}")

    request_and_get_banned()
    jam("ann", f"clear {room} --undo")
    jam("ann", f"unban {room} {account}")
    request_and_get_banned()
    return room


def fade(name: str) -> str:
    room = create_room(f"{name} Floor")
    with tempfile.TemporaryDirectory() as folder:
        # Songs of one album would stay gapless.
        for number in (1, 2, 3):
            path = Path(folder, f"{number}.flac")
            write_tone(path, secs=FADING_SONG_SECS + len(name), volume=number, title=f"{name} Fade {number}")
            jam("ann", f"add {room} {path}")
    entries = [it["entry"] for it in jam("ann", f"queue {room}")]

    with start("ann", f"join {room} --output=none --headless --for=60", subprocess.PIPE) as watcher:
        try:
            wait_for("the watcher", lambda: bool(jam("ann", f"status {room}")[-1]["listeners"]))
            jam("ann", f"room {room} crossfade {CROSSFADE_SECS}")
            jam("ann", f"play {room}")
            wait_for_plan(watcher, incoming=entries[1])
            jam("ann", f"seek {room} {FADING_SONG_SECS - CROSSFADE_SECS}")
            wait_for_plan(watcher, incoming=entries[2])
            jam("ann", f"pause {room}")
        finally:
            watcher.terminate()
    return room


def wait_for_plan(watcher: subprocess.Popen[bytes], incoming: int) -> None:
    for line in watcher.stdout or []:
        event = json.loads(line)
        if event.get("event") == "fade_planned" and event["entry"] == incoming:
            return
    sys.exit(f"compat: no fade into entry {incoming} was planned")
