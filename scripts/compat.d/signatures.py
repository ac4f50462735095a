"""Records and compares Rust signatures. Rustdoc runs against the ordinary build, so nothing else is compiled.

A release's signatures.txt begins with the version of rustdoc. Each other line is a path and its facts, between tabs.
"""

import re
import subprocess
import sys
from collections.abc import Iterable
from functools import cache, partial
from itertools import groupby
from pathlib import Path

import rust_paths
import rust_types
from cargo_build import Build
from rust_types import Fact


def rustdoc_version() -> str:
    return subprocess.check_output(["rustdoc", "--version"], text=True).split()[1]


def facts(build: Build, crates: Iterable[str]) -> set[Fact]:
    load = cache(partial(rust_paths.document, build))
    return {fact for name in crates for fact in rust_types.facts(load, name)}


def record(build: Build, file: Path) -> None:
    groups = groupby(sorted(facts(build, build.released)), key=lambda fact: fact[0])
    lines = ["\t".join([path, *(text for _, text in group)]) for path, group in groups]
    file.write_text("\n".join([rustdoc_version(), *lines]) + "\n")


def changes(released: set[Fact], current: set[Fact]) -> list[str]:
    added = sorted(current - released)
    return [
        f"{path}\n  was {text}\n  is  {'; '.join(new for at, new in added if at == path) or 'missing'}"
        for path, text in sorted(released - current)
        if not is_listed_with_its_type(text, current) and not is_for_internal_type(text, released)
    ]


def is_listed_with_its_type(text: str, current: set[Fact]) -> bool:
    """Rustdoc lists `impl From<A> for B` under both types only while they are in one crate."""
    implementation, _, owner = text.rpartition(" for ")
    return any(path.endswith(f"::{owner}") and fact == implementation for path, fact in current)


def is_for_internal_type(text: str, released: set[Fact]) -> bool:
    """Whether this implements a trait for a type that the release neither exports nor mentions anywhere else."""
    found = re.fullmatch(r"impl .* for ([A-Z]\w+)", text)
    if not found:
        return False

    name = re.compile(rf"\b{found[1]}\b")
    return not any(name.search(f"{path} {fact}") for path, fact in released if fact != text)


def check(build: Build, files: list[Path], packages: list[str]) -> None:
    crates = {name.replace("-", "_") for name in packages}
    if unknown := crates - set(build.released):
        sys.exit(f"compat: there is no crate {min(unknown)}; choose from {', '.join(sorted(build.released))}")
    if not files:
        sys.exit("compat: no release has recorded signatures")
    current = facts(build, crates or build.released)
    failed: list[str] = []
    for file in files:
        release, (version, *lines) = file.parent.name, file.read_text().splitlines()
        rows = [line.split("\t") for line in lines]
        rows = [row for row in rows if not crates or row[0].split("::")[0] in crates]
        if broken := changes({(path, text) for path, *texts in rows for text in texts}, current):
            print(*broken, sep="\n", file=sys.stderr)
            if version != rustdoc_version():
                print(f"compat: rustdoc's format varies; confirm with RUSTUP_TOOLCHAIN={version}", file=sys.stderr)
            failed.append(release)
        else:
            print(f"all {len(rows)} signatures of release {release} are compatible")
    if failed:
        releases = ", ".join(failed)
        sys.exit(f"compat: the signatures above are released ({releases}); restore them, and add new items beside them")
