"""Adds to a party what feature levels 22 to 24 store about people, rooms and machines.

Each kind of state is made twice, so that one is in the snapshot and one in the log after it.
cluster/tests/nodes/releases/party/everyday.rs checks both.
"""

import json
import secrets
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import asdict, dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

import mock_services
from house_data import SERVICES_URL, WEEKDAYS, WEEKLY_TIMES_AHEAD, answer, call, create_room, write_tone
from party_commands import ADDRESS, admit_guest, host, jam, run, start, write_silence
from stored_data import PASSWORD_TEXT, wait_for
from venue_data import ALARM_NOTICE, register
from web_login import Browser, Json

# Each round has an ordinary account of its own.
RESIDENTS = {"Early": "early-resident", "Late": "late-resident"}
# Its alarm rings during the snapshot, and is stopped after it.
RISER = "riser"
SNOOZE_MINUTES = 60
# Its songs are copied only when they are played.
LARGE_FILES = Path("ann/Reels")
# As WAV, this is above the 2 MiB from which a song begins before it is copied.
LARGE_SONG_SECS = 140
LONG_CLIP_SECS = 100
EPISODE_SECS = 400
ITUNES = """<plist><dict><key>Library Persistent ID</key><string>00000000000000AA</string>
<key>Tracks</key><dict><key>1</key><dict><key>Track ID</key><integer>1</integer>
<key>Persistent ID</key><string>00000000000000AB</string><key>Name</key><string>Night 06</string>
<key>Artist</key><string>The Owls</string><key>Album</key><string>Long Night</string>
<key>Rating</key><integer>60</integer><key>Play Count</key><integer>5</integer></dict></dict></dict></plist>"""


@dataclass
class Tokens:
    valid: str
    revoked: str


@dataclass
class Lookups:
    """The ids of songs whose lyrics were looked up."""

    found: str
    missed: str
    removed: str


@dataclass
class Round:
    """The state that was made on one side of the snapshot."""

    user: str
    tokens: Tokens
    lookups: Lookups
    feed_url: str
    # A room that admits nobody. It has the request of a guest who has logged out.
    closed: str
    logged_out_guest: str
    # A room whose radio has replaced a list.
    radio: str
    # A room whose song has gone on after a clip.
    interrupted: str
    # A room whose song began before it was copied.
    provisional: str


