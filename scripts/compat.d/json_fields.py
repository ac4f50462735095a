"""JSON fields, read from `json!` objects, serde types and keys that are set one by one.

An entry is the set of keys of one object. Each needs its own object in the source that
has at least those keys, so another object with the same key does not hide a removal.
"""

import re
from collections.abc import Iterator
from pathlib import Path

from source_names import PARTS, STRING, rust_source

TOKEN = re.compile(rf"{STRING}|[{{}}()\[\],]", re.DOTALL)
ATTRIBUTES = r"(?:\s*#\[[^\]]*\])*\s*"
VISIBILITY = r"(?:pub(?:\([^)]*\))? )?"
SERDE_TYPE = (
    r"#\[derive\([^)]*(?:Serialize|Deserialize)[^)]*\)\]"
    rf"({ATTRIBUTES}){VISIBILITY}(?:struct|enum) [^{{;]*\{{"
)
SINGLE_KEY = r'\["(\w+)"\] =\s|\(\s*"(\w+)",\s*json!|\.insert\(\s*"(\w+)"\.'
# Crates whose code has moved out of a folder, which still writes their JSON.
MOVED_CRATES = {"client": ["proto/shared/import"]}


def record() -> set[str]:
    return {f"json {part} {' '.join(sorted(keys))}" for part in PARTS for keys in objects(part)}


def missing(entries: list[str]) -> list[str]:
    present = [(part, keys) for part in PARTS for keys in objects(part)]
    owners: dict[int, str] = {}

    def assign(entry: str, tried: set[int]) -> bool:
        """Finds an augmenting path in the matching of entries to objects."""
        _, wanted_part, *wanted = entry.split()
        for index, (part, keys) in enumerate(present):
            if part == wanted_part and index not in tried and keys.issuperset(wanted):
                tried.add(index)
                if index not in owners or assign(owners[index], tried):
                    owners[index] = entry
                    return True
        return False

    largest_first = sorted(entries, key=len, reverse=True)
    return [entry for entry in largest_first if not assign(entry, set())]


def objects(part: str) -> list[set[str]]:
    text = "\n".join(rust_source(folder) for folder in [part, *MOVED_CRATES.get(part, [])])
    found = [{"".join(groups)} for groups in re.findall(SINGLE_KEY, text)]
    for start in re.finditer(r'\{(?=\s*"\w+":)', text):
        found.append({key for it in members(text, start.end()) for key in literal_key(it)})
    for start in re.finditer(SERDE_TYPE, text):
        found.append(set(serde_keys(text, start.end(), start[1])))
    if part == "cluster":
        found += exported(rust_source("proto"))
        # The node writes a phrase as JSON, but jam-proto declares it.
        phrase = re.sub(r"//.*", "", Path("proto/src/phrase.rs").read_text())
        found += [set(serde_keys(phrase, start.end(), start[1])) for start in re.finditer(SERDE_TYPE, phrase)]
    return [keys for keys in found if keys]


def exported(proto: str) -> Iterator[set[str]]:
    """The fields and records that features add to the node's data export."""

    def keys(start: re.Match[str]) -> list[str]:
        return [key for it in members(proto, start.end()) for key in re.findall(r'^\s*\(\s*"(\w+)",', it)]

    for start in re.finditer(r'vec!\[(?=\s*\(\s*"\w+",\s*Value::)', proto):
        yield from ({key} for key in keys(start))
    for start in re.finditer(r"Value::record\(\[", proto):
        yield set(keys(start))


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


def literal_key(member: str) -> Iterator[str]:
    if tag := re.match(r'\s*"(type|event)": "(\w+)"', member):
        yield f"{tag[1]}={tag[2]}"
    elif key := re.match(r'\s*"(\w+)":', member):
        yield key[1]


def serde_keys(text: str, start: int, attributes: str) -> Iterator[str]:
    for name, value in re.findall(r'\b(tag|content|rename_all\w*) = "([^"]+)"', attributes):
        yield f"{name}={value}"
    for member in members(text, start):
        found = re.match(rf"({ATTRIBUTES}){VISIBILITY}(?:r#)?(\w+)\s*(:\s|[({{=]|$)", member)
        if not found or re.search(r"serde\(.*\bskip(_serializing)?\b", found[1]):
            continue
        renamed = re.search(r'\brename = "([^"]+)"', found[1])
        name = renamed[1] if renamed else found[2]
        yield name
        yield from re.findall(r'\balias = "([^"]+)"', found[1])
        if found[3] == "{":
            yield from (f"{name}.{it}" for it in serde_keys(member, found.end(), found[1]))
