"""The verdicts of witness.py that do not depend on this machine's load."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

WITNESS = Path(__file__).with_name("witness.py")
REPORT_STALLS = 'echo "too many stalls" >"$TOO_BUSY_LOG"'


class Verdicts(unittest.TestCase):
    def expect(self, script, code, verdicts, flags=()):
        with tempfile.TemporaryDirectory() as folder:
            command = [sys.executable, "-B", WITNESS, *flags, "sh", "-c", script]
            ran = subprocess.run(command, env=os.environ | {"WITNESS_DIR": folder}, capture_output=True, check=False)
            left = [file.suffix for file in Path(folder).iterdir() if file.suffix != ".log"]
        self.assertEqual(ran.returncode, code, ran.stderr)
        self.assertEqual(left, verdicts)

    def test_a_pass_counts_on_a_busy_machine_too(self):
        self.expect(REPORT_STALLS, 0, [])

    def test_a_failure_among_stalls_is_no_pass(self):
        self.expect(f"{REPORT_STALLS}; exit 101", 101, [".busy"])

    def test_a_broken_promise_fails_on_any_machine(self):
        self.expect(f"{REPORT_STALLS}; exit 1", 1, [".failed"], ["--only-exit", "2"])
        self.expect(f"{REPORT_STALLS}; exit 2", 2, [".busy"], ["--only-exit", "2"])

    def test_a_test_that_hangs_until_it_is_killed_has_failed(self):
        self.expect(f"{REPORT_STALLS}; kill -9 $PPID", -9, [".failed"])


if __name__ == "__main__":
    unittest.main()
