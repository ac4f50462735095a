"""A guest who connects as the web app does: over TLS, from an address of its own, with two WebSockets and HTTP."""

import asyncio
import base64
import itertools
import json
import os
import ssl
import struct
from dataclasses import dataclass
from typing import Any

# As in client/web/net/probes.js, for a visible page.
BURST_PROBES, BURST_PAUSE_SECS = 8, 1
# The best rendition that a page fetches.
KBPS = 160
TEXT, CLOSE, PING, PONG = 1, 8, 9, 10
FINAL = 0x80

Message = dict[str, Any]


@dataclass
class Party:
    """What all guests share, with their totals."""

    port: int
    tls: ssl.SSLContext
    room: str
    invite: str
    track: str
    probes: int = 0
    audio_bytes: int = 0


@dataclass
class Response:
    headers: dict[str, str]
    body: bytes


class Connection:
    """HTTP/1.1, or a WebSocket (RFC 6455) after `upgrade`. These responses are never chunked."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, port: int) -> None:
        self.reader, self.writer = reader, writer
        self.headers = {"Host": f"127.0.0.1:{port}", "Origin": f"https://127.0.0.1:{port}"}

    async def request(self, path: str, message: Message | None = None) -> Response:
        body = json.dumps(message).encode() if message else b""
        content = {"Content-Type": "application/json", "Content-Length": str(len(body))} if body else {}
        lines = [f"{'POST' if body else 'GET'} {path} HTTP/1.1"]
        lines += [f"{name}: {value}" for name, value in (self.headers | content).items()]
        self.writer.write("\r\n".join([*lines, "", ""]).encode() + body)

        status, *fields = (await self.reader.readuntil(b"\r\n\r\n")).decode().strip().split("\r\n")
        headers = {name.lower(): value for name, _, value in (field.partition(": ") for field in fields)}
        answer = await self.reader.readexactly(int(headers.get("content-length", 0)))
        if int(status.split()[1]) >= 300:
            raise ConnectionError(f"{path}: {status} {answer!r}")
        return Response(headers, answer)

    async def upgrade(self, path: str) -> None:
        self.headers |= {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13"}
        self.headers["Sec-WebSocket-Key"] = base64.b64encode(os.urandom(16)).decode()
        await self.request(path)

    def send(self, message: Message) -> None:
        self.send_frame(TEXT, json.dumps(message).encode())

    def send_frame(self, opcode: int, payload: bytes) -> None:
        # A mask of zeros leaves the payload as it is, and costs the node as much as any other.
        length = bytes([0x80 | len(payload)]) if len(payload) < 126 else struct.pack(">BH", 0xFE, len(payload))
        self.writer.write(bytes([FINAL | opcode]) + length + bytes(4) + payload)

    async def receive(self) -> None:
        """Reads one message, and discards it unless it ends the socket."""
        message = b""
        while True:
            flags, length = await self.reader.readexactly(2)
            if length >= 126:
                length = int.from_bytes(await self.reader.readexactly(2 if length == 126 else 8))
            opcode, payload = flags & 0x0F, await self.reader.readexactly(length)
            if opcode == PING:
                self.send_frame(PONG, payload)
                continue
            message += payload
            if flags & FINAL:
                break
        if opcode == CLOSE or b'"type":"bye"' in message:
            raise ConnectionError(f"the node closed a socket: {message!r}")


class Guest:
    def __init__(self, party: Party, number: int) -> None:
        self.party = party
        self.name = f"Guest {number}"
        self.address = f"127.1.{number // 250}.{number % 250 + 1}"
        self.connections: list[Connection] = []
        self.token = self.receipt = ""

    async def join(self, tasks: asyncio.TaskGroup) -> list[asyncio.Task[None]]:
        """Logs in with the invite, and returns the tasks that go on listening."""
        http = await self.connect()
        enter = {"action": "enter", "name": self.name, "invite": self.party.invite, "attempt": os.urandom(32).hex()}
        self.token = json.loads((await http.request("/web/session", enter)).body)["login"]["access_token"]
        http.headers["Authorization"] = f"Bearer {self.token}"

        room = await self.open_socket("/web/room")
        time = await self.open_socket("/web/time")
        return [tasks.create_task(work) for work in (self.watch(room), self.probe(time), self.fetch_audio(http))]

    def leave(self) -> None:
        for connection in self.connections:
            connection.writer.transport.abort()

    async def connect(self) -> Connection:
        party = self.party
        streams = await asyncio.open_connection("127.0.0.1", party.port, ssl=party.tls, local_addr=(self.address, 0))
        self.connections.append(Connection(*streams, party.port))
        return self.connections[-1]

    async def open_socket(self, path: str) -> Connection:
        socket = await self.connect()
        await socket.upgrade(path)
        socket.send({"type": "hello", "version": 1, "room": self.party.room, "token": self.token, "changes": True})
        await socket.receive()
        return socket

    async def watch(self, socket: Connection) -> None:
        while True:
            await socket.receive()

    async def probe(self, socket: Connection) -> None:
        numbers = itertools.count(1)
        report = {"type": "report", "device": "phone", "state": "playing", "bound_ns": 2_000_000, "kbps": KBPS}
        while True:
            for index in range(BURST_PROBES):
                socket.send({"type": "probe", "seq": next(numbers), "immediate": index > 0})
                await socket.receive()
                self.party.probes += 1
            socket.send(report | {"buffer_ms": 30_000, "receipt": self.receipt})
            await asyncio.sleep(BURST_PAUSE_SECS)

    async def fetch_audio(self, http: Connection) -> None:
        """A page fetches each song in one go. This spreads the same requests over the time that the song plays."""
        path = f"/audio/{self.party.track}/{KBPS}"
        manifest = json.loads((await http.request(f"{path}/manifest.json")).body)
        clock = asyncio.get_running_loop()
        due = clock.time()
        for index, segment in itertools.cycle(enumerate(manifest["segments"])):
            response = await http.request(f"{path}/{index}/{segment['hash']}")
            self.receipt = response.headers.get("jam-receipt", "")
            self.party.audio_bytes += len(response.body)
            due += segment["frames"] / manifest["sample_rate"]
            await asyncio.sleep(due - clock.time())
