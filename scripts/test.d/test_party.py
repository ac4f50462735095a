"""scripts/party starts what it has built, whatever the user's settings. A stand-in for Cargo compiles nothing."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

SCRIPTS = Path(__file__).resolve().parent.parent
STAND_INS = {
    # CONFIGURED_TARGET_DIR stands for `build.target-dir`. Cargo gives the three settings this precedence.
    "cargo": """
        debug=${CARGO_TARGET_DIR:-${CARGO_BUILD_TARGET_DIR:-${CONFIGURED_TARGET_DIR:-target}}}/debug
        mkdir -p "$debug" && ln -s "$(command -v arguments)" "$debug/jam"
    """,
    "arguments": 'printf "%s\\n" "$@"',
    "rustc": 'echo "rustc ${RUST_RELEASE:-1.100.0}"',
    "dpkg-query": "echo installed",
}


class Party(unittest.TestCase):
    def run_party(self, variables, program="scripts/party", fallback=None):
        with tempfile.TemporaryDirectory() as folder:
            home = Path(folder).resolve()
            clone = home / "my clone"
            for name in ["party", "lib.sh", "test.d/dependency-cache.sh", "../docs/reference/commands.md"]:
                copy = (clone / "scripts" / name).resolve()
                copy.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(SCRIPTS / name, copy)

            (home / "My Music").mkdir()
            (home / "bin").mkdir()
            (home / "bin" / "linked-party").symlink_to(clone / "scripts" / "party")
            for name, body in STAND_INS.items():
                (home / "bin" / name).write_text(f"#!/bin/sh\n{body}\n")
                (home / "bin" / name).chmod(0o755)

            env = {"HOME": str(home), "PATH": f"{home}/bin:{os.environ['PATH']}"} | variables
            command = [program, *([fallback] if fallback else []), "../My Music"]
            return clone, subprocess.run(command, cwd=clone, env=env, capture_output=True, text=True, check=False)

    def expect_party(self, variables, program="scripts/party", fallback=None):
        clone, ran = self.run_party(variables, program, fallback)
        fallback = fallback or f"--fallback-music=bundled-tunes={clone}/docs/tunes"
        self.assertEqual(ran.stdout.splitlines(), ["host", fallback, "../My Music"], ran.stderr)
        self.assertNotIn("does not exist", ran.stderr)

    def test_an_older_rust_is_refused(self):
        _, ran = self.run_party({"RUST_RELEASE": "1.99.0"})
        self.assertEqual((ran.returncode, ran.stdout), (1, ""))
        self.assertIn("rustup update", ran.stderr)

    def test_a_newer_rust_is_accepted(self):
        self.expect_party({"RUST_RELEASE": "1.1000.0"})

    def test_cdpath_is_ignored(self):
        self.expect_party({"CDPATH": "."})

    def test_a_configured_target_folder_is_overridden(self):
        self.expect_party({"CONFIGURED_TARGET_DIR": "shared"})

    def test_the_target_folder_of_the_environment_is_used(self):
        self.expect_party({"CARGO_TARGET_DIR": "out"})

    def test_it_starts_through_a_symbolic_link(self):
        self.expect_party({}, program="linked-party")

    def test_the_users_fallback_replaces_the_bundled_tunes(self):
        self.expect_party({}, fallback="--fallback-music=other")


if __name__ == "__main__":
    unittest.main()
