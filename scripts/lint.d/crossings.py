"""Fails if a crate depends on one of a folder that it must not use. Tests may link any crate.

Standard input has the output of `cargo metadata --no-deps`.
"""

import json
import sys
from pathlib import Path

# The node and the client share code only through proto/, and no product links the test tools.
MAY_USE = {
    "proto": {"proto"},
    "client": {"proto", "client"},
    "cluster": {"proto", "cluster"},
    "chaos": {"proto", "client", "cluster", "chaos"},
}


def main() -> None:
    workspace = json.load(sys.stdin)

    def folder(path: str) -> str:
        return Path(path).relative_to(workspace["workspace_root"]).parts[0]

    crossings = []
    for package in workspace["packages"]:
        allowed = MAY_USE[folder(package["manifest_path"])]
        for dependency in package["dependencies"]:
            is_linked = dependency["kind"] != "dev" and "path" in dependency
            if is_linked and folder(dependency["path"]) not in allowed:
                crossings.append(f"{package['name']} must not depend on {dependency['name']}")

    if crossings:
        sys.exit("\n".join([*crossings, "move what they share into a crate in proto/shared"]))


if __name__ == "__main__":
    main()
