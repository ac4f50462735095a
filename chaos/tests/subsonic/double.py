"""A Subsonic server with the habits of real ones: short pages, loose types, and errors with HTTP status 200."""

import hashlib
import io
import json
import threading
import wave
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, urlsplit

PASSWORD = "sésame & 100%"
PAGE_MAX = 3
PICTURE = b"GIF89a\x01\0\x01\0\x80\0\0\xff\0\0\0\0\0,\0\0\0\0\x01\0\x01\0\0\x02\x02\x44\x01\0;"


def sound(number):
    file = io.BytesIO()
    with wave.open(file, "wb") as out:
        out.setparams((1, 2, 8000, 0, "NONE", ""))
        out.writeframes(bytes([0, number % 100, 0, 0]) * 4000)
    return file.getvalue()


def song(number):
    album = number // 2
    tags = {"title": f"Song {number}", "artist": f"Artist {number}", "album": 1980 + album, "track": str(number)}
    file = {"path": f"/music/{number}.wav", "suffix": "wav", "size": len(sound(0)), "duration": 1}
    return {"id": number, "albumId": f"al {album}&", "artistId": number, **tags, **file}


def failed(code):
    return {"status": "failed", "error": {"code": code, "message": f"no luck with {PASSWORD}"}}


def page(rows, offset):
    rows = rows[int(offset) :][:PAGE_MAX]
    return rows[0] if len(rows) == 1 else rows


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        url = urlsplit(self.path)
        method = url.path.removeprefix("/sub/rest/").removesuffix(".view")
        query = dict(parse_qsl(url.query, keep_blank_values=True))
        self.server.calls.append((method, query))
        fault = self.server.faults.get(method) or self.server.faults.get("*")
        answer = fault and fault(query) or self.server.answer(method, query)
        if isinstance(answer, dict):
            answer = json.dumps({"subsonic-response": {"status": "ok", **answer}}).encode()
        if isinstance(answer, bytes):
            answer = 200, {"Content-Length": len(answer)}, answer
        status, headers, body = answer
        self.send_response_only(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        # A node that only checks for a file hangs up early.
        with suppress(ConnectionError):
            self.wfile.write(body)


class Double(ThreadingHTTPServer):
    def __init__(self, on_exit):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://ann@127.0.0.1:{self.server_port}/sub"
        self.songs = [song(number) for number in range(1, 11)]
        self.playlists = {"Road": [3, 1, 3, 99]}
        self.has_tokens = True
        self.calls = []
        # By method or "*": a function of the query that may return an answer, bytes, or status, headers and body.
        self.faults = {}
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()
        on_exit(self.server_close)
        on_exit(self.shutdown)

    def answer(self, method, query):
        token = hashlib.md5((PASSWORD + query.get("s", "")).encode()).hexdigest()
        if "t" in query and not self.has_tokens:
            return failed(41)
        if query["u"] != "ann" or query.get("t") != token and query.get("p") != f"enc:{PASSWORD.encode().hex()}":
            return failed(40)
        albums = {}
        for it in self.songs:
            albums.setdefault(it["albumId"], []).append(it)
        found = next((it for it in self.songs if str(it["id"]) == query.get("id")), None)
        match method:
            case "ping":
                return {}
            case "getAlbumList2":
                rows = [{"id": id, "artist": "Many", "coverArt": id, "songCount": len(it)} for id, it in albums.items()]
                return {"albumList2": {"album": page(rows, query["offset"])}}
            case "search3":
                return {"searchResult3": {"song": page(self.songs, query["songOffset"])}}
            case "getAlbum":
                return {"album": {"song": albums[query["id"]]}}
            case "getPlaylists":
                rows = [{"id": name, "name": name, "public": True} for name in self.playlists]
                return {"playlists": {"playlist": rows}}
            case "getPlaylist":
                return {"playlist": {"entry": [{"id": id} for id in self.playlists[query["id"]]]}}
            case "getArtist":
                return {"artist": {"id": query["id"], "coverArt": f"ar-{query['id']}"}}
            case "getArtistInfo2":
                return {"artistInfo2": {"biography": f'Number {query["id"]} &amp; <a href="x">friends</a>'}}
            case "getCoverArt":
                return PICTURE
            case "getLyricsBySongId":
                return {"lyricsList": {"structuredLyrics": {"synced": True, "line": {"start": 250, "value": "La"}}}}
            case "getSong" if found:
                return {"song": found}
            case "download" | "stream" if found:
                return sound(int(found["track"]))
        return failed(70)
