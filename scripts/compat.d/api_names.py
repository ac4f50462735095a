"""JSON routes, Subsonic methods, error codes and settings, read from the tables that define them.

A mention elsewhere in the source does not count. If a table changes its form, update its pattern here.
"""

import re

# The rest of a top-level item, as rustfmt lays it out.
BODY = r"(?s:.*?)\n\}"
ARM_VALUE = r'=> "([\w-]+)"'


def present(source: str) -> set[str]:
    kinds = {
        "route GET": {f"/{it}" for it in within(source, r"const APP_SECTIONS:[^=]*=[^;]*", r'"([\w-]+)"')},
        "route /rest": subsonic_methods(source),
        "error": within(source, r"\nerror_codes! \{" + BODY, r'= "(\w+)",'),
        "setting": room_settings(source),
    }
    return {f"{kind} {name}" for kind, names in kinds.items() for name in names} | http_routes(source)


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


def http_routes(source: str) -> set[str]:
    """The declared routes that a router serves."""
    paths = dict(re.findall(r'(\w+) = \w+\("([^"]+)"\)', "".join(re.findall(r"\nroutes! \{" + BODY, source))))
    served = re.findall(r"\.route\(\s*paths::(\w+),\s*(\w+)", source)
    # Any other function has an internal name.
    verbs = {"get": "GET", "post": "POST"}
    return {f"route {verbs.get(call, 'ANY')} " + re.sub(r"\w+\}", "}", paths[name]) for name, call in served}


def subsonic_methods(source: str) -> set[str]:
    dispatch = r"fn \w+(?:<'a>)?\(name: &str[^{]*\b(?:Call|View)\b" + BODY
    before_login = re.findall(r'if name == "(\w+)" \{\s*return Ok\(respond\(', source)
    return within(source, dispatch, r'"(\w+)"\s+(?:\||=>)') | set(before_login)


def room_settings(source: str) -> set[str]:
    # `jam room` has its own names for the settings that the library service stores.
    library = within(source, r"(?:\nconst .*)+\npub const NAMES:", r'&str = "([\w-]+)"')
    return within(source, method("(?:Setting|Switch)", "name"), ARM_VALUE) | library
