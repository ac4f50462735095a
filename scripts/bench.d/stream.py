"""stream.py --bin DIR [--runs N] [--secs S]: writes of 16, 64 and 256 sessions in one stream to the leader, and in turn as many
clients of etcd at its leader.

Prints one line of JSON for table.py. --bin has release builds of jamd and jam-chaos.
"""
import argparse, json, os, subprocess

from figures import emit, summarise
from loads import Sampler
from put import write as put
from targets import Target

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("--bin", required=True)
parser.add_argument("--runs", type=int, default=3)
parser.add_argument("--secs", type=int, default=4)
parser.add_argument("--dir", help="parent of the scratch folders")
options = parser.parse_args()

JAM = os.path.join(os.path.dirname(os.path.abspath(__file__)), "jam.json")
METRICS = ["ops_s", "ms.p50", "ms.p99", "errors", "server_cpu_us_per_op"]


def calls(etcd, writers):
    return put(etcd, writers, options.secs)


def stream(jam, writers):
    names, sampler = jam.spec["vars"], Sampler(jam.pids())
    flags = {"server": jam.addrs[0], "room": names["room"], "prefix": names["key"], "first": writers * 1000, "writers": writers, "secs": options.secs}
    command = [f"{options.bin}/jam-chaos", "bench", "stream", *(f"--{flag}={value}" for flag, value in flags.items())]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as loader:
        sampler.load_pid = loader.pid
        said = loader.stdout.read()
        cpu = sampler.close(options.secs)
    if loader.returncode:
        raise SystemExit("stream: the writer failed")
    return dict(json.loads(said), cpu=cpu)


runs = {}
for _ in range(options.runs):
    for spec, write in (("etcd", calls), (JAM, stream)):
        target = Target(spec, {"bin": options.bin}).start(options.dir)
        try:
            target.addrs = [target.addrs[target.leader()]]
            for writers in (16, 64, 256):
                run = write(target, writers)
                run["server_cpu_us_per_op"] = 1e6 * run["cpu"]["server_cores"] / run["ops_s"]
                runs.setdefault(target.name, {}).setdefault(f"writers_{writers}", []).append(run)
        finally:
            target.close()
emit("stream", secs=options.secs, results={name: {case: summarise(rows, METRICS) for case, rows in cases.items()} for name, cases in runs.items()})
