"""Compares two versions of a small crate."""

import json
import os
import subprocess
import tempfile
import unittest

import rust_types
import signatures

AUDIO = """
    mod ring { #[derive(Clone)] pub struct Ring { pub frames: u32 } }
    pub use ring::Ring;
    pub enum Output { Card }
    impl Ring { pub fn new(frames: u16) -> Self { loop {} } }
    impl Iterator for Ring { type Item = f32; fn next(&mut self) -> Option<Self::Item> { None } }
    impl From<u8> for Ring { fn from(_: u8) -> Self { loop {} } }
"""
REST = """
    pub fn play(ring: &audio::Ring) {}
    pub trait Sink { fn stop(&self); }
    pub struct Player { state: u8 }
    pub struct Balance { pub left: u8 }
    pub enum Command { Skip }
    pub mod wire { pub struct Skip { pub entry: u64 } }
"""


def document(name, source, *flags):
    command = ["rustdoc", "-", "-o-", "--edition=2024", "-Zunstable-options", "--output-format=json", *flags]
    environment = os.environ | {"RUSTC_BOOTSTRAP": "1"}
    return json.loads(subprocess.check_output([*command, "--crate-name", name], input=source.encode(), env=environment))


def report_after_move(changes):
    """Moves the module `audio` to a new crate, and makes these replacements."""
    audio, rest = AUDIO, REST
    for old, new in changes.items():
        assert old in audio + rest, old
        audio, rest = audio.replace(old, new), rest.replace(old, new)
    with tempfile.TemporaryDirectory() as out:
        command = ["rustc", "-", "--edition=2024", "--crate-type=lib", "--crate-name=jam_audio", "--emit=metadata"]
        subprocess.run([*command, "--cap-lints=allow", "--out-dir", out], input=audio.encode(), check=True)
        current = document("jam_proto", f"pub use jam_audio as audio; {rest}", "--extern=jam_audio", "-L", out)
    before = {"jam_proto": document("jam_proto", f"pub mod audio {{ {AUDIO} }} {REST}")}
    after = {"jam_proto": current, "jam_audio": document("jam_audio", audio)}
    return "\n".join(signatures.changes(*(rust_types.facts(it.get, "jam_proto") for it in (before, after))))


class Signatures(unittest.TestCase):
    def test_moves_and_protocol_growth_pass(self):
        changes = {
            "{ Skip }": "{ Skip, Back }",
            "fn stop(&self);": "fn stop(&self); fn drain(&self) {}",
            "state: u8": "state: u8, pub volume: u8",
            "entry: u64": "entry: u64, pub count: u64",
            "new(frames: u16) -> Self": "new(length: u16) -> Ring",
        }
        self.assertEqual(report_after_move(changes), "")

    def test_a_conversion_counts_only_if_programs_can_reach_its_target(self):
        conversion = ("jam_proto::Error", "impl std::From (Error) for Page")
        self.assertEqual(signatures.changes({conversion}, set()), [])
        for reaching in [("jam_proto::Page", "struct"), ("jam_proto::show", "fn(Page)")]:
            self.assertEqual(len(signatures.changes({conversion, reaching}, {reaching})), 1)

    def test_each_break_is_reported(self):
        breaks = [
            ("frames: u16", "frames: u64", "audio::Ring::new\n"),
            ("&audio::Ring", "&mut audio::Ring", "jam_proto::play\n"),
            ("frames: u32", "frames: i32", "audio::Ring.frames\n"),
            ("Item = f32", "Item = f64", "was impl std::Iterator Item=f32"),
            ("From<u8> for Ring { fn from(_: u8)", "From<i8> for Ring { fn from(_: i8)", "was impl std::From (u8)"),
            ("pub frames", "pub rate: u8, pub frames", "was exactly {frames}"),
            ("{ Card }", "{ Card, Pipe }", "was exactly {Card}"),
            ("{ Skip }", "{ Next }", "Command::Skip\n"),
            ("fn stop(&self);", "fn stop(&self); fn drain(&self);", "was exactly {stop}"),
            ("state: u8", "state: *const u8", "was impl std::Send"),
            ("pub left: u8", "pub left: u8, private: u8", "was exactly {left}"),
        ]
        report = report_after_move({old: new for old, new, _ in breaks})
        for _, _, expected in breaks:
            self.assertIn(expected, report)
