"""Runs jam-load, which must be on the PATH, and samples what it, the servers and the rest of the machine use."""

import json
import os
import subprocess
import threading
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from figures import QUIET_CORES, Run

TICKS_PER_SEC = os.sysconf("SC_CLK_TCK")
SAMPLE_SECS = 0.2
# A node is idle when it has used less than this share of a core for this long. Its jobs poll once a second.
IDLE_CORES, IDLE_SECS = 0.1, 1.2
BUSY_SECS_MAX = 600


def with_descendants(pids: Iterable[int]) -> Iterator[int]:
    for pid in pids:
        yield pid
        with suppress(OSError):
            for thread in Path(f"/proc/{pid}/task").iterdir():
                yield from with_descendants(map(int, (thread / "children").read_text().split()))


def cpu_secs(pid: int) -> float:
    """0 if the process is gone."""
    with suppress(OSError):
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / TICKS_PER_SEC
    return 0


def resident_mb(pid: int) -> float:
    with suppress(OSError):
        return int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1e6
    return 0


def machine_secs() -> tuple[float, float]:
    """The CPU time that this machine has used, and that its host has withheld."""
    user, nice, system, _, _, irq, softirq, steal = map(int, Path("/proc/stat").read_text().split()[1:9])
    return (user + nice + system + irq + softirq) / TICKS_PER_SEC, steal / TICKS_PER_SEC


class Sample(NamedTuple):
    at: float
    servers: float
    loader: float
    machine: float
    stolen: float
    memory_mb: float


class Sampler:
    def __init__(self, servers: Sequence[int], load_pid: int = 0) -> None:
        self.servers, self.load_pid = servers, load_pid
        self.samples: list[Sample] = []
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self) -> None:
        used: dict[int, float] = {}
        while not self.ended.is_set():
            pids = list(with_descendants(self.servers))
            # A server that was killed keeps what it had used.
            used |= {pid: max(cpu_secs(pid), used.get(pid, 0)) for pid in pids}
            loader, memory_mb = cpu_secs(self.load_pid), sum(map(resident_mb, pids))
            if self.samples and loader < self.samples[-1].loader:
                return  # The load has ended.
            self.samples.append(Sample(time.monotonic(), sum(used.values()), loader, *machine_secs(), memory_mb))
            self.ended.wait(SAMPLE_SECS)

    def close(self, last_secs: float) -> dict[str, float]:
        self.ended.set()
        self.thread.join()
        window = [sample for sample in self.samples if sample.at >= self.samples[-1].at - last_secs]
        used = Sample(*(last - first for first, last in zip(window[0], window[-1], strict=True)))
        secs = max(used.at, SAMPLE_SECS)
        return {
            "server_cores": used.servers / secs,
            "server_rss_mb": max(sample.memory_mb for sample in window),
            "loader_cores": used.loader / secs,
            "other_cores": max(used.machine - used.servers - used.loader, 0) / secs,
            "steal_cores": used.stolen / secs,
        }


def watch_usage(servers: Sequence[int], secs: float) -> dict[str, float]:
    sampler = Sampler(servers, os.getpid())
    time.sleep(secs)
    return sampler.close(secs)


def wait_quiet(servers: Sequence[int] = ()) -> None:
    """Waits until other programs leave the machine alone."""
    deadline = time.monotonic() + float(os.environ.get("PEERS_PATIENCE", "60"))
    while time.monotonic() < deadline and watch_usage(servers, 1.5)["other_cores"] >= QUIET_CORES:
        pass


def wait_idle(pid: int) -> None:
    """Waits until a process has finished its background work."""
    deadline = time.monotonic() + BUSY_SECS_MAX
    while time.monotonic() < deadline:
        before = cpu_secs(pid)
        time.sleep(IDLE_SECS)
        if cpu_secs(pid) - before < IDLE_CORES * IDLE_SECS:
            return
    raise SystemExit(f"bench: the node was still busy after {BUSY_SECS_MAX} s")


def idle_usage(servers: Sequence[int], secs: float) -> Run:
    wait_quiet(servers)
    return {"cpu": watch_usage(servers, secs)}


@contextmanager
def start_load(*arguments: object) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(["jam-load", *map(str, arguments)], stdout=subprocess.PIPE, stderr=subprocess.PIPE) as load:
        try:
            yield load
        finally:
            load.kill()


def result_of(load: subprocess.Popen[bytes]) -> Run:
    figures, error = load.communicate(timeout=700)
    if load.returncode:
        raise ChildProcessError(f"jam-load failed: {error.decode()}")
    return dict(json.loads(figures))


def run_loader(arguments: Sequence[object], servers: Sequence[int], last_secs: float) -> Run:
    """The figures of a load, and under `cpu` what was used in its last seconds."""
    wait_quiet(servers)
    with start_load(*arguments) as load:
        sampler = Sampler(servers, load.pid)
        run = result_of(load) | {"cpu": sampler.close(last_secs)}
    if run.get("ops_s") == 0 and run["errors"]:
        raise SystemExit(f"bench: every request failed: {run['last_error']}")
    return run
