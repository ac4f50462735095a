"""Adds to a party what feature levels 14 to 18 store.

Each kind of state is made twice, so that one is in the snapshot and one in the log after it.
cluster/tests/nodes/releases/party/house.rs checks both.
"""

import json
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import asdict, dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

import mock_services
from party_commands import ADDRESS, admit_guest, browser, jam, run, start
from stored_data import wait_for
from web_login import Json

SERVICES_URL = f"http://{mock_services.HOST}"
SECOND_BACKUP_FOLDER = Path("usb")
# The flags of `jam host` that later runs remember.
REMEMBERED_BY_BOTH = f"--allow-fetch={mock_services.HOST}"
REMEMBERED_BY_ANN = f"{REMEMBERED_BY_BOTH} --backup-folder={SECOND_BACKUP_FOLDER}"
# The tests set the date to an hour after the recording. Nothing may be due near that time.
WEEKLY_TIMES_AHEAD = timedelta(days=3)
SLEEP_TIMER_SECS = 24 * 3600
GUESTS_SONG = "Dawn 03"
WEEKDAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")
# A play that is reported over an hour late also stores the time of its report.
REPORT_DELAY_SECS = 2 * 3600
# A schedule's warnings are not stored, and depend on which speakers are running.
SCHEDULE_FIELDS = ("times", "next_time", "next_due_unix", "without_music", "misses", "announcements", "wall_text")


@dataclass
class Round:
    """The state that was made on one side of the snapshot."""

    # A room with a schedule, an uploaded album, and a removed request.
    bar: str
    removed_row: str
    # A room whose list has replaced another one.
    den: str
    smart_playlist: str
    # A room that is paused in a station, with automatic picks behind it.
    radio: str
    speaker: str
    sleeper: str
    sleep_timer: Json


class House:
    def __init__(self, services: mock_services.Services, speakers: ExitStack) -> None:
        self.services = services
        self.speakers = speakers
        self.rounds: list[Round] = []

    def store_before_snapshot(self, app_password: str) -> None:
        set_key = f"scrobble lastfm-key {mock_services.LASTFM_KEY} {SERVICES_URL}/lastfm"
        jam("ann", set_key, typed=mock_services.LASTFM_SECRET)
        jam("ann", "scrobble connect lastfm")
        self.store("Early", sleeper="bob", app_password=app_password)

    def store_after_snapshot(self, app_password: str) -> None:
        self.store("Late", sleeper="ann", app_password=app_password)
        import_playlist()

    def store(self, name: str, sleeper: str, app_password: str) -> None:
        station = jam("ann", f"station add {SERVICES_URL}/{name}.mp3 '{name} Waves'")[-1]["station"]["id"]
        rules = "'artist is The Owls' 'tempo at-least 110' --order=-tempo --limit=3"
        smart_playlist = jam("ann", f"playlist smart '{name} Tempo' {rules}")[-1]["id"]
        self.leave_listen_waiting(name, app_password)

        bar = create_room(f"{name} Bar")
        upload_album(bar, name)
        outlast_author(bar, guest=f"{name.lower()}-guest")
        removed_row = remove_request(bar)

        speaker = f"{name.lower()}-speaker"
        self.lend_speaker(speaker, bar)
        set_weekly_times(bar, station, speaker)
        announce(bar, name)
        sleep_timer = set_sleep_timer(sleeper, bar)

        den = create_room(f"{name} Den")
        replace_list(den, smart_playlist)

        radio = create_room(f"{name} Radio")
        end_link_by_ban(radio, guest=f"{name.lower()}-pest")
        pause_in_station(radio, station)

        stored = Round(
            bar=bar,
            removed_row=removed_row,
            den=den,
            smart_playlist=smart_playlist,
            radio=radio,
            speaker=speaker,
            sleeper=sleeper,
            sleep_timer=sleep_timer,
        )
        self.rounds.append(stored)

    def leave_listen_waiting(self, name: str, app_password: str) -> None:
        """Connects one more service, and reports a play while all of them are down."""
        jam("ann", f"scrobble connect listenbrainz {SERVICES_URL}/{name}", typed=mock_services.LISTENBRAINZ_TOKEN)
        if self.services.takes_listens:
            report_play("Night 12", app_password)
            wait_for("a sent listen", lambda: all(it["sent"] for it in jam("ann", "scrobble")))

        self.services.takes_listens = False
        report_play(f"Night {13 + len(self.rounds)}", app_password)
        wait_for("a delayed listen", lambda: all(it["state"] == "delayed" for it in jam("ann", "scrobble")))

    def lend_speaker(self, speaker: str, room: str) -> None:
        """Bob's sound moves to this speaker, which ends any earlier loan."""

        def is_listed(**house: object) -> bool:
            rows = [it for it in jam("ann", "speakers") if it["name"] == speaker]
            return any(house.items() <= it["house"].items() for it in rows)

        words = f"listen --headless --silent --device={speaker} --output=virtual --volume=35 --channel=left"
        player = self.speakers.enter_context(start("ann", words, subprocess.DEVNULL))
        # A player that quits would end its loan.
        self.speakers.callback(player.kill)
        wait_for("the speaker", lambda: is_listed(running=True))

        jam("ann", f"speakers share {speaker} bob")
        jam("bob", f"here {room} --on={speaker}")
        wait_for("the loan", lambda: is_listed(user="bob"))

    def facts(self) -> Json:
        answers = [answer("station list")]
        calls = []
        uploads = {}
        for it in self.rounds:
            # A resumed party may give the library's songs new entries, but keeps their rows.
            answers += [
                answer(f"--room={it.bar} schedule", *SCHEDULE_FIELDS),
                answer(f"queue {it.bar} --all", "row", "title", "added_by"),
                answer(f"queue {it.den} --all", "row", "title", "added_by"),
                answer(f"status {it.den}", "playing", "frame", "list"),
                answer(f"playlist show {it.smart_playlist}", "id", "title"),
            ]
            calls.append(call("bob", "Order/Show", {"room": it.bar}, "removed", "wall_text"))
            entries = jam("ann", f"status {it.bar}")[-1]["queue"]
            uploads[it.bar] = [entry for entry in entries if entry["title"] != GUESTS_SONG]

        owls = next(it for it in jam("ann", "artists") if it["title"] == "The Owls")
        not_in_backup = {
            "answers": [answer(f"status {it.radio}", "live", "radio") for it in self.rounds],
            "calls": [call("ann", "Sources/Artist", {"id": owls["id"]}, "biography", "followers")],
        }

        return {
            "rounds": [asdict(it) for it in self.rounds],
            "in_backup": {"answers": answers, "calls": calls},
            "not_in_backup": not_in_backup,
            "uploads": uploads,
            "scrobbling": export("ann")["scrobbling"],
        }


