"""add.py --bin DIR [--runs N] [--dir DIR] [--songs KIND:SECS,…]: how soon a new song is acknowledged by a cluster of three nodes on this machine,
beside the time that copying the same bytes durably to three folders takes; and how soon two listeners hear it who wait in an empty room,
after an upload or from a music folder.

Prints a Markdown table. The songs are made by ffmpeg, pink noise in one ear and a tone in the other, and kept in --dir for the next time.
--bin has jamd and jam.
"""
import argparse, json, os, re, shutil, statistics, struct, subprocess, tempfile, threading, time, urllib.request

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("--bin", required=True)
parser.add_argument("--runs", type=int, default=3)
parser.add_argument("--dir", default=tempfile.gettempdir(), help="where songs are kept, and the nodes' folders are made")
parser.add_argument("--songs", default="flac:240,mp3:240,m4a:240,ogg:240,opus:240,wav:240,flac:7200", help="container:seconds, …")
parser.add_argument("--base-port", type=int, default=7900)
options = parser.parse_args()
NODES = (1, 2, 3)
ENCODE = {"mp3": ["-b:a", "320k"], "m4a": ["-b:a", "192k"], "ogg": ["-q", "5"], "opus": ["-b:a", "128k"], "flac": [], "wav": []}


def song_of(kind, secs):
    """The path of such a song, which is made if it is not there."""
    path = f"{options.dir}/noise-{secs}.{kind}"
    if os.path.exists(path):
        return path
    sound = f"anoisesrc=c=pink:a=0.3:r=44100:d={secs}[l];sine=f=330:r=44100:d={secs}[r];[l][r]join=inputs=2:channel_layout=stereo"
    half = f"{options.dir}/half.{kind}"
    subprocess.run(["ffmpeg", "-nostdin", "-v", "error", "-y", "-filter_complex", sound, *ENCODE[kind], half], check=True)
    os.rename(half, path)
    return path


class Cluster:
    def __init__(self, folder):
        self.folder = folder
        at = lambda node: f"127.0.0.1:{options.base_port + node}"
        peers = ",".join(f"{node}={at(node)}" for node in NODES)
        self.nodes = []
        os.mkdir(f"{folder}/music")
        for node in NODES:
            with open(f"{folder}/node{node}.log", "w") as log:
                command = [f"{options.bin}/jamd", "--id", str(node), "--data", f"{folder}/node{node}", "--listen", at(node), "--peers", peers]
                command += ["--music", f"{folder}/music"] if node == NODES[-1] else []
                # Renditions are made later, and would take the processor from the next song.
                self.nodes.append(subprocess.Popen([*command, "--renditions", "none"], stdout=log, stderr=log))
        self.jam = [f"{options.bin}/jam", "--servers", ",".join(map(at, NODES)), "--state-dir", f"{folder}/state", "--json", "--deadline", "60"]
        try:
            [self.wait_for(number, at(number)) for number in NODES]
            self.room = json.loads(self.run("create", "bench"))["room"]
        except BaseException:
            self.close()
            raise

    def wait_for(self, number, address):
        """Until a node hears a leader."""
        until = time.monotonic() + 60
        while self.nodes[number - 1].poll() is None and time.monotonic() < until:
            try:
                return urllib.request.urlopen(f"http://{address}/readyz", timeout=5).close()
            except OSError:
                time.sleep(0.05)
        with open(f"{self.folder}/node{number}.log") as log:
            raise SystemExit(f"add: node {number} did not get ready: {log.read()[-2000:]}")

    def run(self, *words):
        done = subprocess.run([*self.jam, *words], capture_output=True, text=True)
        if done.returncode:
            raise SystemExit(f"add: jam {words[0]} failed: {done.stderr or done.stdout}")
        return done.stdout

    def heard_after(self, song):
        """Seconds from the start of `jam add` until both listeners of an empty room hear the song."""
        room = json.loads(self.run("create", "empty"))["room"]
        self.run("play", room)
        wavs = [f"{self.folder}/{room}-{user}.wav" for user in ("ann", "bob")]
        join = lambda wav: [*self.jam, "--cache-dir", f"{wav}.cache", "join", room, "--headless", "--for", "4", "--output", f"wav:{wav}"]
        listeners = [subprocess.Popen(join(wav), stdout=subprocess.DEVNULL) for wav in wavs]
        time.sleep(2)
        began_ns = time.monotonic_ns()
        self.run("add", room, song)
        [listener.wait() for listener in listeners]
        return (max(map(first_sound_ns, wavs)) - began_ns) / 1e9

    def index(self, song: str, title: str) -> str:
        """Moves a song into the music folder, and returns the argument that queues it. No node has a copy yet."""
        os.rename(song, f"{self.folder}/music/{title}{os.path.splitext(song)[1]}")
        self.run("library", "scan", "--wait")
        rows = map(json.loads, self.run("songs").splitlines())
        return next(f"--item={row['id']}" for row in rows if row["title"] == title)

    def judged_ms(self):
        """What the nodes' logs say of each song: how long it was checked, decoded, measured and cut once its last byte was there."""
        found = []
        for node in NODES:
            with open(f"{self.folder}/node{node}.log") as log:
                found += [line for line in log if "checked and decoded a song" in line]
        return [int(re.search(r'took_ms"?[=:] ?(\d+)', line)[1]) for line in found]

    def memory_mb(self):
        peak = lambda pid: next(line for line in open(f"/proc/{pid}/status") if line.startswith("VmHWM"))
        return max(int(peak(node.pid).split()[1]) for node in self.nodes) * 1024 / 1e6

    def close(self):
        for node in self.nodes:
            node.terminate()
        for node in self.nodes:
            node.wait()


