"""A bridge that starts before its server, as in the Compose file. Run it with `scripts/test cast`."""

import unittest

from home import SERVER, Home, Program, wait


class LoginTest(unittest.TestCase):
    def setUp(self) -> None:
        self.home = self.enterContext(Home())

    def bridge(self, *flags: str) -> Program:
        words = ["--json", "bridge", "--stream", "--bridge-address=127.0.0.1", *flags]
        bridge = Program(self.home.folder / "bridge", "jam", f"--servers={SERVER}", *words)
        self.addCleanup(bridge.kill)
        return bridge

    def confirm(self, bridge: Program) -> None:
        shown = wait("a code", lambda: bridge.printed("url"))
        self.assertEqual(shown[-1]["url"], f"http://{SERVER}/link")
        self.home.approve(shown[-1]["code"])
        self.wait_for_bridging(bridge)

    def wait_for_bridging(self, bridge: Program) -> None:
        wait("the bridge", lambda: bridge.printed("room"))

    def test_it_waits_for_a_confirmation_whenever_it_has_no_login(self) -> None:
        bridge = self.bridge("--login-by-code")
        self.home.start_server()
        self.confirm(bridge)
        bridge.stop()

        bridge = self.bridge("--login-by-code")
        self.wait_for_bridging(bridge)
        self.assertEqual(bridge.printed("url"), [])

        for device in self.home.jam("devices"):
            if not device["this"]:
                self.home.jam("devices", "forget", device["device"])
        self.assertEqual(bridge.process.wait(60), 1)
        self.confirm(self.bridge("--login-by-code"))

    def test_it_does_not_wait_unasked_or_beyond_its_time(self) -> None:
        self.home.start_server()
        room = self.home.jam("create", "Home")[-1]["room"]
        for flags in [], ["--login-by-code", "--for=2"]:
            self.assertEqual(self.bridge(room, *flags).process.wait(60), 1)
