"""segments.py --bin DIR --targets FILE,… --song FILE [--runs N] [--secs S] [--clients N,…]: one segment of a song, again and again, from a
cluster by gRPC and by HTTP; the same bytes from nginx as a range of a file, and from a bare tonic server as one message.

Prints one line of JSON for table.py. Needs nginx, and release builds of jamd, jam and
jam-chaos in --bin.
"""
import argparse, json, os, shutil, subprocess, sys

from figures import emit, summarise
from loads import run_loader
from targets import Target, free_ports, wait_port, workdir

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("--bin", required=True)
parser.add_argument("--targets", required=True, help="the descriptions of each build of Jam")
parser.add_argument("--song", required=True)
parser.add_argument("--runs", type=int, default=3)
parser.add_argument("--secs", type=float, default=2)
parser.add_argument("--clients", default="1,16,64")
parser.add_argument("--dir", help="parent of the scratch folder")
options = parser.parse_args()

NGINX = """daemon off; user root; worker_processes auto; pid {dir}/pid; error_log {dir}/errors;
events {{ worker_connections 1024; }}
http {{ access_log off; sendfile on; tcp_nopush on; keepalive_requests 1000000000; default_type application/octet-stream;
  client_body_temp_path {dir}/1; proxy_temp_path {dir}/2; fastcgi_temp_path {dir}/3; uwsgi_temp_path {dir}/4; scgi_temp_path {dir}/5;
  server {{ listen 127.0.0.1:{port}; root {dir}; }} }}
"""
METRICS = ["MB_s", "whole_ms.p50", "whole_ms.p99", "server_cpu_s_per_GB", "cpu.server_cores",
           "cpu.loader_cores", "cpu.server_rss_mb", "cpu.other_cores", "errors"]

song = os.path.abspath(options.song)
segment = json.loads(subprocess.run([f"{options.bin}/jam-chaos", "bench", "segment", song], stdout=subprocess.PIPE, check=True).stdout)
size, folder, servers = segment["bytes"], workdir(options.dir), []
jams = [Target(spec, {"bin": options.bin}) for spec in options.targets.split(",")]
for jam in jams:
    jam.spec["setup"].append(["{bin}/jam", "--servers", "{servers}", "--state-dir", "{dir}/host", "add", "{room}", song])

try:
    for jam in jams:
        jam.start(options.dir)
    nginx_port, tonic_port = free_ports(2)
    with open(f"{folder}/conf", "w") as conf:
        conf.write(NGINX.format(dir=folder, port=nginx_port))
    with open(f"{folder}/segment", "wb") as file:
        file.write(os.urandom(size))
    nginx = subprocess.Popen(["nginx", "-c", f"{folder}/conf", "-p", folder, "-e", f"{folder}/errors"])
    servers.append(nginx)
    tonic = subprocess.Popen(["jam-load", "chunk-server", "--addr", f"127.0.0.1:{tonic_port}", "--bytes", str(size)])
    servers.append(tonic)
    for port in (nginx_port, tonic_port):
        wait_port(port)
    ranged = ["--range", size]
    path = f"/audio/{segment['track']}/original/{segment['index']}/{segment['hash']}"
    cases = {
        "nginx": (["http-range", "--addr", f"127.0.0.1:{nginx_port}", "--path", "/segment", *ranged], lambda: [nginx.pid]),
        "tonic": (["grpc-stream", "--addrs", f"127.0.0.1:{tonic_port}", "--path", "/peer.Chunks/Stream"], lambda: [tonic.pid]),
    }
    fields = ["--field", f"1=x:{segment['track']}", "--field", f"3=u:{segment['index']}", "--field", f"4=x:{segment['hash']}"]
    for jam in jams:
        cases[f"{jam.name} HTTP"] = (["http-range", "--addr", jam.addrs[0], "--path", path, *ranged], jam.pids)
        cases[jam.name] = (["grpc-stream", "--addrs", ",".join(jam.addrs), "--path", "/jam.v1.Segments/Segment", *fields], jam.pids)
    runs = {}
    for _ in range(options.runs):
        for name, (arguments, pids) in cases.items():
            for clients in options.clients.split(","):
                run = run_loader([*arguments, "--clients", clients, "--warmup", 0.7, "--secs", options.secs], pids(), options.secs)
                run["server_cpu_s_per_GB"] = run["cpu"]["server_cores"] / max(run["MB_s"] / 1e3, 1e-9)
                runs.setdefault(name, {}).setdefault(f"clients_{clients}", []).append(run)
                print(name, clients, run["MB_s"], run["cpu"], file=sys.stderr)
finally:
    for server in servers:
        server.terminate()
        server.wait(10)
    for jam in jams:
        jam.close()
    shutil.rmtree(folder, ignore_errors=True)
results = {name: {case: summarise(rows, METRICS) for case, rows in cases.items()} for name, cases in runs.items()}
emit("segments", secs=options.secs, bytes=size, results=results)
