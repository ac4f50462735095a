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
        "page": within(node, r"const APP_SECTIONS:[^=]*=[^;]*", r'"([\w-]+)"'),
        "route /rest": subsonic_methods(node),
        "protobuf jam.v1.Rejection.code": within(proto, r"\nerror_codes! \{" + BODY, r'= "(\w+)",'),
        "refusal": within(proto, method("Refusal", "code"), ARM_VALUE),
        "protobuf jam.v1.Setting.name": room_settings(proto, client),
    }
    return {f"{kind} {name}" for kind, names in kinds.items() for name in names} | http_routes(node)


def within(text: str, table: str, name: str) -> set[str]:
    return {it for found in re.findall(table, text) for it in re.findall(name, found)}


def method(owner: str, name: str) -> str:
    """A pattern that captures the body of an inherent method."""
    return rf"(?s)\nimpl {owner} \{{(?:(?!\n\}}).)*?fn {name}\((.*?)\n    \}}"


def json_routes(wire: str) -> set[str]:
    """The calls that a protobuf file declares with `json: true`."""
    services = re.findall(r"(?m)^service (\w+) \{(" + BODY + ")", re.sub(r"//.*", "", wire))
    call = r"rpc (\w+)\([^;{]*\{[^}]*\bjson: true"
    return {f"route POST /web/api/{service}/{it}" for service, body in services for it in re.findall(call, body)}


def http_routes(node: str) -> set[str]:
    """The declared routes that a router serves."""
    paths = dict(re.findall(r'(\w+) = \w+\("([^"]+)"\)', "".join(re.findall(r"\nroutes! \{" + BODY, node))))
    served = re.findall(r"\.route\(\s*paths::(\w+),\s*(\w+)", node)
    return {f"route {method.upper()} " + re.sub(r"\w+\}", "}", paths[name]) for name, method in served}


def subsonic_methods(node: str) -> set[str]:
    dispatch = r"fn \w+(?:<'a>)?\(name: &str[^{]*\b(?:Call|View)\b" + BODY
    before_login = re.findall(r'if name == "(\w+)" \{\s*return Ok\(respond\(', node)
    return within(node, dispatch, r'"(\w+)"\s+(?:\||=>)') | set(before_login)


def room_settings(proto: str, client: str) -> set[str]:
    # `jam room` has its own names for the settings that the library service stores.
    library = within(client, r"(?:\nconst .*)+\npub const NAMES:", r'&str = "([\w-]+)"')
    return within(proto, method("(?:Setting|Switch)", "name"), ARM_VALUE) | library