class Everyday:
    def __init__(self, services: mock_services.Services, players: ExitStack) -> None:
        self.services = services
        self.players = players
        self.rounds: list[Round] = []

    def prepare(self) -> None:
        """The leader asks about one song a second, so the lookup has to keep up from the start."""
        jam("ann", f"library lyrics on --lrclib-url={SERVICES_URL}/lrclib")
        for user in (*RESIDENTS.values(), RISER):
            register(user, "people invite")

    def store(self, name: str) -> None:
        user = RESIDENTS[name]
        lyrics_room = queue_for_lookup(name)

        edit_imports(user)
        jam(user, "mix")
        play_locally(user, name)
        erase_uploader(name)
        add_single_alarm(user)

        closed = create_room(f"{name} Porch")
        stored = Round(
            user=user,
            tokens=create_tokens(user),
            feed_url=self.subscribe(user, name),
            closed=closed,
            logged_out_guest=close_after_logout(closed, name),
            radio=replace_list_by_radio(name),
            interrupted=ring_doorbell(name),
            provisional=self.begin_before_copy(name),
            lookups=finish_lookups(lyrics_room),
        )
        self.rounds.append(stored)

    def subscribe(self, user: str, name: str) -> str:
        """The cluster keeps the subscription, with two of its three episodes."""
        items = ""
        for number in (1, 2, 3):
            path = f"/{name}/{number}.flac"
            self.services.files[path] = episode_audio(EPISODE_SECS + 10 * len(self.rounds) + number)
            items += f"<item><title>{name} Bulletin {number}</title><guid>{number}</guid>"
            items += f"<pubDate>0{number} Jan 2024 08:00:00 GMT</pubDate>"
            items += f'<enclosure url="{SERVICES_URL}{path}" type="audio/flac"/></item>'

        feed = f"/{name}/feed.xml?token=only-for-this-fixture"
        channel = f"<channel><title>{name} News</title>{items}</channel>"
        self.services.files[feed] = f'<rss version="2.0">{channel}</rss>'.encode()
        jam(user, f"podcast subscribe '{SERVICES_URL}{feed}' --latest=1")
        jam(user, "podcast refresh --latest=2")
        return SERVICES_URL + feed

    def begin_before_copy(self, name: str) -> str:
        title = f"{name} Reel"
        large_file = Path(f"{title}.wav")
        write_silence(large_file, LARGE_SONG_SECS + len(name), title=title)
        if not self.rounds:
            add_folder_without_copies()
        large_file.rename(LARGE_FILES / large_file.name)
        jam("ann", f"library scan {LARGE_FILES.name} --wait")

        room = create_room(f"{name} Cinema")
        with start("ann", f"join {room} --output=none --headless --for=60", subprocess.PIPE) as watcher:
            try:
                wait_for("the watcher", lambda: bool(jam("ann", f"status {room}")[-1]["listeners"]))
                jam("ann", f"play {room} --find '{title}'")
                if all(json.loads(line).get("event") != "track_replaced" for line in watcher.stdout or []):
                    sys.exit(f"compat: {title} had no provisional track")
                jam("ann", f"pause {room}")
            finally:
                watcher.terminate()
        return room

    def set_alarms(self) -> None:
        """They ring at the next full minute."""
        for user in (*RESIDENTS.values(), RISER):
            self.start_speaker(user)

        due = datetime.now(UTC) + ALARM_NOTICE + timedelta(minutes=1)
        for user in (*RESIDENTS.values(), RISER):
            jam(user, f"alarm set {due:%H:%M} First Light --once --zone=UTC")

    def start_speaker(self, user: str) -> None:
        words = f"listen --headless --silent --device={user}-clock --output=virtual"
        player = self.players.enter_context(start(user, words, subprocess.DEVNULL))
        self.players.callback(player.terminate)
        wait_for("the speaker", lambda: any(it["name"] == f"{user}-clock" for it in jam(user, "speakers")))

    @contextmanager
    def interruptions(self) -> Iterator[None]:
        """Meanwhile a clip plays and two alarms ring. Neither state lasts, so only a snapshot can hold it."""
        users = (*RESIDENTS.values(), RISER)
        wait_for("the alarms", lambda: all(jam(user, "alarm")[-1]["alarm"] for user in users))
        jam(RESIDENTS["Early"], f"alarm snooze {SNOOZE_MINUTES}")

        room = self.rounds[0].interrupted
        jam("ann", f"play {room}")
        announce_now(room, "Long bell", LONG_CLIP_SECS)
        yield
        jam("ann", f"skip {room}")
        pause_after_clip(room)

        jam(RESIDENTS["Late"], f"alarm snooze {SNOOZE_MINUTES}")
        jam(RISER, "alarm stop")
        self.players.close()

    def facts(self) -> Json:
        answers = [answer("library lyrics"), answer("alarm", "alarm", "times", user=RISER)]
        calls = []
        resumed = []
        for it in self.rounds:
            answers += [
                answer("playlist show Trip", "id", "title", user=it.user),
                answer("likes", "id", "added_unix", user=it.user),
                answer("rate", "id", "rating", user=it.user),
                answer("podcast list", "id", "title", "episodes", "subscribed", "in_cluster", user=it.user),
                answer("podcast episodes", "id", "title", "fetched", user=it.user),
                answer(f"lyrics {it.lookups.found}", "synced", "lines", "looked_up"),
                answer(f"lyrics {it.lookups.missed}", "lines", "pending"),
                answer(f"lyrics {it.lookups.removed}", "lines", "pending"),
                answer(f"room {it.closed}", "settings"),
                answer(f"queue {it.closed} --all", "title"),
                answer(f"status {it.interrupted}", "title", "frame", "playing"),
                answer(f"status {it.provisional}", "title", "track", "frame", "playing"),
            ]
            calls += [
                call("ann", "Order/Show", {"room": it.radio}, "radio", "radio_phrase"),
                call("ann", "Order/Show", {"room": it.interrupted, "with_played": True}, "played"),
            ]
            resumed.append(answer("api-token list", user=it.user))

        return {
            "rounds": [asdict(it) for it in self.rounds],
            "password": PASSWORD_TEXT,
            "in_backup": {"answers": answers, "calls": calls},
            "not_in_backup": resumed,
            "snoozed": [answer("alarm", "alarm", "times", user=it.user) for it in self.rounds],
            "exports": {it.user: export_of_imports(it.user) for it in self.rounds},
        }


