"""Renames documented names in a copy of the source, and expects the check to report exactly those."""

import unittest
from pathlib import Path
from unittest.mock import patch

import api_names
import compat
import json_fields
import source_names

# The text that defines a name, its replacement, and the entry. Other mentions of the name stay.
RENAMES = [
    ('("/web/rooms")', '("/web/places")', "route POST /web/rooms"),
    (".route(paths::ROOMS,", ".route(paths::QR,", "route POST /web/rooms"),
    ('"search3" =>', '"search4" =>', "route /rest search3"),
    ('"star" |', '"like" |', "route /rest star"),
    ('== "getOpenSubsonicExtensions"', '== "extensions"', "route /rest getOpenSubsonicExtensions"),
    ('= "too_fast"', '= "slow_down"', "error too_fast"),
    ('=> "guests-skip"', '=> "skipping"', "setting guests-skip"),
    ('= "autoplay"', '= "endless"', "setting autoplay"),
]
RECORDED = Path(compat.RELEASES, "38bf09b4c/surface.txt").read_text().splitlines()


class Renames(unittest.TestCase):
    def test_each_rename_is_reported(self):
        source = source_names.rust_source()
        before = api_names.present(source).intersection(RECORDED)
        for old, new, entry in RENAMES:
            with self.subTest(entry):
                self.assertEqual(before - api_names.present(source.replace(old, new)), {entry})

    def test_a_field_is_missed_although_other_objects_have_its_name(self):
        entry = "json id name token"
        self.assertIn(entry, RECORDED)
        others = 'json!({"token": token}); json!({"id": id, "name": name});'
        with patch("json_fields.rust_source", return_value=others):
            self.assertEqual(json_fields.missing([entry]), [entry])

    def test_a_json_route_goes_with_its_declaration(self):
        wire = Path("proto/wire/lyrics.proto").read_text()
        self.assertEqual(api_names.json_routes(wire), {"route POST /web/api/Lyrics/Get"})
        self.assertEqual(api_names.json_routes(wire.replace("json: true", "json: false")), set())
        renamed = wire.replace("service Lyrics", "service Words").replace("rpc Get", "rpc Read")
        self.assertEqual(api_names.json_routes(renamed), {"route POST /web/api/Words/Read"})
