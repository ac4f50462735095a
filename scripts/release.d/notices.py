"""notices.py TRIPLE FILE: writes the licences of the packages that jam and jamd contain on that target."""

import json
import re
import subprocess
import sys
from collections import defaultdict
from pathlib import Path
from typing import Any

LICENCE_FILE = re.compile(r"(licen[cs]e|copying|copyright|notice|unlicense)(?!.*\.rs$)", re.IGNORECASE)
INTRODUCTION = """\
Jam contains Rust's standard library (MIT OR Apache-2.0) and these unmodified packages, with the C libraries in them.
The source of each one is on crates.io, under its name and version. The licence texts follow the list.
A package that ships no text is under the standard text of the licence that it names.
"""


def cargo(*words: str) -> str:
    return subprocess.check_output(["cargo", *words, "--locked"], encoding="utf-8")


def linked_packages(triple: str) -> list[dict[str, Any]]:
    # The metadata alone would include what only tests and build scripts use.
    programs = ["-p", "jam-client", "-p", "jam-cluster"]
    tree = cargo("tree", *programs, "--target", triple, "--edges=normal,no-proc-macro", "--prefix=none")
    linked = set(re.findall(r"^(\S+) v(\S+)", tree, re.MULTILINE))
    packages = json.loads(cargo("metadata", "--format-version=1", "--filter-platform", triple))["packages"]
    return [it for it in packages if it["source"] and (it["name"], it["version"]) in linked]


def licence_texts(folder: Path) -> list[str]:
    """Also those in subfolders, where a package keeps the C library that it wraps."""
    named = (it for it in folder.rglob("*") if LICENCE_FILE.match(it.name) or it.parent.name == "LICENSES")
    return sorted({it.read_text(encoding="utf-8", errors="replace").strip() for it in named if it.is_file()})


def notices(triple: str) -> str:
    lines = [INTRODUCTION]
    users: dict[str, list[str]] = defaultdict(list)
    for package in linked_packages(triple):
        name = f"{package['name']} {package['version']}"
        facts = [package["license"], ", ".join(package["authors"]), package["repository"]]
        lines.append(f"{name}: {'; '.join(filter(None, facts))}")
        for text in licence_texts(Path(package["manifest_path"]).parent):
            users[text].append(name)
    lines += [f"\n{'=' * 79}\n{', '.join(names)}\n\n{text}" for text, names in users.items()]
    return "\n".join(lines) + "\n"


if __name__ == "__main__":
    Path(sys.argv[2]).write_text(notices(sys.argv[1]), encoding="utf-8")
