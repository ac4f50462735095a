"""Records and checks releases. The arguments are the folder of the programs, and those of scripts/compat.

Each line of a release's surface.txt is a kind, a space, and one entry.
"""

import re
import sys
from pathlib import Path

import command_lines
import json_fields
import party_data
import source_names
import stored_data
import user_docs

RELEASES = Path("cluster/tests/fixtures/releases")


def record(programs: Path, name: str) -> None:
    if not re.fullmatch(r"\w[\w.-]*", name):
        sys.exit(f"compat: '{name}' is not a release name; use a version or a commit")
    folder = RELEASES / name
    if folder.exists():
        sys.exit(f"compat: {folder} exists; a release is recorded only once")

    surface = documented_surface(programs)
    stored_data.record(programs, folder)
    party_data.record(programs, folder)
    (folder / "surface.txt").write_text("\n".join(sorted(surface)) + "\n")
    print(f"recorded {len(surface)} entries and the stored data; commit {folder}")


def documented_surface(programs: Path) -> set[str]:
    names = set(filter(user_docs.shows, source_names.present()))
    return names | command_lines.record(programs) | json_fields.record()


def missing(programs: Path, surface: list[str]) -> list[str]:
    def take(*kinds: str) -> list[str]:
        taken = [line for line in surface if line.split()[0] in kinds]
        rest.difference_update(taken)
        return taken

    rest = set(surface)
    return [
        *command_lines.missing(programs, take("command", "flag", "flag-env")),
        *json_fields.missing(take("json")),
        *source_names.missing(rest),
    ]


def check(programs: Path) -> None:
    files = sorted(RELEASES.glob("*/surface.txt"))
    if not files:
        sys.exit(f"compat: no release is recorded in {RELEASES}")
    for file in files:
        release = file.parent.name
        surface = file.read_text().splitlines()
        if gone := missing(programs, surface):
            print(*gone, sep="\n", file=sys.stderr)
            sys.exit(f"compat: release {release} has the entries above; restore them")
        print(f"all {len(surface)} entries of release {release} are present")


if __name__ == "__main__":
    folder_of_programs = Path(sys.argv[1]).resolve()
    if sys.argv[2] == "record":
        record(folder_of_programs, sys.argv[3])
    else:
        check(folder_of_programs)
