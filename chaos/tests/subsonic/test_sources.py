"""A Subsonic server as a source of the library: Supysonic, and a double that misbehaves."""

import json
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

from double import PASSWORD, PICTURE, Double, failed, song, sound
from node import BIN, wait, write_music


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as free:
        return free.getsockname()[1]


def get(port, path):
    connection = HTTPConnection("127.0.0.1", port)
    try:
        connection.request("GET", path)
        return connection.getresponse().read()
    except ConnectionRefusedError:
        return None
    finally:
        connection.close()


def post(port, method, message):
    with closing(HTTPConnection("127.0.0.1", port)) as connection:
        connection.request("POST", f"/web/api/{method}", json.dumps(message), {"Content-Type": "application/json"})
        return json.load(connection.getresponse())


class Case(unittest.TestCase):
    def setUp(self):
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.context = {"cwd": self.home, "env": {"HOME": self.home, "USER": "ann", "JAM_RENDITIONS": "none"}}
        self.port = free_port()
        self.address = f"127.0.0.1:{self.port}"
        (self.home / "password").write_text(f"\ufeff{PASSWORD}\r\n", encoding="utf-8")

    def spawn(self, *command, log="log"):
        with (self.home / log).open("w") as out, (self.home / "password").open() as password:
            process = subprocess.Popen(command, stdin=password, stdout=out, stderr=out, **self.context)
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        return process

    def run_program(self, *command):
        return subprocess.run(command, input="", capture_output=True, encoding="utf-8", timeout=90, **self.context)

    def jam(self, *words):
        ran = self.run_program(BIN / "jam", "--servers", self.address, "--deadline=60", "--json", *words)
        self.assertEqual(ran.returncode, 0, ran)
        return [json.loads(line) for line in ran.stdout.splitlines()]

    def refusal(self, *words):
        ran = self.run_program(BIN / "jam", "--servers", self.address, "--deadline=60", *words)
        self.assertNotEqual(ran.returncode, 0, ran)
        return ran.stderr

    def scan(self):
        self.run_program(BIN / "jam", "--servers", self.address, "--deadline=60", "library", "scan", "--wait")
        return self.jam("library", "status")[0]["sources"][0]

    def songs(self):
        return {row["title"]: row["id"] for row in self.jam("songs")}

    def playlists(self):
        lists = self.jam("playlist", "list")
        return {it["title"]: [row["title"] for row in self.jam("playlist", "show", it["id"])] for it in lists}

    def files_with_password(self):
        forms = PASSWORD.encode(), PASSWORD.encode().hex().encode()
        files = (path for path in self.home.rglob("*") if path.is_file() and path.name != "supysonic.log")
        return {path.name for path in files if any(form in path.read_bytes() for form in forms)}


