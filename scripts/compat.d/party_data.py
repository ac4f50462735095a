"""Has a release host a party on two machines, and saves their home folders and a backup.

cluster/tests/nodes/releases/party.rs opens them. The data contains paths and addresses, so both run in namespaces
where those are fixed. All keys and passwords belong to this throwaway cluster.
"""

import json
import os
import shlex
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from contextlib import ExitStack
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path

import everyday_data
import house_data
import venue_data
from changed_files import ChangedFiles
from party_commands import ADDRESS, ROOT, admit_guest, browser, host, jam, run, write_silence
from recordings_data import Recordings
from stored_data import wait_for
from web_login import Json

RANDOM = Path("/proc/sys/kernel/random")
FEED_PORT = 8000
# A queue holds about 30 minutes, or six of these songs. The rest of a list is stored as a cursor.
SONG_SECS = 300
ALBUMS = [("Long Night", "The Owls", "Night", 20), ("First Light", "Lärche", "Dawn", 4)]
SKIPS = 8
ITUNES = """<plist><dict><key>Tracks</key><dict><key>1</key><dict><key>Track ID</key><integer>1</integer>
<key>Name</key><string>Night 05</string><key>Artist</key><string>The Owls</string>
<key>Album</key><string>Long Night</string><key>Loved</key><true/><key>Rating</key><integer>80</integer>
<key>Play Count</key><integer>7</integer></dict></dict></dict></plist>"""
# The fields of `jam me export` that no other query shows.
EXPORTED = ("ratings", "wishes", "wish_list", "social")
QUERIES = {
    "ann": [
        *("whoami", "people", "songs", "albums", "artists", "playlist list", "playlist show Mixed"),
        *("playlist show Everything", "likes", "likes --type=album", "likes --type=artist"),
        *("podcast list", "podcast episodes", "podcast export", "app-password list"),
    ],
    "bob": ["whoami", "playlist list", "likes", "likes --type=person"],
}


def record(programs: Path, folder: Path) -> None:
    with tempfile.TemporaryDirectory() as root:
        setup = f"mount --bind {shlex.quote(root)} {ROOT}; hostname laptop"
        # Shared time runs on within one boot, and would end the sleep timers. With a boot id of
        # its own, the data looks the same on the recording machine as on any other.
        setup += f"; cat {RANDOM}/uuid >{ROOT}/boot_id; mount --bind {ROOT}/boot_id {RANDOM}/boot_id"
        setup += f'; ip link set lo up; ip address add {ADDRESS} dev lo; exec "$@"'
        command = ["unshare", "--map-root-user", "--net", "--mount", "--uts", "sh", "-ec", setup, "-"]
        path = {"PATH": f"{programs}:{os.environ['PATH']}:/usr/sbin"}
        subprocess.run([*command, sys.executable, "-B", __file__, folder.resolve()], env=path, check=True)


def write_music() -> None:
    songs = [(album, artist, f"{word} {n:02}", n) for album, artist, word, size in ALBUMS for n in range(1, size + 1)]
    for index, (album, artist, title, track) in enumerate(songs):
        # Songs with the same audio would be one song.
        path, secs = Path("ann/Music", album, f"{title}.flac"), SONG_SECS + index
        write_silence(path, secs, title=title, artist=artist, album=album, track=track, bpm=100 + track)
    Path("ann/Music/Long Night/artist.nfo").write_text("<artist><biography>Up all night</biography></artist>")


def collect() -> None:
    jam("ann", "playlist create Mixed Dawn 03")
    jam("ann", "playlist add Mixed Night 07")
    jam("ann", "playlist share Mixed public --editor=bob")
    jam("ann", "playlist create Everything " + " ".join(it["id"] for it in jam("ann", "albums")))
    for words in ("like Night 02", "like Dawn 01", "like --type=album First Light", "follow --type=artist Owls"):
        jam("ann", words)
    jam("bob", "follow --type=person ann")


def rate(app_password: str) -> None:
    Path("Library.xml").write_text(ITUNES)
    jam("ann", "import Library.xml")
    song = jam("ann", "search 'Dawn 02'")[0]["id"]
    query = f"v=1.16.1&c=fixture&u=ann&p={app_password}&id={song}&rating=3"
    with urllib.request.urlopen(f"http://{ADDRESS}:7700/rest/setRating?{query}") as response:
        if b'status="ok"' not in response.read():
            sys.exit("compat: the rating was refused")


