"""crowd.py --bin DIR [--runs N] [--dir DIR] [--watchers N]: what a crowd costs three nodes on this machine. It watches a room in which nothing happens,
falls silent without closing its connections, and then opens connections that never say anything. The runs follow each other on the same nodes.

Prints a Markdown table. --bin has jamd and jam. It speaks just enough HTTP/2 itself, since a library would take more memory than the nodes.
"""
import argparse, json, os, resource, select, socket, struct, subprocess, tempfile, time, urllib.request

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("--bin", required=True)
parser.add_argument("--runs", type=int, default=3)
parser.add_argument("--dir", default=tempfile.gettempdir(), help="where the nodes' folders are made")
parser.add_argument("--watchers", type=int, default=10_000)
parser.add_argument("--base-port", type=int, default=7930)
options = parser.parse_args()
PORTS = [options.base_port + node for node in (1, 2, 3)]
DATA, HEADERS, SETTINGS, PING = 0, 1, 4, 6
ACK, END_STREAM, END_HEADERS = 1, 1, 4
IDLE_SECS, PATIENCE_SECS = 15, 120


def frame(kind, flags, stream, body=b""):
    return len(body).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + body


def watch_request(room):
    fields = {":method": "POST", ":scheme": "http", ":authority": "localhost", ":path": "/jam.v1.Rooms/Watch", "content-type": "application/grpc"}
    text = lambda value: bytes([len(value)]) + value.encode()
    head = b"".join(b"\0" + text(name) + text(value) for name, value in fields.items())
    message = b"\x12" + text(room)
    body = struct.pack(">BI", 0, len(message)) + message
    return b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0) + frame(HEADERS, END_HEADERS, 1, head) + frame(DATA, END_STREAM, 1, body)


class Crowd:
    """Connections that answer settings and pings while `serve` runs."""

    def __init__(self):
        self.poll, self.sockets, self.unread, self.wanted, self.served, self.closed = select.epoll(), {}, {}, b"", set(), 0

    def connect(self, port, request):
        line = socket.create_connection(("127.0.0.1", port))
        # No port waits after a close: the next run needs them all.
        line.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        line.sendall(request)
        self.sockets[line.fileno()], self.unread[line.fileno()] = line, b""
        self.poll.register(line, select.EPOLLIN)

    def serve(self, secs):
        for number, _ in self.poll.poll(secs):
            try:
                self.read(number)
            except ConnectionError:
                self.poll.unregister(number)
                self.closed += 1

    def read(self, number):
        line = self.sockets[number]
        if not (came := line.recv(65536)):
            raise ConnectionError
        unread = self.unread[number] + came
        while len(unread) >= (end := 9 + int.from_bytes(unread[:3], "big")):
            kind, flags, body, unread = unread[3], unread[4], unread[9:end], unread[end:]
            if kind in (SETTINGS, PING) and not flags & ACK:
                line.sendall(frame(kind, ACK, 0, body if kind == PING else b""))
            elif kind == DATA and self.wanted in body:
                self.served.add(number)
        self.unread[number] = unread

    def serve_until(self, what, is_done):
        until = time.monotonic() + PATIENCE_SECS
        while not is_done():
            if time.monotonic() > until:
                raise SystemExit(f"crowd: timed out waiting for {what}; {len(self.served)} were served and {self.closed} closed")
            self.serve(0.02)

    def close(self):
        [line.close() for line in self.sockets.values()]


