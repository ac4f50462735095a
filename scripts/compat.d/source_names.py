"""Routes, metrics, variables, protobuf numbers and script flags, read from the source.

No entry names a Rust file, so files can move.
"""

import os
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import api_names

PARTS = ("proto", "cluster", "client", "chaos")
STRING = r'r#".*?"#|"(?:\\.|[^"\\])*"' + r"|'(?:\\.|[^'\\])'"
VARIABLE = r'"((?:JAM|XDG|AWS|OTEL)_[A-Z_]+|HOME|USER|LOGNAME|NO_COLOR|(?:COLOR)?TERM)"'


@cache
def rust_source(part: str) -> str:
    """The Rust code below a top-level folder, without tests and comments."""
    texts = []
    for file in sorted([*Path(part).glob("src/**/*.rs"), *Path(part).glob("*/src/**/*.rs"), *Path(part).glob("shared/*/src/**/*.rs")]):
        if not {"tests", "tests.rs", "fuzz"} & set(file.parts):
            text = re.sub(r"(?ms)^#\[cfg\(test\)\]\nmod \w+ \{.*?^\}", "", file.read_text())
            texts.append(re.sub(rf"(?s)({STRING})|//[^\n]*", r"\1", text))
    return "\n".join(texts)


def missing(entries: set[str]) -> list[str]:
    return sorted(entries - record())


def record() -> set[str]:
    node = rust_source("cluster")
    entries = {f"metric {it}" for it in re.findall(r'"((?:jam|process)_\w+)"', node)}
    # A function may put one prefix before each name of a table.
    for function in node.split("fn "):
        for prefix in re.findall(r'"(jam_\w+)\{name\}"', function):
            entries |= {f"metric {prefix}{it}" for it in re.findall(r'\(\s*"(\w+)",', function)}
    # A variable whose name differs between systems is read through a constant, as HOME is by `jam_folder`.
    constants = re.findall(r"pub const (\w+_VARIABLES?):.*= (.*);", rust_source("proto"))
    for part in PARTS:
        source = rust_source(part)
        named = source.replace("jam_folder(", "HOME_VARIABLE")
        used = "".join(value for name, value in constants if name in named)
        entries |= {f"env {part} {it}" for it in re.findall(VARIABLE, source) + re.findall(r'"(\w+)"', used)}
        # The pulseaudio crate reads this variable to find the server.
        if "pulseaudio::socket_path_from_env(" in source:
            entries.add(f"env {part} XDG_RUNTIME_DIR")
    for file in Path("proto/wire").rglob("*.proto"):
        entries.update(protobuf(file.read_text()), api_names.json_routes(file.read_text()))
    for file in Path("scripts").iterdir():
        if file.is_file() and os.access(file, os.X_OK):
            usage = "".join(re.findall(r"\A(?:#.*\n)+", file.read_text()))
            words = re.findall(r"--[a-z][a-z-]*|JAM_[A-Z_]+", usage)
            entries |= {f"script {file.name}", *(f"script {file.name} {it}" for it in words)}
    return entries | api_names.record(rust_source("proto"), node, rust_source("client"))


def protobuf(text: str) -> Iterator[str]:
    """Each field, enum value and call, with its types and its number."""
    scope: list[str] = []
    text = re.sub(r"option \(\w+\) = \{[^}]*\};", "", re.sub(r"//.*", "", text))
    # A call whose options are gone ends like one that never had any.
    text = re.sub(r"\)\s*\{\s*\}", ");", text)
    for statement, end in re.findall(r"([^;{}]*)([;{}])", text):
        words = re.findall(r"[\w.-]+", statement.split("[")[0])
        if end == "}":
            scope.pop()
        elif end == "{" or words[:1] == ["package"]:
            scope.append(words[1])
        elif words and words[0] not in ("syntax", "import", "option", "reserved"):
            yield f"protobuf {'.'.join(scope)} {' '.join(words)}"
