"""The artifacts of a finished cargo build."""

import json
import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any

Json = dict[str, Any]


class Build:
    """Libraries and build script outputs, by package id."""

    def __init__(self, lines: Iterable[str]) -> None:
        messages: list[Json] = [json.loads(line) for line in lines]
        self.out_dirs = {m["package_id"]: m["out_dir"] for m in messages if "out_dir" in m}
        built = [m for m in messages if "profile" in m and not m["profile"]["test"]]
        # A library that build scripts also use is built twice. Their copy sorts first.
        built.sort(key=lambda m: (m["profile"]["opt_level"], len(m["features"])))
        self.libraries = {m["package_id"]: m for m in built if {"lib", "rlib", "proc-macro"} & set(m["target"]["kind"])}
        self.own = {m["target"]["name"]: m for m in self.libraries.values() if m["target"]["name"].startswith("jam_")}
        self.released = [name for name, library in self.own.items() if not is_internal(library)]
        jamd = next(m for m in built if m["target"]["name"] == "jamd")
        self.programs = Path(jamd["executable"]).parent

    def flags(self, externs: dict[str, Json]) -> list[str]:
        """The flags with which rustc or rustdoc compiles a library against these."""
        return [
            "--edition=2024",
            "--crate-type=lib",
            "--cap-lints=allow",
            f"-Ldependency={self.programs / 'deps'}",
            *(f"--extern={name}={m['filenames'][0]}" for name, m in externs.items()),
        ]


def is_internal(library: Json) -> bool:
    """Whether a package is marked as no interface for other programs."""
    manifest = Path(library["manifest_path"]).read_text()
    return re.search(r"(?m)^internal = true$", manifest) is not None
