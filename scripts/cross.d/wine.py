"""A new Windows machine under Wine, with a LAN and a sound card that can be recorded. Needs its own namespaces."""

import os
import shutil
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

from play import RATE, TIMEOUT_SECS

T = TypeVar("T")

ADDRESS = "192.168.77.2"
# Rust's standard library imports this from bcryptprimitives.dll, which Windows has and Wine 8 lacks.
PROCESS_PRNG = b"""
#include <windows.h>
#include <ntsecapi.h>
__declspec(dllexport) BOOL WINAPI ProcessPrng(BYTE *bytes, SIZE_T count) { return RtlGenRandom(bytes, count); }
"""


def wait(what: str, find: Callable[[], T | None]) -> T:
    """Poll until the result is true."""
    deadline = time.monotonic() + TIMEOUT_SECS
    while not (found := find()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited in vain for {what}")
        time.sleep(0.2)
    return found


def boot(home: Path) -> Path:
    """Set the machine up, make it this process's environment, and return its drive C."""
    path = os.environ["PATH"]
    os.environ.clear()
    os.environ.update(PATH=path, HOME=str(home), XDG_RUNTIME_DIR=str(home), TMPDIR=str(home), USER="ann")
    os.environ.update(LANG="C.UTF-8", WINEDEBUG="-all", WINEDLLOVERRIDES="mscoree,mshtml,winemenubuilder.exe=")
    network = ["link add eth0 type veth peer name router", f"address add {ADDRESS}/24 dev eth0"]
    network += [f"link set {name} up" for name in ("lo", "eth0", "router")]
    subprocess.run(["ip", "-batch", "-"], input="\n".join(network), text=True, check=True)
    start_sound_server()
    wait("PulseAudio", (home / "pulse/native").exists)
    drive = home / ".wine/drive_c"
    drive.parent.mkdir()
    with (home / "wine.log").open("w") as log:
        for command in ["wineserver", "--persistent"], ["wine", "wineboot"], ["wine", "winecfg", "-v", "win10"]:
            subprocess.run(command, stdout=log, stderr=log, check=True, timeout=TIMEOUT_SECS)
    # Wine links it to the home folder.
    if (music := drive / "users/ann/Music").is_symlink():
        music.unlink()
    library = drive / "windows/system32/bcryptprimitives.dll"
    if not library.exists():
        subprocess.run(["x86_64-w64-mingw32-gcc", "-shared", "-o", library, "-xc", "-"], input=PROCESS_PRNG, check=True)
    return drive


def start_sound_server() -> None:
    """Start PulseAudio, which may be unpacked instead of installed, with one null sink."""
    libraries = Path(shutil.which("pulseaudio") or "").parent.with_name("lib")
    patterns = ("*/pulseaudio", "*/pulseaudio/modules", "pulse-*/modules")
    path = ":".join(str(folder) for pattern in patterns for folder in libraries.glob(pattern))
    modules = [f"--load=module-null-sink rate={RATE} norewinds=1", "--load=module-native-protocol-unix"]
    command = ["pulseaudio", "-n", "--exit-idle-time=-1", "--log-level=error", f"--dl-search-path={path}", *modules]
    # Both would ask the system's D-Bus.
    command += ["--realtime=no", "--high-priority=no"]
    subprocess.Popen(command, env={**os.environ, "LD_LIBRARY_PATH": path})


def record(path: Path, seconds: int) -> Path:
    """Record what the sound card plays."""
    source = ["-f", "pulse", "-i", "null.monitor", "-t", str(seconds)]
    subprocess.run(["ffmpeg", "-nostdin", "-v", "error", "-y", *source, path], check=True, timeout=TIMEOUT_SECS)
    return path
