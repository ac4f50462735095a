"""Slow machines and slow links, made of cgroups and network namespaces. They last until their ExitStack closes.

A program runs under a limit if a wrapper precedes it, which is a command that replaces itself with the program.
"""

import os
import shlex
import subprocess
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

CGROUPS = Path("/sys/fs/cgroup")
# The default of 100 ms would give a fast core that freezes, instead of a slow one.
CPU_PERIOD_US = 10_000
DROP_ATTEMPTS = 5
# A link drops the packets that would wait longer.
QUEUE_MS = 20
# Reserved for documentation (RFC 5737). Nothing leaves the namespaces.
SUBNET = "192.0.2"


class Unavailable(Exception):
    """This machine can't provide a condition of the measurement. The text says why."""


def drop_from_cache(files: list[Path]) -> None:
    """The kernel skips a page that is in use at that moment, so this tries a few times."""
    for _ in range(DROP_ATTEMPTS):
        for path in files:
            with path.open("rb") as file:
                os.fsync(file.fileno())
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        cached_pages = subprocess.check_output(["fincore", "--noheadings", "--output=PAGES", *files]).split()
        if not any(map(int, cached_pages)):
            return
    raise Unavailable("the songs stay in the file cache")


def disk_of(folder: Path) -> str:
    """As MAJOR:MINOR. A limit applies to a whole disk, and not to a partition."""
    number = folder.stat().st_dev
    device = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve()
    if not device.exists():
        raise Unavailable("the benchmark's folder has no block device that could be limited")
    disk = device.parent if (device / "partition").exists() else device
    return (disk / "dev").read_text().strip()


def slow_machine(stack: ExitStack, folder: Path, cores: float, disk_bytes_per_sec: int) -> list[str]:
    """The wrapper that limits CPU time, and the reads and the writes of the disk that holds `folder`."""
    disk = disk_of(folder)
    quota_us = round(cores * CPU_PERIOD_US)
    name = f"jam-bench-{os.getpid()}"
    if (CGROUPS / "cgroup.controllers").exists():
        rates = f"{disk} rbps={disk_bytes_per_sec} wbps={disk_bytes_per_sec}"
        groups = {CGROUPS / name: {"cpu.max": f"{quota_us} {CPU_PERIOD_US}", "io.max": rates}}
    else:
        rate = f"{disk} {disk_bytes_per_sec}"
        groups = {
            CGROUPS / "cpu" / name: {"cpu.cfs_period_us": str(CPU_PERIOD_US), "cpu.cfs_quota_us": str(quota_us)},
            CGROUPS / "blkio" / name: {"blkio.throttle.read_bps_device": rate, "blkio.throttle.write_bps_device": rate},
        }

    try:
        for group, settings in groups.items():
            group.mkdir()
            stack.callback(group.rmdir)
            for file, value in settings.items():
                (group / file).write_text(value)
    except OSError as error:
        raise Unavailable(f"the limits need root, and cgroups for CPU and I/O ({error.strerror})") from error
    joins = [f"echo $$ >{shlex.quote(str(group))}/cgroup.procs" for group in groups]
    return ["sh", "-c", " && ".join([*joins, 'exec "$@"']), "sh"]


@dataclass
class Machine:
    """A network namespace."""

    pid: int
    address: str

    @property
    def wrapper(self) -> list[str]:
        user = [] if os.geteuid() == 0 else ["--user", "--preserve-credentials"]
        return ["nsenter", f"--target={self.pid}", "--net", *user]

    def configure(self, *commands: str) -> None:
        for command in commands:
            done = subprocess.run([*self.wrapper, *command.split()], capture_output=True, text=True)
            if done.returncode:
                raise Unavailable(f"`{command}` failed ({' '.join(done.stderr.split())})")


class Network:
    """Machines around a switch. Programs on `switch` itself reach each machine through that machine's link."""

    def __init__(self, stack: ExitStack) -> None:
        self.stack = stack
        self.links = 0
        user = [] if os.geteuid() == 0 else ["--map-root-user"]
        self.switch = self.start(["unshare", "--net", *user], f"{SUBNET}.254")
        self.switch.configure(
            "ip link add name switch type bridge",
            f"ip address add {self.switch.address}/24 dev switch",
            "ip link set switch up",
        )

    def start(self, unshare: list[str], address: str) -> Machine:
        # The namespace lasts until the input of `cat` closes.
        command = [*unshare, "sh", "-c", "echo ready && exec cat"]
        pipe = subprocess.PIPE
        holder = self.stack.enter_context(subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT))
        assert holder.stdout
        answer = holder.stdout.readline().decode().strip()
        if answer != "ready":
            raise Unavailable(f"it needs network namespaces ({answer})")

        machine = Machine(holder.pid, address)
        machine.configure("ip link set lo up")
        return machine

    def add_machine(self, mbit_per_sec: int) -> Machine:
        """Its link has this rate in each direction."""
        self.links += 1
        port = f"port{self.links}"
        machine = self.start([*self.switch.wrapper, "unshare", "--net"], f"{SUBNET}.{self.links}")
        shaper = f"root tbf rate {mbit_per_sec}mbit burst 16kb latency {QUEUE_MS}ms"
        self.switch.configure(
            f"ip link add name {port} type veth peer name uplink netns {machine.pid}",
            f"ip link set {port} master switch up",
            f"tc qdisc add dev {port} {shaper}",
        )
        machine.configure(
            f"ip address add {machine.address}/24 dev uplink",
            "ip link set uplink up",
            f"tc qdisc add dev uplink {shaper}",
        )
        return machine
