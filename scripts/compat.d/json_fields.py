"""JSON fields and values, read from `json!` objects, serde types and string literals.

An entry has the keys that one passage of the docs shows and one object of the source has. Some object must keep all
of them, so that an unrelated object with one of those keys does not hide its removal.
"""

import re
from collections.abc import Iterator
from functools import cache

import user_docs
from source_names import STRING, rust_source

TOKEN = re.compile(rf"{STRING}|[{{}}()\[\],]", re.DOTALL)
ATTRIBUTES = r"(?:\s*#\[[^\]]*\])*\s*"
VISIBILITY = r"(?:pub(?:\([^)]*\))? )?"
SERDE_TYPE = rf"#\[derive\([^)]*(?:Serialize|Deserialize)[^)]*\)\]{ATTRIBUTES}{VISIBILITY}(?:struct|enum) [^{{;]*\{{"


def record() -> set[str]:
    present = objects(rust_source())
    entries = set()
    for words in user_docs.json_words():
        while keys := max((words & it for it in present), key=len):
            entries.add(f"json {' '.join(sorted(keys))}")
            words -= keys
    return entries


def missing(entries: list[str]) -> list[str]:
    present = objects(rust_source())
    return [entry for entry in entries if not any(keys.issuperset(entry.split()[1:]) for keys in present)]


@cache
def objects(source: str) -> list[set[str]]:
    # A value, or a key that is set by itself, counts as an object with one key.
    found = [{word} for word in sorted(set(re.findall(r'"([a-z_]+)"', source)))]
    for start in re.finditer(r'\{(?=\s*"\w+":)', source):
        found.append({key for it in members(source, start.end()) for key in re.findall(r'^\s*"(\w+)":', it)})
    for start in re.finditer(SERDE_TYPE, source):
        found += serde_objects(source, start.end())
    return found


def members(text: str, start: int) -> Iterator[str]:
    """The comma-separated parts from `start` to the closing bracket."""
    depth = 0
    for token in TOKEN.finditer(text, start):
        depth += (token[0] in "{([") - (token[0] in "})]")
        if depth < 0 or (depth == 0 and token[0] == ","):
            yield text[start : token.start()]
            start = token.end()
        if depth < 0:
            return


def serde_objects(text: str, start: int) -> Iterator[set[str]]:
    """The fields of a struct, or the variants of an enum and the fields of each."""
    keys = set()
    for member in members(text, start):
        found = re.match(rf"({ATTRIBUTES}){VISIBILITY}(?:r#)?(\w+)\s*(:\s|[({{=]|$)", member)
        if not found or re.search(r"serde\(.*\bskip(_serializing)?\b", found[1]):
            continue

        renamed = re.search(r'\brename = "([^"]+)"', found[1])
        keys.add(renamed[1] if renamed else re.sub(r"\B(?=[A-Z])", "_", found[2]).lower())
        if found[3] == "{":
            yield from serde_objects(member, found.end())
    yield keys