@contextmanager
def house() -> Iterator[House]:
    """Must outlast the party's hosts, so that they stop while the speakers are lent."""
    SECOND_BACKUP_FOLDER.mkdir()
    with tempfile.TemporaryDirectory() as folder:
        station = Path(folder, "station.mp3")
        write_tone(station, secs=10, volume=1)
        station_mp3 = station.read_bytes()
    with mock_services.running(station_mp3) as services, ExitStack() as speakers:
        yield House(services, speakers)


def answer(words: str, *fields: str, user: str = "ann") -> Json:
    """What a command prints: these fields of each line, or else all."""
    lines = [{field: line[field] for field in fields or line} for line in jam(user, words)]
    return {"user": user, "words": words.split(), "lines": lines}


def call(user: str, method: str, request: Json, *fields: str) -> Json:
    """These fields of the web API's reply, for the state that no command shows."""
    reply = browser(user).post(f"/web/api/{method}", request)
    return {"user": user, "method": method, "request": request, "reply": {field: reply[field] for field in fields}}


def export(user: str) -> Json:
    exported: Json = json.loads(run(user, "me export"))
    return exported


def write_tone(path: Path, secs: float, volume: float, **tags: object) -> None:
    """Unlike silence, a tone has a loudness, and so a gain."""
    # Its period is eight samples, so it compresses well.
    tone = f"sine=frequency=1000:sample_rate=8000:duration={secs},volume={volume}"
    command = ["ffmpeg", "-v", "error", "-f", "lavfi", "-i", tone, "-metadata_header_padding", "0"]
    command += [word for name, value in tags.items() for word in ("-metadata", f"{name}={value}")]
    subprocess.run([*command, path], check=True)


def create_room(name: str) -> str:
    room = str(jam("ann", f"create '{name}'")[-1]["room"])
    jam("ann", f"room {room} autoplay off")
    return room


