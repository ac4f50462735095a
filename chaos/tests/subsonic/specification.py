"""Validates answers against the OpenAPI description of OpenSubsonic."""

import json
from functools import cache
from pathlib import Path
from urllib.parse import unquote, urljoin, urlparse

from jsonschema import Draft4Validator, FormatChecker
from referencing import Registry
from referencing.jsonschema import DRAFT4


@cache
def load(uri):
    def make_absolute(value):
        return {**value, "$ref": urljoin(uri, value["$ref"])} if "$ref" in value else value

    return json.loads(Path(unquote(urlparse(uri).path)).read_bytes(), object_hook=make_absolute)


def follow(value):
    return follow(load(value["$ref"])) if "$ref" in value else value


def causes(error):
    if not error.context:
        yield f"{error.json_path}: {error.message[:200]}"
    for cause in error.context:
        yield from causes(cause)


def violations(specification, path, answer):
    """What is wrong with the answer to a path such as /rest/ping."""
    paths = load(Path(specification).resolve().as_uri())["paths"]
    # An error has the same form everywhere, also where the result would not be JSON.
    described = paths[path if answer["subsonic-response"]["status"] == "ok" else "/rest/ping"]
    schema = follow(follow(described)["get"]["responses"]["200"])["content"]["application/json"]["schema"]
    registry = Registry(retrieve=lambda uri: DRAFT4.create_resource(load(uri)))
    validator = Draft4Validator(schema, registry=registry, format_checker=FormatChecker(["date-time"]))
    return [f"{path} {cause}" for error in validator.iter_errors(answer) for cause in causes(error)]
