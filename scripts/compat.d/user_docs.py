"""What the user docs show. A release promises only that, so the rest is not recorded."""

import json
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

FOLDERS = ("start", "use", "run", "reference", "monitoring")
JSON_PAGES = (Path("docs/reference/json.md"), Path("docs/reference/api.md"))
SOCKET_SCHEMA = Path("docs/web-api.schema.json")


@cache
def text() -> str:
    pages = [page for folder in FOLDERS for page in sorted(Path("docs", folder).glob("*.md"))]
    return "\n".join(page.read_text() for page in [Path("README.md"), *pages])


@cache
def mentions(name: str) -> bool:
    # A pattern that begins with the name is found much faster than one that begins by looking behind.
    literal = re.escape(name)
    return re.search(rf"{literal}(?<![\w-]{literal})(?![\w-])", text()) is not None


def shows(entry: str) -> bool:
    """Whether they show an entry of `source_names`."""
    kind, *words = entry.split()
    if kind == "protobuf":
        # The other packages are between nodes, and on their disks.
        return words[0].startswith("jam.v1.")
    if kind == "route":
        return shows_route(words[0], words[1])
    if kind == "script":
        return re.search(rf"scripts/{'.*'.join(words)}(?![\w-])", text()) is not None
    return mentions(words[0])


def shows_route(method: str, path: str) -> bool:
    # The docs refer to the Subsonic protocol and to the .proto files for these.
    if method == "/rest" or path.startswith("/web/api/"):
        return True

    fixed_part = path.split("/{")[0]
    # One table leaves out the prefix of its routes.
    table = "".join(re.findall(r"(?m)^\| `POST /web/…`.*\n(?:\|.*\n)+", text()))
    return mentions(fixed_part) or fixed_part in {f"/web/{it}" for it in re.findall(r"(?m)^\| `(\w+)", table)}


def json_words() -> Iterator[set[str]]:
    """The words that may be fields or values, for each table row, paragraph and object of the schema."""
    for page in JSON_PAGES:
        for block in page.read_text().split("\n\n"):
            if block.startswith("| Command |"):
                passages = [row.split("|", 2)[2] for row in block.splitlines()]
            else:
                passages = block.splitlines() if block.startswith("|") else [block]
            yield from (set(re.findall(r'[`"]([a-z_]+)[`"]', it)) for it in passages)
    yield from schema_words(json.loads(SOCKET_SCHEMA.read_text()))


def schema_words(node: object) -> Iterator[set[str]]:
    if isinstance(node, dict):
        yield set(node.get("properties", ()))
        yield {it for it in [node.get("const"), *node.get("enum", ())] if isinstance(it, str)}
        node = list(node.values())
    if isinstance(node, list):
        for child in node:
            yield from schema_words(child)