class Cluster:
    def __init__(self, folder):
        peers = ",".join(f"{node}=127.0.0.1:{port}" for node, port in enumerate(PORTS, 1))
        start = lambda node, port: [f"{options.bin}/jamd", "--id", str(node), "--data", f"{folder}/{node}", "--listen", f"127.0.0.1:{port}", "--peers", peers]
        # The crowd shares the nodes' cores.
        self.nodes = [subprocess.Popen([*start(*node), "--log", "error", "--election-ms", "1000..2000"], stdout=subprocess.DEVNULL) for node in enumerate(PORTS, 1)]
        self.jam = [f"{options.bin}/jam", "--servers", ",".join(f"127.0.0.1:{port}" for port in PORTS), "--state-dir", f"{folder}/state", "--json", "--deadline", "60"]

    def wait_until_ready(self):
        until = time.monotonic() + PATIENCE_SECS
        for port in PORTS:
            while True:
                try:
                    urllib.request.urlopen(f"http://127.0.0.1:{port}/readyz", timeout=5).close()
                    break
                except OSError as error:
                    if time.monotonic() > until:
                        raise SystemExit(f"crowd: the node at port {port} did not get ready: {error}")
                    time.sleep(0.1)

    def run(self, *words):
        return json.loads(subprocess.run([*self.jam, *words], stdout=subprocess.PIPE, check=True).stdout)

    def memory_mb(self):
        return sum(int(open(f"/proc/{node.pid}/statm").read().split()[1]) for node in self.nodes) * resource.getpagesize() / 1e6

    def cpu_secs(self):
        fields = [open(f"/proc/{node.pid}/stat").read().rsplit(") ", 1)[1].split() for node in self.nodes]
        return sum(int(user) + int(system) for user, system in (field[11:13] for field in fields)) / os.sysconf("SC_CLK_TCK")

    def files(self):
        return sum(len(os.listdir(f"/proc/{node.pid}/fd")) for node in self.nodes)

    def outlast(self, files):
        """Waits until the nodes have closed what a crowd left open. Answers the seconds, and the most memory and connections meanwhile."""
        began, most_mb, most = time.monotonic(), 0, 0
        while (held := self.files() - files) > 50:
            if time.monotonic() > began + PATIENCE_SECS:
                raise SystemExit(f"crowd: the nodes still hold {held} connections")
            most_mb, most = max(most_mb, self.memory_mb()), max(most, held)
            time.sleep(0.2)
        return time.monotonic() - began, most_mb, most


def watchers(cluster, room, run):
    crowd, files, figures = Crowd(), cluster.files(), {"before: memory, MB": cluster.memory_mb()}
    for number in range(options.watchers):
        crowd.connect(PORTS[number % 3], watch_request(room))
        crowd.serve_until("watchers to get the room", lambda: number - len(crowd.served) < 64)
    crowd.serve_until("watchers to get the room", lambda: len(crowd.served) == options.watchers)
    began, cpu_secs = time.monotonic(), cluster.cpu_secs()
    crowd.serve_until("time to pass", lambda: time.monotonic() > began + IDLE_SECS)
    figures["idle watchers: CPU, cores"] = (cluster.cpu_secs() - cpu_secs) / (time.monotonic() - began)
    figures["idle watchers: memory, MB"] = cluster.memory_mb()
    crowd.wanted, crowd.served, began = f"name of run {run}".encode(), set(), time.monotonic()
    cluster.run("rename", room, crowd.wanted.decode())
    crowd.serve_until("watchers to hear of an edit", lambda: len(crowd.served) == options.watchers)
    figures["idle watchers: from the start of `jam rename` to the last, s"] = time.monotonic() - began
    figures["idle watchers: closed by a node"] = crowd.closed
    figures["they fall silent: all closed after, s"], figures["they fall silent: most memory, MB"], _ = cluster.outlast(files)
    crowd.close()
    return figures


def mutes(cluster, room):
    crowd, files, began = Crowd(), cluster.files(), time.monotonic()
    for number in range(options.watchers):
        crowd.connect(PORTS[number % 3], b"")
    opened = time.monotonic()
    cluster.run("rename", room, "beside mutes")
    took = time.monotonic() - opened
    _, most_mb, most = cluster.outlast(files)
    crowd.close()
    names = ["most that the nodes hold", "most memory, MB", "`jam rename` behind them, s", "all closed after, s"]
    return {f"mute connections: {name}": value for name, value in zip(names, [most, most_mb, took, time.monotonic() - began])}


def main():
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if files_max < options.watchers + 100:
        raise SystemExit(f"crowd: a process may open {files_max} files; raise `ulimit -Hn`, or lower --watchers")
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    with tempfile.TemporaryDirectory(dir=options.dir) as folder:
        cluster = Cluster(folder)
        try:
            cluster.wait_until_ready()
            room = cluster.run("create", "crowd")["room"]
            runs = [watchers(cluster, room, run) | mutes(cluster, room) for run in range(options.runs)]
        finally:
            [node.terminate() for node in cluster.nodes]
            [node.wait() for node in cluster.nodes]
    print(f"| {options.watchers:,} connections, all three nodes | " + " | ".join(f"run {run + 1}" for run in range(options.runs)) + " |")
    print("| --- " * (1 + options.runs) + "|")
    for name in runs[0]:
        print(f"| {name} | " + " | ".join(f"{run[name]:.3g}" if run[name] < 1000 else f"{run[name]:,.0f}" for run in runs) + " |")


main()