def request_songs() -> str:
    """Leaves a guest's album with an upvote among the requests, and an invitation in an inbox."""
    room = jam("ann", "create Requests")[-1]["room"]
    jam("ann", f"room {room} guests-search on")
    admit_guest(room, "sam")
    jam("ann", f"add {room} --find 'Dawn 01'")
    jam("sam", "add --find 'Long Night'")
    jam("ann", f"add {room} --find 'Dawn 02'")
    last = next(row for row in reversed(jam("ann", f"queue {room} --all")) if row["added_by"] == "sam")
    jam("ann", f"upvote {room} {last['row']}")
    browser("ann").post("/web/api/Social/Invite", {"person": "bob", "target": room, "role": "dj"})
    return str(room)


def wish_and_vote(party: str) -> None:
    browser("bob").post("/web/api/Party/AddWish", {"room": party, "text": "Something with bagpipes"})
    jam("bob", f"vote {party}")


def hear_podcast() -> None:
    server = f"127.0.0.1:{FEED_PORT}"
    with tempfile.TemporaryDirectory() as site:
        write_silence(Path(site, "comets.flac"), 600)
        enclosure = f'<enclosure url="http://{server}/comets.flac" type="audio/flac"/>'
        episode = f"<item><title>Comets</title><guid>1</guid><description>Ice</description>{enclosure}</item>"
        Path(site, "feed.xml").write_text(f'<rss version="2.0"><channel><title>Sky</title>{episode}</channel></rss>')
        publisher = HTTPServer(("127.0.0.1", FEED_PORT), partial(SimpleHTTPRequestHandler, directory=site))
        threading.Thread(target=publisher.serve_forever, daemon=True).start()
        jam("ann", f"podcast subscribe http://{server}/feed.xml --allow-host={server}")
        publisher.shutdown()
    jam("ann", "create Talk")
    jam("ann", "podcast play Comets")
    wait_for("the episode", lambda: bool(jam("ann", "status")[-1]["playing"]))
    jam("ann", "pause")
    jam("ann", "seek 200")


def play_half(room: str, songs: list[Json], is_shuffled: bool) -> Json:
    """Pauses in the middle of a list. The result names the current song and all that have yet to play."""

    def queue() -> list[Json]:
        return list(jam("ann", f"status {room}")[-1]["queue"])

    def has_moved_on(entries: int) -> bool:
        status = jam("ann", f"status {room}")[-1]
        return status["title"] in left and len(status["queue"]) >= entries

    left = [it["title"] for it in songs]
    for _ in range(SKIPS):
        wait_for("the next song", lambda: has_moved_on(2))
        current = queue()[0]
        left.remove(current["title"])
        jam("ann", f"skip {room} --entry={current['entry']}")
    wait_for("a full queue", lambda: has_moved_on(6))
    jam("ann", f"pause {room}")
    jam("ann", f"seek {room} 100")
    if len(queue()) >= len(left):
        sys.exit("compat: the whole list is queued, so no cursor is stored; make the albums longer")
    return {"room": room, "is_shuffled": is_shuffled, "left": left}


