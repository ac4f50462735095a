"""Records and checks releases. Standard input has cargo's JSON messages.

Each line of a release's surface.txt is a kind, a space, and one entry.
"""

import re
import sys
from pathlib import Path

import command_lines
import json_fields
import party_data
import rust_paths
import signatures
import source_names
import stored_data
from cargo_build import Build

RELEASES = Path("cluster/tests/fixtures/releases")


def record(build: Build, name: str) -> None:
    if not re.fullmatch(r"\w[\w.-]*", name):
        sys.exit(f"compat: '{name}' is not a release name; use a version or a commit")
    folder = RELEASES / name
    if folder.exists():
        sys.exit(f"compat: {folder} exists; a release is recorded only once")
    surface = rust_paths.record(build) | command_lines.record(build.programs)
    surface |= json_fields.record() | source_names.record()
    stored_data.record(build.programs, folder)
    party_data.record(build.programs, folder)
    signatures.record(build, folder / "signatures.txt")
    (folder / "surface.txt").write_text("\n".join(sorted(surface)) + "\n")
    print(f"recorded {len(surface)} entries and the stored data; commit {folder}")


def missing(build: Build, surface: list[str]) -> list[str]:
    def take(*kinds: str) -> list[str]:
        taken = [line for line in surface if line.split()[0] in kinds]
        rest.difference_update(taken)
        return taken

    rest = set(surface)
    return [
        *rust_paths.missing(build, take(*rust_paths.PROBES)),
        *command_lines.missing(build.programs, take("command", "flag", "flag-env")),
        *json_fields.missing(take("json")),
        *source_names.missing(rest),
    ]


def check(build: Build) -> None:
    files = sorted(RELEASES.glob("*/surface.txt"))
    if not files:
        sys.exit(f"compat: no release is recorded in {RELEASES}")
    for file in files:
        release, surface = file.parent.name, file.read_text().splitlines()
        if gone := missing(build, surface):
            print(*gone, sep="\n", file=sys.stderr)
            sys.exit(f"compat: release {release} has the entries above; restore them")
        print(f"all {len(surface)} entries of release {release} are present")


if __name__ == "__main__":
    if sys.argv[1] == "record":
        record(Build(sys.stdin), sys.argv[2])
    elif sys.argv[1] == "signatures":
        signatures.check(Build(sys.stdin), sorted(RELEASES.glob("*/signatures.txt")), sys.argv[2:])
    else:
        check(Build(sys.stdin))
