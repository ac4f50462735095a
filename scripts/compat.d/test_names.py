"""Renames released names in a copy of the source, and expects the check to report exactly those."""

import unittest
from pathlib import Path
from unittest.mock import patch

import api_names
import compat
import source_names

# The part, the text that defines a name, its replacement, and the entry. Other mentions of the name stay.
RENAMES = [
    ("cluster", 'read("/web/qr")', 'read("/web/code")', "route POST /web/qr"),
    ("cluster", ".route(paths::QR,", ".route(paths::ROOMS,", "route POST /web/qr"),
    ("cluster", '    "downloads",', '    "saved",', "page downloads"),
    ("cluster", '"search3" =>', '"search4" =>', "route /rest search3"),
    ("cluster", '"getAlbumList2" =>', '"getAlbums" =>', "route /rest getAlbumList2"),
    ("cluster", '"star" |', '"like" |', "route /rest star"),
    ("cluster", '== "getOpenSubsonicExtensions"', '== "extensions"', "route /rest getOpenSubsonicExtensions"),
    ("proto", '= "too_fast"', '= "slow_down"', "protobuf jam.v1.Rejection.code too_fast"),
    ("proto", '=> "he_aac"', '=> "aac_plus"', "refusal he_aac"),
    ("proto", '=> "guests-skip"', '=> "skipping"', "protobuf jam.v1.Setting.name guests-skip"),
    ("proto", '=> "visitors"', '=> "strangers"', "protobuf jam.v1.Setting.name visitors"),
    ("client", '= "autoplay"', '= "endless"', "protobuf jam.v1.Setting.name autoplay"),
    ("client", '= "region"', '= "country"', "protobuf jam.v1.Setting.name region"),
]


class Renames(unittest.TestCase):
    def test_each_rename_is_reported(self):
        recorded = Path(compat.RELEASES, "2e14079f/surface.txt").read_text().splitlines()
        source = {part: source_names.rust_source(part) for part in source_names.PARTS}
        before = source_names.record().intersection(recorded)
        for part, old, new, entry in RENAMES:
            renamed = source | {part: source[part].replace(old, new)}
            with self.subTest(entry), patch("source_names.rust_source", renamed.get):
                self.assertEqual(source_names.missing(before), [entry])

    def test_a_json_route_goes_with_its_declaration(self):
        wire = Path("proto/wire/lyrics.proto").read_text()
        self.assertEqual(api_names.json_routes(wire), {"route POST /web/api/Lyrics/Get"})
        self.assertEqual(api_names.json_routes(wire.replace("json: true", "json: false")), set())
        renamed = wire.replace("service Lyrics", "service Words").replace("rpc Get", "rpc Read")
        self.assertEqual(api_names.json_routes(renamed), {"route POST /web/api/Words/Read"})