def populate(party: str, house: house_data.House, venue: venue_data.Venue, everyday: everyday_data.Everyday) -> Json:
    """Leaves a snapshot with log entries after it."""
    changed_files = ChangedFiles()
    recordings = Recordings()
    everyday.prepare()
    collect()
    password = jam("ann", "app-password create phone")[-1]["password"]
    rate(password)
    jam("ann", "download Mixed")
    wait_for("a play", lambda: bool(jam("ann", "recent")))
    lists = [play_half(party, jam("ann", "songs"), is_shuffled=True)]
    wish_and_vote(party)
    requests = request_songs()
    hear_podcast()
    album = jam("ann", "create Album")[-1]["room"]
    jam("ann", f"add {album} --find 'Long Night'")
    house.store_before_snapshot(password)
    changed_files.store("Early")
    recordings.store("Early", everyday_data.RESIDENTS["Early"])
    everyday.store("Early")
    everyday.set_alarms()
    venue.store("Early")
    with everyday.interruptions():
        jam("ann", "cluster snapshot")
    early_snapshot_bytes = snapshot_bytes()
    house.store_after_snapshot(password)
    changed_files.store("Late")
    recordings.store("Late", everyday_data.RESIDENTS["Late"])
    everyday.store("Late")
    everyday_data.join_and_remove_machine()
    everyday_data.download_episodes()
    venue.store("Late")
    # A shuffle of the library also plays the songs that were added after it began.
    lists[0]["left"] += [it["title"] for it in jam("ann", "songs") if it["source"] != "Music"]
    lists.append(play_half(album, jam("ann", "songs --album 'Long Night'"), is_shuffled=False))
    playlist = jam("ann", "create Playlist")[-1]["room"]
    jam("ann", f"playlist play Everything {playlist} --shuffle")
    lists.append(play_half(playlist, jam("ann", "playlist show Everything"), is_shuffled=True))
    jam("bob", "playlist add Mixed Night 11")
    jam("bob", "like Dawn 04")
    wait_for("the copies", lambda: (it := jam("ann", "library status")[-1])["copied"] >= it["items"])
    asked = [(user, words) for user, queries in QUERIES.items() for words in queries]
    answers = [{"user": user, "words": words.split(), "lines": jam(user, words)} for user, words in asked]
    for it in lists:
        status, rules = (jam("ann", f"{verb} {it['room']}")[-1] for verb in ("status", "room"))
        it["status"] = {key: status[key] for key in ("entry", "frame", "playing")}
        it["rules"] = {key: rules[key] for key in ("name", "settings", "members")}
        it["queued"] = [entry["title"] for entry in status["queue"]]
    jam("ann", "cluster backup backup.jam --songs")
    facts = {"app_password": password, "plays": jam("ann", "recent"), "lists": lists, "answers": answers}
    facts |= {"daily": daily_facts(party, requests), "house": house.facts()}
    facts |= {"venue": venue.facts(), "changed_files": changed_files.facts()}
    facts |= {"recordings": recordings.facts(), "everyday": everyday.facts()}
    # A deletion can make a node write a snapshot by itself.
    if snapshot_bytes() != early_snapshot_bytes:
        sys.exit("compat: the node has written a later snapshot, so its log lacks the second half of the data")
    return facts


def snapshot_bytes() -> int:
    """The size of the snapshot of Ann's node."""
    nodes = jam("ann", "cluster status")[-1]["nodes"]
    return int(nodes[0]["snapshot_bytes"])


def daily_facts(party: str, requests: str) -> Json:
    """What releases from feature level 13 on have stored besides."""
    exports = {user: json.loads(run(user, "me export")) for user in QUERIES}
    rows = jam("ann", f"queue {requests} --all")
    return {
        "exports": {user: {key: export[key] for key in EXPORTED} for user, export in exports.items()},
        "requests_room": requests,
        "requests": [{key: row[key] for key in ("title", "added_by", "upvotes")} for row in rows],
        "votes": jam("ann", f"status {party}")[-1]["queue"][0]["votes"],
        "stream_urls": jam("ann", "bridge urls"),
    }


def main(folder: Path) -> None:
    os.chdir(ROOT)
    write_music()
    founder = f"ann/Music --listen={ADDRESS}:7700 --output=virtual --stream {house_data.REMEMBERED_BY_ANN}"
    founder += f" {venue_data.REMEMBERED_BY_ANN}"
    venue = venue_data.Venue()
    with house_data.house() as house, host("ann", founder) as ann:
        wait_for("the daily backup", lambda: any(Path("ann/.local/share/jam/host/backups").glob("000001-*.jam")))
        token = jam("ann", "cluster invite")[-1]["token"]
        friend = f"--join={token} --listen={ADDRESS}:7710 --output=none {house_data.REMEMBERED_BY_BOTH}"
        with host("bob", friend) as bob, ExitStack() as players:
            facts = populate(ann["room"], house, venue, everyday_data.Everyday(house.services, players))
    with everyday_data.hear_episode_offline():
        # This play stays on the device, unreported.
        jam("ann", "listen --offline 'Night 07' --output=virtual --for=40")
    venue.expect_open_starts()
    facts |= {"token": token, "links": {"ann": ann["link"], "bob": bob["link"]}, "recorded_unix": int(time.time())}
    subprocess.run(["tar", "--sort=name", "--exclude=jamd.log", "-cJf", folder / "party.tar.xz", "."], check=True)
    (folder / "party.json").write_text(json.dumps(facts, indent=1) + "\n")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
