"""Public Rust paths: listed by rustdoc at a release, and resolved by rustc afterwards.

`scripts/compat check` does not depend on rustdoc's unstable JSON format.
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from functools import cache, partial
from pathlib import Path
from typing import NamedTuple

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
INTERNAL_MEMBERS = Path(__file__).with_name("internal_members.txt")

# Documents the crate of this name.
Load = Callable[[str], Json]


class Internal(NamedTuple):
    """The crates whose items count only where a released crate exports them."""

    load: Load
    names: set[str]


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
    load = cache(partial(document, build))
    internal = Internal(load, set(build.own) - set(build.released))
    entries: set[str] = set()
    for name in build.released:
        crate = load(name)
        entries.update(walk(internal, crate, crate["index"][str(crate["root"])], name))
    return entries


@cache
def dependencies() -> dict[str, list[Json]]:
    command = ["cargo", "metadata", "--locked", "--format-version=1"]
    return {node["id"]: node["deps"] for node in json.loads(subprocess.check_output(command))["resolve"]["nodes"]}


def hide_raft_handle(tree: Path) -> None:
    """Rustdoc 1.95 panics when it derives this type's auto traits. It derives none for a hidden type."""
    file = tree / "cluster/engine/src/raft/handle.rs"
    file.write_text(file.read_text().replace("\npub struct Handle<", "\n#[doc(hidden)] pub struct Handle<"))


def document(build: Build, name: str) -> Json:
    library = build.own[name]
    with tempfile.TemporaryDirectory() as copy:
        source = library["target"]["src_path"]
        if name == "jam_engine":
            shutil.copytree("cluster/engine/src", Path(copy, "cluster/engine/src"))
            hide_raft_handle(Path(copy))
            source = f"{copy}/cluster/engine/src/lib.rs"
        crate = rustdoc(build, library, source)
    strip_members(crate, name, set(INTERNAL_MEMBERS.read_text().splitlines()))
    return crate


def strip_members(crate: Json, name: str, exempt: set[str]) -> None:
    """Makes what is listed as `CRATE::MODULE` or `CRATE::TYPE::MEMBER` look private."""
    for module in items(crate, crate["index"][str(crate["root"])]["inner"]["module"]["items"]):
        if f"{name}::{module['name']}" in exempt:
            del crate["index"][str(module["id"])]
    for owner in [it for it in crate["index"].values() if {"struct", "enum"} & set(it["inner"])]:
        (inner,) = owner["inner"].values()
        blocks = [it["inner"]["impl"] for it in items(crate, inner["impls"])]
        methods = [method for block in blocks if not block["trait"] for method in block["items"]]
        plain = inner["kind"].get("plain", {}) if isinstance(inner.get("kind"), dict) else {}
        for member in items(crate, [*methods, *plain.get("fields", [])]):
            if f"{name}::{owner['name']}::{member['name']}" in exempt:
                del crate["index"][str(member["id"])]
                if "struct_field" in member["inner"]:
                    plain["has_stripped_fields"] = True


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


def walk(internal: Internal, crate: Json, item: Json, path: str) -> Iterator[str]:
    """The entries of an item that is reachable at `path`, and of everything in it."""
    yield f"rust-item {path}"
    ((kind, inner),) = item["inner"].items()
    if kind == "module":
        for child in items(crate, inner["items"]):
            if use := child["inner"].get("use"):
                yield from reexport(internal, crate, use, path)
            else:
                yield from walk(internal, crate, child, f"{path}::{name_of(child)}")
    elif kind == "trait":
        for member in items(crate, inner["items"]):
            probe = "rust-trait-type" if "assoc_type" in member["inner"] else "rust-member"
            yield f"{probe} {path} {name_of(member)}"
    elif kind == "variant":
        yield from (f"rust-variant-field {path} {it}" for it in fields(crate, inner))
    elif kind in ("struct", "enum"):
        for variant in items(crate, inner.get("variants", [])):
            yield from walk(internal, crate, variant, f"{path}::{name_of(variant)}")
        holes = ["_" for it in inner["generics"]["params"] if "lifetime" not in it["kind"]]
        typed = f"{path}<{','.join(holes)}>" if holes else path
        yield from (f"rust-field {typed} {it}" for it in fields(crate, inner))
        for block in (it["inner"]["impl"] for it in items(crate, inner["impls"])):
            members = [] if block["trait"] else items(crate, block["items"])
            yield from (f"rust-member {path} {name_of(it)}" for it in members)


def reexport(internal: Internal, crate: Json, use: Json, module: str) -> Iterator[str]:
    path = module if use["is_glob"] else f"{module}::{name_of(use)}"
    yield f"rust-item {path}"
    ids = [use["id"]]
    named = crate["paths"].get(str(use["id"]))
    # The members of an item from another released crate are recorded with that crate.
    if named and named["crate_id"] and named["path"][0] in internal.names:
        crate = internal.load(named["path"][0])
        ids = ids_of(crate, named)
    for item in items(crate, ids):
        yield from walk(internal, crate, item, path)


def ids_of(crate: Json, named: Json) -> list[int | None]:
    """The ids that a crate has for an entry of another crate's table of paths."""
    return [key for key, it in crate["paths"].items() if (it["kind"], it["path"]) == (named["kind"], named["path"])]


def fields(crate: Json, inner: Json) -> list[str]:
    if not isinstance(inner.get("kind"), dict):
        return []
    (shape,) = inner["kind"].values()
    ids = shape if isinstance(shape, list) else shape["fields"]
    return [name_of(field) for field in items(crate, ids)]