def report_play(title: str, app_password: str, user: str = "ann") -> None:
    song = jam(user, f"search '{title}'")[0]["id"]
    played_ms = int(time.time() - REPORT_DELAY_SECS) * 1000
    query = f"v=1.16.1&c=fixture&u={user}&p={app_password}&id={song}&time={played_ms}"
    with urllib.request.urlopen(f"http://{ADDRESS}:7700/rest/scrobble?{query}") as response:
        if b'status="ok"' not in response.read():
            sys.exit("compat: the play was refused")


def upload_album(room: str, name: str) -> None:
    """The songs differ in loudness, and share the gain of the louder one."""
    # Songs with the same audio would be one song, so each round has its own length.
    secs = len(name)
    with tempfile.TemporaryDirectory() as folder:
        for track, volume in enumerate((1, 4), start=1):
            tags = {"title": f"{name} Tone {track}", "artist": "Sine", "album": f"{name} Tones", "track": track}
            write_tone(Path(folder, f"{track}.flac"), secs=secs, volume=volume, **tags)
        jam("ann", f"add {room} {folder}")


def outlast_author(room: str, guest: str) -> None:
    """Leaves a request of a guest who is forgotten."""
    jam("ann", f"room {room} guests-search on")
    admit_guest(room, guest)
    jam(guest, f"add --find '{GUESTS_SONG}'")
    jam(guest, "me delete --yes")


def remove_request(room: str) -> str:
    jam("ann", f"role {room} bob dj")
    jam("bob", f"add {room} --find 'Dawn 04'")
    row = next(it for it in jam("ann", f"queue {room} --all") if it["added_by"] == "bob")["row"]
    jam("ann", f"upvote {room} {row}")
    jam("ann", f"remove {room} {row}")
    return str(row)


def set_weekly_times(room: str, station: str, speaker: str) -> None:
    day = WEEKDAYS[(datetime.now(UTC) + WEEKLY_TIMES_AHEAD).weekday()]
    when = f"--days={day} --zone=Europe/Berlin"
    jam("ann", f"-r {room} schedule start 7:00 {station} {when} --on={speaker} --speaker-volume=30")
    jam("ann", f"-r {room} schedule start 9:00 daily mix {when}")
    jam("ann", f"-r {room} schedule start 17:00 Mixed --shuffle {when}")
    jam("ann", f"-r {room} schedule last-song 22:45 {when}")
    pause = jam("ann", f"-r {room} schedule pause 23:00 {when}")[-1]
    jam("ann", f"-r {room} schedule off {pause['id']}")


def announce(room: str, name: str) -> None:
    """Leaves a clip that is queued and repeats, and a text on the wall."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "clip.flac")
        write_tone(path, secs=len(name) / 4, volume=2)
        clip = jam("ann", f"-r {room} announce {path} --title='{name} orders'")[-1]
    jam("ann", f"-r {room} announce {clip['id']} --every=600")
    jam("ann", f"-r {room} wall {name} happy hour")


def replace_list(room: str, playlist: str) -> None:
    def is_playing(title: str) -> bool:
        status = jam("ann", f"status {room}")[-1]
        return bool(status["playing"] and status["title"] == title)

    jam("ann", f"play {room} --find 'First Light'")
    wait_for("the first list", lambda: is_playing("Dawn 01"))

    jam("ann", f"playlist play {playlist} {room}")
    wait_for("the second list", lambda: is_playing("Night 20"))
    jam("ann", f"pause {room}")
    wait_for("a full queue", lambda: all(it["entry"] for it in jam("ann", f"queue {room} --all")))


def set_sleep_timer(user: str, room: str) -> Json:
    timer = {"room": room, "after_secs": SLEEP_TIMER_SECS, "mutes": True, "request": room}
    browser(user).post("/web/api/Speakers/SetSleep", timer)
    records: list[Json] = export(user)["speakers"]
    return next(it for it in records if it["type"] == "sleep_timer")


def pause_in_station(room: str, station: str) -> None:
    jam("ann", f"radio {room} Night 01")
    wait_for("a pick", lambda: any(it["section"] == "pick" for it in jam("ann", f"queue {room} --all")))

    jam("ann", f"-r {room} station play {station}")
    jam("ann", f"pause {room}")


def end_link_by_ban(room: str, guest: str) -> None:
    """The link's record keeps the uses that it had left."""
    admit_guest(room, guest)
    jam("ann", f"ban {room} {guest}")


def import_playlist() -> None:
    """The client keeps a record of the import."""
    songs = [f"ann/Music/First Light/Dawn {track:02}.flac\n" for track in (1, 2, 3)]
    Path("Imported.m3u8").write_text("".join(songs))
    jam("ann", "playlist import Imported.m3u8")
