"""JSON routes, Subsonic methods, error codes and settings, read from the tables that define them.

A mention elsewhere in the source does not count. If a table changes its form, update its pattern here.
"""

import re

# The rest of a top-level item, as rustfmt lays it out.
BODY = r"(?s:.*?)\n\}"
ARM_VALUE = r'=> "([\w-]+)"'


def record(proto: str, node: str, client: str) -> set[str]:
    """Each argument is the Rust source of one part."""
    kinds = {
        "route POST": json_routes(node),
        "page": within(node, r"const APP_SECTIONS:[^=]*=[^;]*", r'"([\w-]+)"'),
        "route /rest": subsonic_methods(node),
        "protobuf jam.v1.Rejection.code": within(proto, r"\nerror_codes! \{" + BODY, r'= "(\w+)",'),
        "refusal": within(proto, method("Refusal", "code"), ARM_VALUE),
        "protobuf jam.v1.Setting.name": room_settings(proto, client),
    }
    return {f"{kind} {name}" for kind, names in kinds.items() for name in names}


def within(text: str, table: str, name: str) -> set[str]:
    return {it for found in re.findall(table, text) for it in re.findall(name, found)}


def method(owner: str, name: str) -> str:
    """A pattern that captures the body of an inherent method."""
    return rf"(?s)\nimpl {owner} \{{(?:(?!\n\}}).)*?fn {name}\((.*?)\n    \}}"


def json_routes(node: str) -> set[str]:
    chains = re.findall(r'JsonRoutes::new\(\s*"(\w+)"([^;]*)', node)
    return {f"/web/api/{service}/{it}" for service, chain in chains for it in re.findall(r'\.with\(\s*"(\w+)"', chain)}


def subsonic_methods(node: str) -> set[str]:
    dispatch = r"fn \w+(?:<'a>)?\(name: &str[^{]*\b(?:Call|View)\b" + BODY
    before_login = re.findall(r'if name == "(\w+)" \{\s*return Ok\(respond\(', node)
    return within(node, dispatch, r'"(\w+)"\s+(?:\||=>)') | set(before_login)


def room_settings(proto: str, client: str) -> set[str]:
    # `jam room` has its own names for the settings that the library service stores.
    library = within(client, r"(?:\nconst .*)+\npub const NAMES:", r'&str = "([\w-]+)"')
    return within(proto, method("(?:Setting|Switch)", "name"), ARM_VALUE) | library