def add_folder_without_copies() -> None:
    # A host refuses an empty folder.
    write_silence(LARGE_FILES / "Trailer.flac", 20, title="Trailer")
    jam("ann", f"host --add {LARGE_FILES}")
    wait_for("the copy", lambda: any(it["state"] == "copied" for it in jam("ann", "search Trailer")))
    jam("ann", f"library source {LARGE_FILES.name} --copy=on-demand")


def queue_for_lookup(name: str) -> str:
    """The mock service knows the songs whose titles begin with `Sung`."""
    room = create_room(f"{name} Karaoke")
    with tempfile.TemporaryDirectory() as folder:
        for number, word in enumerate(("Sung", "Hummed", "Sung Wrongly"), start=1):
            path = Path(folder, f"{number}.flac")
            write_silence(path, 40 + 10 * number + len(name), title=f"{word} {name}", artist="Singer")
            song = jam("ann", f"library add {path}")[-1]["id"]
            jam("ann", f"add {room} {song}")
    jam("ann", f"pause {room}")
    return room


def finish_lookups(room: str) -> Lookups:
    songs = [it["id"] for it in jam("ann", f"queue {room} --all")]

    def wait_for_lookups() -> None:
        wait_for("the lookups", lambda: not any(jam("ann", f"lyrics {it}")[-1]["pending"] for it in songs))

    lookups = Lookups(*songs)
    wait_for_lookups()
    jam("ann", f"lyrics {lookups.removed} --remove")
    jam("ann", f"lyrics {lookups.missed} --retry")
    wait_for_lookups()
    return lookups


def edit_imports(user: str) -> None:
    """Imports a playlist, dated likes and a rating. Then removes a song from each of the first two."""
    folder = Path(user)
    playlist = folder / "Trip.csv"
    write_list(playlist, {"Night 08": "", "Night 09": "", "Night 10": "", "Night 15": ""})
    jam(user, f"playlist import {playlist}")
    write_list(playlist, {"Night 08": "", "Night 09": "", "Night 10": ""})
    jam(user, f"playlist import {playlist}")
    jam(user, "playlist remove Trip 'Night 09'")

    likes = folder / "Likes.csv"
    jam(user, "like Night 16")
    write_list(likes, {"Night 16": "2019-05-01", "Night 17": "2020-06-02", "Night 18": "2021-07-03"})
    jam(user, f"playlist import {likes} --likes")
    jam(user, "unlike 'Night 18'")

    (folder / "Library.xml").write_text(ITUNES)
    jam(user, f"import {folder}/Library.xml")


def write_list(path: Path, dates: dict[str, str]) -> None:
    rows = [f"{title},The Owls,Long Night,{date}\n" for title, date in dates.items()]
    path.write_text("Title,Artist,Album,Added At\n" + "".join(rows))


def export_of_imports(user: str) -> Json:
    export = json.loads(run(user, "me export"))
    return {key: export[key] for key in ("removed_songs", "ratings")}


def create_tokens(user: str) -> Tokens:
    valid = jam(user, "api-token create doorbell")[-1]["token"]
    revoked = jam(user, "api-token create leaked")[-1]["token"]
    jam(user, "api-token revoke leaked")
    return Tokens(valid, revoked)


