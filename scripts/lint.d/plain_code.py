"""Finds the habits that make code hard to read, and for which Clippy and Biome have no rule.

Run it with the files to check. It prints each finding with its advice, and fails if there is one.
"""

import re
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

MAX_COMMENT_COLUMNS = 100
MAX_PARAGRAPH_LINES = 25
# A long `match` or struct literal is a table, which needs no paragraphs. It has few statements.
MAX_TABLE_STATEMENTS = 5

TEST_PATH = re.compile(r"(^|/)(tests?|examples|benches|fuzz)(/|\.rs$)|_tests?\.rs$")
TEST_MODULE = re.compile(r"^#\[cfg\(test\)\]\nmod tests \{", re.MULTILINE)
# With an arrow, it is a branch of `select!`.
DISCARD = re.compile(r"let _ = |_ = (?!.*=>)")
COMMENT_OR_LITERAL = re.compile(
    r"""//[^\n]* | \bb?r(\#*)".*?"\1 | "(?:\\.|[^"\\])*" | '(?:\\.|[^'\\])'""", re.VERBOSE | re.DOTALL
)


@dataclass(frozen=True)
class Finding:
    line: int
    advice: str


@dataclass(frozen=True)
class Pattern:
    regex: str
    advice: str


PATTERNS = [
    Pattern(r"\blet \((?:mut )?\w+(?:, (?:mut )?\w+)+\)(?:: [^=;]+)? =\s*\(", "give each value its own `let`"),
    Pattern(r"\.filter\(\|_\|", "write the condition as an `if`"),
    Pattern(r"[(,]\s*\((?:mut )?\w+(?:, (?:mut )?\w+)+\): \(", "pass separate arguments or a struct, not a tuple"),
]


def without_comments_and_literals(source: str) -> str:
    """Replaces them with spaces, so that offsets and line numbers stay the same."""
    return COMMENT_OR_LITERAL.sub(lambda match: re.sub(r"[^\n]", " ", match[0]), source)


def line_at(source: str, offset: int) -> int:
    return source.count("\n", 0, offset) + 1


def dense_statements(source: str) -> Iterator[Finding]:
    code = without_comments_and_literals(source)
    for pattern in PATTERNS:
        for match in re.finditer(pattern.regex, code):
            yield Finding(line_at(code, match.end()), pattern.advice)


def continues_on_next_line(code: str, start: int) -> bool:
    """Whether the body of a closure, which begins at `start`, has more than one line."""
    depth = 0
    line_end = code.find("\n", start)
    for character in code[start:line_end]:
        if character in "([{":
            depth += 1
        elif character in ")]}":
            depth -= 1
        if depth < 0 or (depth == 0 and character in ",;"):
            return False
    return True


def unnamed_closure_arguments(source: str) -> Iterator[Finding]:
    code = without_comments_and_literals(source)
    for match in re.finditer(r"\|&*(?:mut )?it(?:: [^|\n]+)?\|", code):
        if continues_on_next_line(code, match.end()):
            yield Finding(line_at(code, match.start()), "name the argument of this closure for what it is")


def long_paragraphs(source: str) -> Iterator[Finding]:
    lines = 0
    statements = 0
    for number, line in enumerate([*source.splitlines(), ""], start=1):
        text = line.strip()
        if line.startswith("    ") and text and not text.startswith("//"):
            lines += 1
            if text.endswith(";"):
                statements += 1
            continue

        if lines > MAX_PARAGRAPH_LINES and statements > MAX_TABLE_STATEMENTS:
            yield Finding(number - lines, f"split these {lines} lines into paragraphs")
        lines = 0
        statements = 0


def unexplained_discards(source: str) -> Iterator[Finding]:
    """A discarded result needs a comment on its line or above it. Adjacent ones may share it."""
    is_explained = False
    for number, line in enumerate(source.splitlines(), start=1):
        text = line.strip()
        if not DISCARD.match(text):
            is_explained = text.startswith("//") or (is_explained and text.startswith("#["))
        elif not is_explained and "; //" not in text:
            yield Finding(number, "handle this result, or say in a comment why it does not matter")


def wide_comments(source: str) -> Iterator[Finding]:
    for number, line in enumerate(source.splitlines(), start=1):
        if len(line) > MAX_COMMENT_COLUMNS and line.lstrip().startswith("//"):
            yield Finding(number, f"wrap this comment at {MAX_COMMENT_COLUMNS} columns")


def crowded_parameters(source: str) -> Iterator[Finding]:
    for number, line in enumerate(source.splitlines(), start=1):
        if "@param" in line and len(re.findall(r"@(?:param|returns?|template)\b", line)) > 1:
            yield Finding(number, "give each `@param` its own line")


PRODUCT_CHECKS: list[Callable[[str], Iterator[Finding]]] = [
    dense_statements,
    unnamed_closure_arguments,
    long_paragraphs,
    unexplained_discards,
]


def findings(path: str, source: str) -> list[Finding]:
    if not path.endswith(".rs"):
        return list(crowded_parameters(source))

    found = list(wide_comments(source))
    if not TEST_PATH.search(path):
        product = TEST_MODULE.split(source)[0]
        for check in PRODUCT_CHECKS:
            found.extend(check(product))
    return sorted(found, key=lambda finding: finding.line)


def main(paths: list[str]) -> int:
    has_failed = False
    for path in paths:
        for finding in findings(path, Path(path).read_text(encoding="utf-8")):
            print(f"{path}:{finding.line}: {finding.advice}")
            has_failed = True
    return 1 if has_failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
