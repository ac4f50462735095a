"""Compiles the fuzz targets as `cargo check` would, but against the libraries that the workspace has built.

chaos/fuzz is a separate workspace with other features, so cargo would compile every dependency again.
Standard input has the JSON messages of the workspace's build. The argument is a folder for the output.
"""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

MANIFEST = "--manifest-path=chaos/fuzz/Cargo.toml"


def cargo(*arguments: str) -> str:
    # Nothing is linked, so libfuzzer-sys need not compile its C++ library.
    env = {**os.environ, "CUSTOM_LIBFUZZER_PATH": "/unused/libfuzzer.a"}
    ran = subprocess.run(
        ["cargo", *arguments, "--locked", MANIFEST], env=env, stdout=subprocess.PIPE, text=True, check=False
    )
    if ran.returncode:
        sys.exit(f"if the lock file is outdated, run: cargo update --workspace {MANIFEST}")
    return ran.stdout


def artifacts(messages: str) -> list[dict[str, Any]]:
    """What cargo's messages list as built, without the tests."""
    parsed = map(json.loads, messages.splitlines())
    return [
        message for message in parsed if message["reason"] == "compiler-artifact" and not message["profile"]["test"]
    ]


def libraries(messages: str) -> dict[str, Path]:
    """The file of each library in cargo's messages, by crate name."""
    built = [message for message in artifacts(messages) if message["target"]["kind"] == ["lib"]]
    # A library that build scripts use too is built twice. The programs have the optimised one.
    built.sort(key=lambda message: message["profile"]["opt_level"])
    return {message["target"]["name"]: Path(message["filenames"][-1]) for message in built}


def main(out: Path) -> None:
    workspace = sys.stdin.read()
    built = libraries(workspace)
    if not built:
        sys.exit("the workspace did not build")
    [package] = json.loads(cargo("metadata", "--no-deps", "--format-version=1"))["packages"]
    crates = {one["name"].replace("-", "_"): one["name"] for one in package["dependencies"]}
    missing = [f"--package={name}" for crate, name in crates.items() if crate not in built]
    checked = cargo("check", *missing, f"--target-dir={out}", "--message-format=json-render-diagnostics")
    built = libraries(checked) | built
    # Each crate has a folder of its own. rustc also needs those of macros, and of a crate's other versions.
    folders = {Path(file).parent for message in artifacts(workspace + checked) for file in message["filenames"]}

    rustc = ["rustc", f"--edition={package['edition']}", "--emit=metadata", "--cap-lints=warn", f"--out-dir={out}"]
    rustc += [f'--cfg=feature="{feature}"' for feature in package["features"]]
    rustc += [f"-Ldependency={folder}" for folder in sorted(folders)]
    rustc += [f"--extern={crate}={built[crate]}" for crate in crates]
    failed = []
    for target in sorted(package["targets"], key=lambda target: target["kind"] != ["lib"]):
        name, [kind] = target["name"], target["crate_types"]
        if subprocess.call([*rustc, f"--crate-name={name}", f"--crate-type={kind}", target["src_path"]]):
            failed.append(name)
        if kind == "lib":
            rustc.append(f"--extern={name}={out}/lib{name}.rmeta")
    if failed:
        sys.exit(f"these fuzz targets do not compile: {' '.join(failed)}")
    print(f"all {len(package['targets'])} crates of chaos/fuzz compile")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