def first_sound_ns(wav):
    """When a virtual sound card, stereo at 48 kHz, played its first frame that is not silent."""
    with open(wav, "rb") as sound, open(f"{wav}.idx", "rb") as index:
        samples, marks = sound.read().partition(b"data")[2][4:], list(struct.iter_unpack("<QQ", index.read()))
    heard = samples.lstrip(b"\0")
    if not heard:
        raise SystemExit("add: a listener heard nothing within two seconds")
    first = (len(samples) - len(heard)) // 4
    frame, at_ns = min(marks, key=lambda mark: abs(mark[0] - first))
    return at_ns + (first - frame) * 1e9 / 48000


def retag(plain, song, title):
    """Other bytes each time, or the cluster has them."""
    subprocess.run(["ffmpeg", "-nostdin", "-v", "error", "-y", "-i", plain, "-c", "copy", "-metadata", f"title={title}", song], check=True)
    os.sync()
    return song


def copy_durably(path, folder):
    """What three nodes at least have to do: all bytes to three disks, at one time."""
    def one(number):
        with open(path, "rb") as source, open(f"{folder}/copy{number}", "wb") as copy:
            shutil.copyfileobj(source, copy, 1 << 20)
            copy.flush()
            os.fsync(copy.fileno())
    began = time.monotonic()
    copies = [threading.Thread(target=one, args=(number,)) for number in NODES]
    [copy.start() for copy in copies]
    [copy.join() for copy in copies]
    took = time.monotonic() - began
    [os.unlink(f"{folder}/copy{number}") for number in NODES]
    return took


def words(values):
    if not values:
        return ""
    return f"{statistics.median(values):.2f}" + (f" [{min(values):.2f}–{max(values):.2f}]" if len(values) > 1 else "")


print("| song | MB | `jam add`, s | of which judged behind the last byte, s | copied durably to three folders, s | most memory of a node, MB | heard by all, s | from a music folder, s |\n| --- | --- | --- | --- | --- | --- | --- | --- |")
with tempfile.TemporaryDirectory(dir=options.dir) as folder:
    for kind, secs in (song.split(":") for song in options.songs.split(",")):
        plain, song = song_of(kind, secs), f"{folder}/song.{kind}"
        os.makedirs(f"{folder}/cluster")
        cluster = Cluster(f"{folder}/cluster")
        try:
            added, copied = [], []
            for run in range(options.runs if int(secs) < 3600 else 1):
                retag(plain, song, f"run {run}")
                began = time.monotonic()
                cluster.run("add", cluster.room, song)
                added.append(time.monotonic() - began)
                copied.append(copy_durably(song, folder))
            judged, memory, size = [ms / 1000 for ms in cluster.judged_ms()], cluster.memory_mb(), os.path.getsize(song) / 1e6
            heard = [cluster.heard_after(retag(plain, song, f"heard {run}")) for run in range(options.runs) if kind == "mp3"]
            titles = [f"indexed {run}" for run in range(len(heard))]
            indexed = [cluster.heard_after(cluster.index(retag(plain, song, title), title)) for title in titles]
        finally:
            cluster.close()
        length = f"{int(secs) // 60} min" if int(secs) >= 60 else f"{secs} s"
        print(f"| {kind.upper()}, {length} | {size:.0f} | {words(added)} | {words(judged)} | {words(copied)} | {memory:.0f} | {words(heard)} | {words(indexed)} |", flush=True)
        shutil.rmtree(f"{folder}/cluster")