class Supysonic(Case):
    def start_supysonic(self):
        write_music(self.home / "Music")
        settings = f"[base]\ndatabase_uri=sqlite:///{self.home}/db\n[webapp]\ncache_dir={self.home}/cache\n"
        (self.home / "supysonic.conf").write_text(f"{settings}[daemon]\nsocket={self.home}/socket\n")
        for words in (
            ["user", "add", "ann", "--password", PASSWORD],
            ["folder", "add", "Music", self.home / "Music"],
            ["folder", "scan", "--foreground"],
        ):
            ran = self.run_program(sys.executable, "-m", "supysonic.cli", *words)
            self.assertEqual(ran.returncode, 0, ran)
        port = free_port()
        command = sys.executable, "-m", "supysonic.server", "--server=waitress", "--host=127.0.0.1", f"--port={port}"
        server = self.spawn(*command, log="supysonic.log")
        login = f"u=ann&p=enc:{PASSWORD.encode().hex()}&c=test&f=json"
        found = json.loads(wait("Supysonic", lambda: get(port, f"/rest/search3?{login}&query=")))
        ids = {it["title"]: it["id"] for it in found["subsonic-response"]["searchResult3"]["song"]}
        get(port, f"/rest/createPlaylist?{login}&name=Sea&songId={ids['Flood']}&songId={ids['Ebb <1>']}")
        return server, port, set(ids)

    def host(self, *flags):
        flags += "--data=data", "--output=none", "--headless"
        host = self.spawn(BIN / "jam", "host", f"--listen={self.address}", *flags)
        wait("the scan", lambda: b"The library has" in (self.home / "log").read_bytes() or host.poll() is not None)
        self.assertIsNone(host.poll(), (self.home / "log").read_bytes())
        return host

    def test_a_host_plays_its_songs_and_keeps_them_through_an_outage(self):
        server, port, titles = self.start_supysonic()
        host = self.host(f"--subsonic=http://127.0.0.1:{port}", "--subsonic-user=ann")
        songs = self.songs()
        self.assertEqual(set(songs), titles)
        self.assertEqual(self.playlists(), {"Sea": ["Flood", "Ebb <1>"]})
        wait("the shuffle", lambda: self.jam("library", "status")[0]["copied"] == len(titles))
        for process in host, server:
            process.terminate()
            process.wait()
        self.assertEqual(self.files_with_password(), {"password", "subsonic-password"})
        self.assertEqual((self.home / "data/subsonic-password").stat().st_mode & 0o777, 0o600)

        self.host()
        self.assertIn("does not answer", self.scan()["problem"])
        self.assertEqual(self.songs(), songs)
        self.jam("add", "--item", songs["Flood"])


