"""order_code.py BIN QEMU...: prints a linker script that puts the functions that a node runs next to each other.

Linux maps a program in blocks of 64 KiB or more. Without the script, most blocks have a function that runs, so most of
the program stays in memory. While three nodes play a song, QEMU logs the function of all code that it translates.
"""

import socket
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

TUNES = Path("docs/tunes").resolve()
TIMEOUT_SECS = 300
COMMANDS = [
    ["create", "Kitchen"],
    ["add", str(TUNES / "lantern-street.mp3")],
    ["play"],
    ["join", "--headless", "--for=15", "--output=virtual"],
    ["pause"],
    ["status"],
    ["cluster", "status"],
]


def free_addresses(count: int) -> list[str]:
    """Return different addresses on loopback at which nothing listens."""
    with ExitStack() as stack:
        servers = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [f"127.0.0.1:{server.getsockname()[1]}" for server in servers]


def play(programs: Path, qemu: list[str], home: Path) -> None:
    """Run the commands on three nodes, which log their code to `ID.code`."""
    addresses = free_addresses(3)
    peers = ",".join(f"{node_id}={address}" for node_id, address in enumerate(addresses, 1))
    env = {"HOME": str(home), "PATH": "/usr/bin"}
    jam = [*qemu, str(programs / "jam"), f"--servers={','.join(addresses)}", "--user=ann", "--deadline=60"]
    nodes = {}
    with ExitStack() as stack:
        for node_id, address in enumerate(addresses, 1):
            jamd = [*qemu, "-d", "in_asm", "-D", f"{node_id}.code", str(programs / "jamd"), "--log=error"]
            flags = [f"--id={node_id}", f"--data={node_id}", f"--listen={address}", f"--peers={peers}"]
            node = stack.enter_context(subprocess.Popen([*jamd, *flags], cwd=home, env=env, stdout=sys.stderr))
            stack.callback(node.terminate)
            nodes[node_id] = node
        for node_id, node in nodes.items():
            wait_for_start(node, home / str(node_id))
        for words in COMMANDS:
            subprocess.run([*jam, *words], cwd=home, env=env, check=True, timeout=TIMEOUT_SECS, stdout=sys.stderr)


def wait_for_start(node: subprocess.Popen[bytes], data: Path) -> None:
    """Wait until a node has joined the cluster."""
    deadline = time.monotonic() + TIMEOUT_SECS
    while not (data / "admin-token").exists():
        if node.poll() is not None or time.monotonic() > deadline:
            sys.exit("jamd did not start under QEMU")
        time.sleep(0.1)


def logged_functions(home: Path) -> set[str]:
    """Return the symbols in QEMU's logs."""
    lines = (line for log in home.glob("*.code") for line in log.read_text().splitlines())
    return {line.removeprefix("IN: ") for line in lines if line.startswith("IN: ")} - {""}


def with_aliases(functions: set[str], program: Path) -> set[str]:
    """Add the other names of merged functions, because any of them may be the name of the section."""
    table = subprocess.check_output(["nm", "--defined-only", str(program)], text=True)
    symbols = [line.split(maxsplit=2) for line in table.splitlines()]
    used = {address for address, _, name in symbols if name in functions}
    return {name for address, _, name in symbols if address in used}


def main() -> None:
    """Print the script."""
    programs = Path(sys.argv[1]).resolve()
    with tempfile.TemporaryDirectory() as folder:
        play(programs, sys.argv[2:], Path(folder))
        functions = with_aliases(logged_functions(Path(folder)), programs / "jamd")
    if not functions:
        sys.exit("QEMU logged no function of jamd; build it with symbols")
    print("SECTIONS { .text.hot : { *(")
    for name in sorted(functions):
        print(f'".text.{name}" ".text.unlikely.{name}"')
    print(") } } INSERT BEFORE .text;")


if __name__ == "__main__":
    main()
