"""builds.py --bin DIR --targets FILE,FILE --song FILE [--runs N] [--secs S]: writes, watchers and segments of two builds.

Both clusters run at the same time, and are loaded in short turns, so that the machine's changes of speed fall on both. Two clusters of
one build also differ by a few percent, so they are started several times, each first in turn. Prints a Markdown table.
--bin has jamd, jam and jam-chaos.
"""
import argparse, contextlib, itertools, json, math, os, statistics, subprocess

from figures import dig
from targets import Target

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("--bin", required=True)
parser.add_argument("--targets", required=True, help="the descriptions of this build, and of the other one")
parser.add_argument("--song", required=True)
parser.add_argument("--runs", type=int, default=10, help="turns of each build for each figure and start, from 2 on")
parser.add_argument("--starts", type=int, default=4, help="how often both clusters are started")
parser.add_argument("--secs", type=float, default=0.5, help="of a turn")
parser.add_argument("--only", default="", help="measures only what has this in its name")
parser.add_argument("--clients-max", type=int, default=1000, help="leaves out larger loads")
parser.add_argument("--dir", help="parent of the scratch folders")
options = parser.parse_args()
if options.runs < 2 or options.starts < 1:
    parser.error("--runs is a number from 2 on, and --starts from 1 on")

WRITERS, WATCHERS, FETCHERS = (1, 16, 64, 256), (1, 100, 1000), (1, 16, 64)
# One more turn warms up. The loader numbers its writes from the start each time, so each turn has sessions of its own.
TURNS = options.runs + 1
SESSIONS = TURNS * (sum(WRITERS) + len(WATCHERS))


def output_of(command):
    return json.loads(subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, check=True).stdout.splitlines()[-1])


def load(*arguments):
    run = output_of(["jam-load", *arguments])
    if run.get("errors") or run.get("lost"):
        raise SystemExit(f"builds: a turn had errors: {run}")
    return run


def put(jam, count, session):
    return load("grpc-unary", *jam.unary(), "--clients", count, "--salt", session, "--warmup", 0.1, "--secs", options.secs)


def watch(jam, count, session):
    writes = [word.replace("{c}", str(session)) for word in jam.unary()]
    return load("grpc-fanout", *writes, *jam.watch(), "--subs", count, "--events", int(options.secs * 20), "--skip", 2, "--rate", 20, "--publish-to", 0)


def by_grpc(jam, count, _session):
    fields = ["--field", f"1=x:{segment['track']}", "--field", f"3=u:{segment['index']}", "--field", f"4=x:{segment['hash']}"]
    return fetch(count, "grpc-stream", "--addrs", ",".join(jam.addrs), "--path", "/jam.v1.Segments/Segment", *fields)


def by_http(jam, count, _session):
    path, size = f"/audio/{segment['track']}/original/{segment['index']}/{segment['hash']}", segment["bytes"]
    return fetch(count, "http-range", "--addr", jam.addrs[0], "--path", path, "--range", size)


def fetch(count, *arguments):
    return load(*arguments, "--clients", count, "--warmup", 0.1, "--secs", options.secs)


def figure_of(jam, measure, count, session, key):
    """The first client is at the leader, wherever that is by now."""
    jam.addrs = [jam.fill(address) for address in jam.spec["addrs"]]
    leader = jam.leader()
    jam.addrs = jam.addrs[leader:] + jam.addrs[:leader]
    return dig(measure(jam, count, session), key)


CASES = [
    ("writes/s", WRITERS, put, "ops_s"),
    ("send to the last watcher, p50, ms", WATCHERS, watch, "send_to_last_ms.p50"),
    ("segments by gRPC, MB/s", FETCHERS, by_grpc, "MB_s"),
    ("segments by HTTP, MB/s", FETCHERS, by_http, "MB_s"),
]


def cluster(spec):
    jam = Target(spec, {"bin": options.bin, "sessions": f"0-{SESSIONS},900000-900002"})
    # Renditions would be made during the first turns.
    jam.spec["nodes"] = [node + ["--renditions", "none"] for node in jam.spec["nodes"]]
    jam.spec["setup"].append(["{bin}/jam", "--servers", "{servers}", "--state-dir", "{dir}/host", "add", "{room}", song])
    return jam


def take_turns(jams, orders):
    """Yields what was measured, for how many clients, and the figure of each build."""
    session = 0
    for name, counts, measure, key in cases:
        for count in (count for count in counts if count <= options.clients_max):
            for turn, order in zip(range(TURNS), itertools.cycle(orders)):
                figures = {which: figure_of(jams[which], measure, count, session, key) for which in order}
                session += {put: count, watch: 1}.get(measure, 0)
                if turn > 0:
                    yield name, count, figures


def median_with_interval(values):
    """The median, and its 95 % confidence interval by ranks."""
    values = sorted(values)
    outside = max(0, round((len(values) - 1.96 * math.sqrt(len(values))) / 2) - 1)
    return f"{statistics.median(values):.2f} ({values[outside]:.2f}–{values[-1 - outside]:.2f})"


cases = [case for case in CASES if options.only in case[0]]
if not cases:
    parser.error(f"no figure has {options.only!r} in its name; try writes, watcher or segments")
song = os.path.abspath(options.song)
segment = output_of([f"{options.bin}/jam-chaos", "bench", "segment", song])
rows = {}
for start in range(options.starts):
    jams = [cluster(spec) for spec in options.targets.split(",")]
    first = start % 2
    orders = [(first, 1 - first), (1 - first, first)]
    with contextlib.ExitStack() as running:
        for which in orders[0]:
            running.callback(jams[which].start(options.dir).close)
        for name, count, figures in take_turns(jams, orders):
            rows.setdefault((name, count), []).append(figures)
print(f"| | clients | {jams[0].name} | {jams[1].name} | the first over the second, turn by turn: median (95 % interval) |")
print("| --- | --- | --- | --- | --- |")
for (name, count), turns in rows.items():
    ours, theirs = (statistics.median(turn[which] for turn in turns) for which in (0, 1))
    print(f"| {name} | {count} | {ours:.5g} | {theirs:.5g} | {median_with_interval(turn[0] / turn[1] for turn in turns)} |")