def play_locally(user: str, name: str) -> None:
    """As a page does that plays an episode. The speaker leaves the list after a few seconds."""
    page = Browser(f"{ADDRESS}:7700", user, PASSWORD_TEXT)
    room = page.post("/web/api/Speakers/PersonalRoom", {})["room"]
    speaker = secrets.token_hex(8)
    page.post("/web/api/Speakers/Attach", {"speaker": speaker, "name": "Phone", "room": room, "volume": 50})
    for change in ({"local_title": f"{name} Bulletin 3"}, {"stop_local": True}):
        page.post("/web/api/Speakers/Adjust", {"speaker": speaker, "request": secrets.token_hex(8), **change})


def erase_uploader(name: str) -> None:
    """Deletes an account with an upload that nobody else needs."""
    user = f"{name.lower()}-leaver"
    register(user, "people invite")
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "book.flac")
        write_silence(path, 30 + len(name), title=f"{name} Diary")
        jam(user, f"podcast add {path}")
    jam(user, "me delete --yes")


def add_single_alarm(user: str) -> None:
    day = WEEKDAYS[(datetime.now(UTC) + WEEKLY_TIMES_AHEAD).weekday()]
    jam(user, f"alarm set 6:30 --shuffle --once --days={day} --zone=UTC")


def episode_audio(secs: int) -> bytes:
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "episode.flac")
        write_silence(path, secs)
        return path.read_bytes()


def close_after_logout(room: str, name: str) -> str:
    """Returns the id of a guest who has requested a song and logged out."""
    guest = f"{name.lower()}-visitor"
    jam("ann", f"room {room} guests-search on")
    jam("ann", f"add {room} --find 'Dawn 01'")
    jam("ann", f"pause {room}")
    admit_guest(room, guest)
    jam(guest, "add --find 'Night 19'")
    jam(guest, "logout")

    jam("ann", f"room {room} admit off")
    jam("ann", f"room {room} guests-upload off")
    return str(jam("ann", f"queue {room}")[-1]["added_by_id"])


def replace_list_by_radio(name: str) -> str:
    room = create_room(f"{name} Study")
    jam("ann", f"play {room} --find 'First Light'")
    jam("ann", f"radio {room} likes --now")
    wait_for("a pick", lambda: any(it["section"] == "pick" for it in jam("ann", f"queue {room} --all")))
    jam("ann", f"pause {room}")
    return room


def ring_doorbell(name: str) -> str:
    room = create_room(f"{name} Kitchen")
    jam("ann", f"play {room} --find 'Dawn 01'")
    announce_now(room, f"{name} bell", secs=len(name))
    pause_after_clip(room)
    return room


def announce_now(room: str, title: str, secs: int) -> None:
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "clip.flac")
        write_tone(path, secs=secs, volume=5)
        jam("ann", f"-r {room} announce {path} --now --title='{title}'")
    wait_for("the clip", lambda: jam("ann", f"status {room}")[-1]["title"] == title)


def pause_after_clip(room: str) -> None:
    wait_for("the end of the clip", lambda: jam("ann", f"status {room}")[-1]["title"] == "Dawn 01")
    jam("ann", f"pause {room}")


def join_and_remove_machine() -> None:
    """Leaves the key and the locked account of a machine that is gone."""
    token = jam("ann", "cluster invite")[-1]["token"]
    with host("carol", f"--join={token} --listen={ADDRESS}:7720 --output=none"):
        pass
    jam("ann", "cluster remove carol")
    shutil.rmtree("carol")


def download_episodes() -> None:
    user = RESIDENTS["Late"]
    jam(user, f"download {jam(user, 'podcast list')[0]['id']}")


def hear_episode_offline() -> subprocess.Popen[bytes]:
    """The position stays on the device, unreported."""
    return start(RESIDENTS["Late"], "listen --offline 'Late Bulletin 3' --output=virtual --for=40", subprocess.DEVNULL)