class Misbehaving(Case):
    def setUp(self):
        super().setUp()
        self.server = Double(self.addCleanup)
        self.jamd = BIN / "jamd", "--id=1", f"--listen={self.address}", f"--peers=1={self.address}", "--data=data"

    def start(self):
        (self.home / "jamd.toml").write_text(f'subsonic = "nas={self.server.url}"\nsubsonic-password-file = "password"')
        self.start_node("--config=jamd.toml")
        wait("the first request", lambda: self.server.calls)
        return self.scan()

    def start_node(self, *flags):
        self.node = self.spawn(*self.jamd, *flags)
        wait("the node", lambda: get(self.port, "/"))

    def go_offline(self):
        self.server.faults = {"*": lambda _: (503, {}, b"")}
        wait("an offline source", lambda: not self.scan()["online"])

    def test_failed_scans_remove_nothing(self):
        outage = 502, {}, b"Bad Gateway"
        self.server.faults = {"search3": lambda query: query["songOffset"] == "6" and outage}
        self.assertEqual(self.start()["items"], 6)
        self.server.faults = {}
        self.assertEqual(self.scan()["items"], 10)
        before, elsewhere = (self.songs(), self.playlists()), Double(self.addCleanup)
        empty = {"albumList2": {}, "searchResult3": {}, "playlists": {}}
        for method, fault, problem in (
            ("search3", lambda query: query["songOffset"] == "3" and failed(0), "error 0"),
            ("*", lambda _: empty, "lists no songs"),
            ("*", lambda _: b"<html>Log in</html>", "not a Subsonic server"),
            ("*", lambda _: (302, {"Location": elsewhere.url}, b""), "redirects"),
            ("*", lambda _: (200, {"Content-Length": 1 << 40}, b" " * 100), "limit of 32 MiB"),
            ("*", lambda _: failed(40), "refused the user name or password"),
            ("getPlaylists", lambda _: outage, "502"),
            ("getPlaylist", lambda _: failed(50), "'Road' can't be read"),
        ):
            self.server.faults = {method: fault}
            self.assertIn(problem, self.scan()["problem"])
            self.assertEqual((self.songs(), self.playlists()), before, problem)
        self.assertEqual(elsewhere.calls, [])
        self.node.kill()
        self.node.wait()
        self.assertEqual(self.files_with_password(), {"password"})

    def test_a_scan_waits_for_a_rate_limit(self):
        refusals = []

        def limit(query):
            # Each scan is refused at its third page, more often than it repeats a failed request.
            if query["songOffset"] == "0":
                refusals[:] = [(429, headers, b"") for headers in ({"Retry-After": 1}, {"Retry-After": 0}, {})]
            return query["songOffset"] == "6" and refusals and refusals.pop()

        self.server.faults = {"search3": limit}
        source = self.start()
        self.assertEqual((source["items"], source["problem"]), (10, ""))

    def test_songs_keep_their_ids_and_playlists_follow(self):
        self.server.has_tokens = False
        self.server.faults = {"search3": lambda _: failed(10)}
        self.assertEqual(self.start()["items"], 10)
        self.assertEqual(len(self.jam("albums")), 6)
        self.assertEqual(self.playlists(), {"Road": ["Song 3", "Song 1", "Song 3"]})
        self.assertIn("comes from a Subsonic server", self.refusal("playlist", "add", "Road", "song-1"))
        before = self.songs()

        # A rebuilt database gives each id to another song, and this search ignores offsets.
        self.server.faults = {"search3": lambda _: {"searchResult3": {"song": self.server.songs[:3]}}}
        self.server.songs = [{**song(number), "id": number + 1} for number in range(1, 11)]
        self.server.playlists = {"Road": [4, 3], "Empty": []}
        self.assertEqual(self.scan()["missing"], 0)
        self.assertEqual(self.songs(), before)
        self.assertEqual(self.playlists(), {"Road": ["Song 3", "Song 2"], "Empty": []})

        self.server.songs[0]["title"] = "New\x1bname"
        del self.server.songs[-1], self.server.playlists["Empty"]
        self.assertEqual(self.scan()["missing"], 1)
        self.assertEqual(self.songs()["New name"], before["Song 1"])
        self.assertEqual(list(self.playlists()), ["Road"])

    def test_playlists_are_restored_restricted_and_forgotten_with_their_source(self):
        self.start()
        self.jam("cluster", "backup", "backup.jam")
        self.node.kill()
        self.node.wait()
        shutil.rmtree(self.home / "data")
        self.jam("cluster", "restore", "backup.jam", "--data=data")
        self.start_node()
        wait("the restored catalog", self.songs)
        self.go_offline()
        self.assertEqual(self.playlists(), {"Road": ["Song 3", "Song 1", "Song 3"]})
        road = self.jam("playlist", "list")[0]["id"]

        self.jam("library", "source", "nas", "--restrict")
        self.assertEqual(self.jam("--user=Subsonic", "playlist", "list"), [])
        self.assertIn("that you may see", self.refusal("playlist", "show", road))
        self.jam("library", "source", "nas", "--unrestrict")
        self.jam("library", "source", "nas", "--forget")
        self.assertEqual((self.songs(), self.playlists()), ({}, {}))

    def test_songs_are_copied_whole_and_only_when_queued(self):
        self.start()
        songs, room = self.songs(), self.jam("create", "Party")[0]["room"]
        self.assertEqual(get(self.port, f"/web/sound/{songs['Song 4']}"), sound(4))
        self.assertEqual(get(self.port, f"/web/covers/{self.jam('songs')[0]['cover']}"), PICTURE)
        self.assertIn("La", str(self.jam("lyrics", songs["Song 4"])))
        [artist] = [row["artists"][0]["id"] for row in self.jam("songs") if row["title"] == "Song 4"]
        profile = post(self.port, "Sources/Artist", {"id": artist})
        self.assertEqual((profile["picture"], profile["biography"]), (artist, "Number 4 & friends"))
        self.assertEqual(get(self.port, f"/web/covers/{artist}"), PICTURE)
        self.assertEqual([query["id"] for method, query in self.server.calls if method == "getCoverArt"][-1], "ar-4")
        self.assertEqual(self.scan()["copied"], 0)

        forbidden = b'<subsonic-response status="failed"><error code="50" message="No"/></subsonic-response>'
        broken = [(200, headers, sound(1)[:9000]) for headers in ({}, {"Content-Length": len(sound(1))})]
        self.server.faults = {"download": lambda _: forbidden, "stream": lambda _: broken and broken.pop()}
        self.jam("add", room, "--item", songs["Song 1"])
        self.server.faults["stream"] = lambda _: forbidden
        self.assertIn("error 50", self.refusal("add", room, "--item", songs["Song 2"]))
        self.assertFalse([query for _, query in self.server.calls if "p" in query])

        self.go_offline()
        self.assertEqual(self.scan()["copied"], 1)
        self.assertEqual(get(self.port, f"/web/sound/{songs['Song 1']}"), sound(1))
        self.assertIn("offline", self.refusal("add", room, "--item", songs["Song 3"]))

    def test_private_playlists_of_others_are_withdrawn_and_never_read(self):
        self.server.playlists = {"Own": [1], "Shared": [2], "Secret": [3]}
        self.start()
        self.assertIn("Secret", self.playlists())
        rows = ("Own", "Ann", False), ("Shared", "bo", True), ("Secret", "bo", False), ("Unstated", "bo", None)
        lists = [{"id": name, "name": name, "owner": owner, "public": public} for name, owner, public in rows]
        self.server.faults = {"getPlaylists": lambda _: {"playlists": {"playlist": lists}}}
        self.assertEqual(self.scan()["problem"], "")
        self.assertEqual(set(self.playlists()), {"Shared"})
        self.assertNotIn("Unstated", [query.get("id") for _, query in self.server.calls])

    def test_a_playlist_is_hidden_while_it_is_not_public_even_if_it_cannot_be_read(self):
        self.start()
        without_flag = {"playlists": {"playlist": [{"id": "Road", "name": "Road"}]}}
        self.server.faults = {"getPlaylists": lambda _: without_flag, "getPlaylist": lambda _: failed(50)}
        self.assertIn("can't be read", self.scan()["problem"])
        self.assertEqual(self.playlists(), {})
        self.server.faults = {}
        self.scan()
        self.assertEqual(self.playlists(), {"Road": ["Song 3", "Song 1", "Song 3"]})

    def test_joint_artists_are_listed_singly(self):
        pair, joint = [{"name": "Mira"}, {"name": "Bo"}], "Mira • Bo"
        names = {"artist": "Mira", "displayArtist": joint, "displayAlbumArtist": joint}
        self.server.songs = [{**song(1), **names, "artists": pair, "albumArtists": pair}]
        self.start()
        self.assertEqual([it["title"] for it in self.jam("artists")], ["Bo", "Mira"])
        self.assertEqual(self.jam("songs")[0]["artist"], joint)

    def test_a_missing_disk_is_an_outage_and_a_missing_file_is_not(self):
        self.start()
        room = self.jam("create", "Party")[0]["room"]
        self.server.faults = dict.fromkeys(["download", "stream"], lambda _: failed(0))
        self.assertIn("offline", self.refusal("add", room, "--all", "--shuffle"))
        self.assertIn("music disk", self.scan()["problem"])
        self.assertNotIn("skipping a song", (self.home / "log").read_text())
        self.server.faults = dict.fromkeys(["download", "stream"], lambda query: query["id"] == "2" and failed(0))
        wait("the disk", lambda: self.jam("library", "status")[0]["sources"][0]["online"])
        self.assertIn("can't be played", self.refusal("add", room, "--item", self.songs()["Song 2"]))
        self.assertTrue(self.scan()["online"])

    def test_mistakes_are_explained_without_the_password(self):
        for program in (*self.jamd, "--check-config"), (BIN / "jam", "host", f"--listen={self.address}"):
            for url, file, advice in (
                (self.server.url.replace("ann", "ann:hunter2"), "password", "can't have a password"),
                (self.server.url.replace("ann@", ""), "password", "--subsonic-user"),
                (self.server.url.replace("http://", ""), "password", "write a URL"),
                (self.server.url, "absent", "can't read"),
            ):
                ran = self.run_program(*program, f"--subsonic={url}", f"--subsonic-password-file={file}")
                self.assertIn(advice, ran.stderr)
                self.assertNotIn("hunter2", ran.stderr)
