"""Public Rust paths: listed by rustdoc at a release, and resolved by rustc afterwards.

`scripts/compat check` does not depend on rustdoc's unstable JSON format.
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from cargo_build import Build, Json

# For each kind of entry, a statement that compiles only while the entry is public.
PROBES = {
    "rust-item": "use {0} as _;",
    "rust-member": "let _ = {0}::{1};",
    "rust-field": "let _ = |it: &{0}| {{ let _ = &it.{1}; }};",
    "rust-variant-field": "let _ = |it| matches!(it, {0} {{ {1}: _, .. }});",
    "rust-trait-type": "fn probe<T: {0}>(_: &T::{1}) {{}}",
}
# The path was resolved, but the probe leaves its type parameters open.
NEEDS_ANNOTATIONS = {"E0282", "E0283", "E0284", "E0790"}


def missing(build: Build, entries: list[str]) -> list[str]:
    # An unresolved import stops rustc before it looks at members.
    items = [entry for entry in entries if entry.startswith("rust-item ")]
    return unresolved(build, items) or unresolved(build, sorted({*entries} - {*items}))


def unresolved(build: Build, entries: list[str]) -> list[str]:
    source = "".join(
        f"fn probe{number}() {{ {PROBES[kind].format(*words)} }}\n"
        for number, (kind, *words) in enumerate(map(str.split, entries))
    )
    with tempfile.TemporaryDirectory() as out:
        command = ["rustc", "-", "--emit=metadata", "--error-format=json"]
        command += ["--out-dir", out, *build.flags(build.own)]
        ran = subprocess.run(command, input=source, capture_output=True, text=True, check=False)
    if ran.returncode not in (0, 1):
        sys.exit(f"compat: rustc failed with status {ran.returncode}\n{ran.stderr}")
    gone = []
    for error in map(json.loads, ran.stderr.splitlines()):
        code, message = (error["code"] or {}).get("code"), error["message"]
        is_expected = code in NEEDS_ANNOTATIONS or message.startswith("aborting due to")
        if error["level"] == "error" and not is_expected:
            lines = [s["line_start"] for s in error["spans"] if s["file_name"] == "<anon>"]
            gone.append(f"{entries[lines[0] - 1]}: {message}" if lines else message)
    return gone


def record(build: Build) -> set[str]:
    crates = {name: document(build, name) for name in build.own}
    return {entry for name, crate in crates.items() for entry in walk(crate, crate["index"][str(crate["root"])], name)}


@cache
def dependencies() -> dict[str, list[Json]]:
    command = ["cargo", "metadata", "--locked", "--format-version=1"]
    return {node["id"]: node["deps"] for node in json.loads(subprocess.check_output(command))["resolve"]["nodes"]}


def hide_raft_handle(tree: Path) -> None:
    """Rustdoc 1.95 panics when it derives this type's auto traits. It derives none for a hidden type."""
    file = tree / "cluster/src/raft/handle.rs"
    file.write_text(file.read_text().replace("\npub struct Handle<", "\n#[doc(hidden)] pub struct Handle<"))


def document(build: Build, name: str) -> Json:
    library = build.own[name]
    if name != "jam_cluster":
        return rustdoc(build, library, library["target"]["src_path"])
    with tempfile.TemporaryDirectory() as copy:
        for folder in ("cluster/src", "client/web"):
            shutil.copytree(folder, Path(copy, folder))
        hide_raft_handle(Path(copy))
        return rustdoc(build, library, f"{copy}/cluster/src/lib.rs")


def rustdoc(build: Build, library: Json, source: str) -> Json:
    built = [it for it in dependencies()[library["package_id"]] if it["pkg"] in build.libraries]
    command = ["rustdoc", source, "-o-", "-Zunstable-options"]
    command += ["--output-format=json", "--document-hidden-items"]
    command += ["--crate-name", library["target"]["name"]]
    command += [f'--cfg=feature="{feature}"' for feature in library["features"]]
    command += build.flags({it["name"]: build.libraries[it["pkg"]] for it in built})
    environment = os.environ | {
        "RUSTC_BOOTSTRAP": "1",
        "OUT_DIR": build.out_dirs.get(library["package_id"], ""),
        "CARGO_MANIFEST_DIR": str(Path(library["manifest_path"]).parent),
        "CARGO_PKG_VERSION": "0",
    }
    crate: Json = json.loads(subprocess.check_output(command, env=environment))
    return crate


def items(crate: Json, ids: list[int | None]) -> list[Json]:
    return [crate["index"][str(it)] for it in ids if str(it) in crate["index"]]


def name_of(item: Json) -> str:
    name: str = item["name"]
    return f"r#{name}" if name in ("move", "type", "loop", "for", "in", "use") else name


def walk(crate: Json, item: Json, path: str) -> Iterator[str]:
    """The entries of an item that is reachable at `path`, and of everything in it."""
    yield f"rust-item {path}"
    ((kind, inner),) = item["inner"].items()
    if kind == "module":
        for child in items(crate, inner["items"]):
            if use := child["inner"].get("use"):
                yield from reexport(crate, use, path)
            else:
                yield from walk(crate, child, f"{path}::{name_of(child)}")
    elif kind == "trait":
        for member in items(crate, inner["items"]):
            probe = "rust-trait-type" if "assoc_type" in member["inner"] else "rust-member"
            yield f"{probe} {path} {name_of(member)}"
    elif kind == "variant":
        yield from (f"rust-variant-field {path} {it}" for it in fields(crate, inner))
    elif kind in ("struct", "enum"):
        for variant in items(crate, inner.get("variants", [])):
            yield from walk(crate, variant, f"{path}::{name_of(variant)}")
        holes = ["_" for it in inner["generics"]["params"] if "lifetime" not in it["kind"]]
        typed = f"{path}<{','.join(holes)}>" if holes else path
        yield from (f"rust-field {typed} {it}" for it in fields(crate, inner))
        for block in (it["inner"]["impl"] for it in items(crate, inner["impls"])):
            members = [] if block["trait"] else items(crate, block["items"])
            yield from (f"rust-member {path} {name_of(it)}" for it in members)


def reexport(crate: Json, use: Json, module: str) -> Iterator[str]:
    path = module if use["is_glob"] else f"{module}::{name_of(use)}"
    yield f"rust-item {path}"
    # The members of another crate's item are recorded with that crate.
    for item in items(crate, [use["id"]]):
        yield from walk(crate, item, path)


def fields(crate: Json, inner: Json) -> list[str]:
    if not isinstance(inner.get("kind"), dict):
        return []
    (shape,) = inner["kind"].values()
    ids = shape if isinstance(shape, list) else shape["fields"]
    return [name_of(field) for field in items(crate, ids)]
