"""The types in a crate's public items, from rustdoc's JSON.

Types are compared as they are written, apart from their modules, `Self` and the names of parameters.
"""

from collections.abc import Iterator

from cargo_build import Json
from rust_paths import Load, ids_of, items

# The enums of jam-proto that are sent or stored. They grow with the protocol, so they count as non-exhaustive.
PROTOCOL_ENUMS = {
    *("Command", "EventKind", "Action", "Outcome", "Rejection", "Denial", "ErrorCode", "Change", "MemberChange"),
    *("Setting", "Switch", "Cap", "Selection", "GroupKind", "ItemState", "Mark", "Purpose", "Repeat", "Turn"),
    *("Access", "Role", "Visibility", "Quality", "Kind"),
}
# `scripts/compat check` compares the protobuf files from which this module is generated.
GENERATED = ["jam_proto", "wire"]
# What rustdoc says about an item, but is not part of its type.
IGNORED = {"id", "has_body", "header", "const", "value", "expr"}
# Unstable traits that come with a derive.
MARKERS = {"StructuralPartialEq", "TrivialClone"}
# Keys that would only make a report longer.
UNLABELLED = {"resolved_path", "primitive", "generic", "type", "args", "angle_bracketed", "sig", "path"}

# A public path, and something about it that outside code may rely on.
Fact = tuple[str, str]


def facts(load: Load, name: str) -> set[Fact]:
    crate = load(name)
    return set(walk(load, crate, crate["index"][str(crate["root"])], name))


def walk(load: Load, crate: Json, item: Json, path: str) -> Iterator[Fact]:
    ((kind, inner),) = item["inner"].items()
    origin = crate["paths"].get(str(item["id"]), {}).get("path", [])
    if origin[:2] == GENERATED:
        return
    if kind in ("function", "struct_field", "constant", "static", "type_alias", "assoc_const", "assoc_type"):
        yield path, render(crate, inner, "Self")
    elif kind in ("module", "trait", "struct", "enum", "variant"):
        may_grow = kind == "enum" and origin[:1] == ["jam_proto"] and item["name"] in PROTOCOL_ENUMS
        head = render(crate, {key: inner.get(key) for key in ("generics", "bounds")}, "Self")
        yield path, f"{kind} {head}".strip()
        if inner.get("is_dyn_compatible"):
            yield path, "dyn"
        if not may_grow and (names := closed_members(crate, item)) is not None:
            yield path, f"exactly {{{', '.join(names)}}}"
        for child in items(crate, children(inner)):
            if use := child["inner"].get("use"):
                yield from reexport(load, crate, use, path)
            else:
                separator = "." if "struct_field" in child["inner"] else "::"
                yield from walk(load, crate, child, f"{path}{separator}{child['name']}")
        for block in items(crate, inner.get("impls", [])):
            found = implementation(crate, block["inner"]["impl"], path)
            # The array of all variants grows with them.
            yield from (it for it in found if not (may_grow and it[0] == f"{path}::ALL"))


def reexport(load: Load, crate: Json, use: Json, module: str) -> Iterator[Fact]:
    """Follows it into other crates of the workspace too, so that items can move there."""
    ids, named = [use["id"]], crate["paths"].get(str(use["id"]))
    if named and named["crate_id"] and named["path"][0].startswith("jam_"):
        crate = load(named["path"][0])
        ids = ids_of(crate, named)
    for item in items(crate, ids):
        yield from walk(load, crate, item, module if use["is_glob"] else f"{module}::{use['name']}")


def closed_members(crate: Json, item: Json) -> list[str] | None:
    """What outside code lists in full in a literal, a `match` or an `impl`. None if the item may grow."""
    ((kind, inner),) = item["inner"].items()
    members = items(crate, children(inner))
    if kind == "trait":
        defaults = {"function": "has_body", "assoc_const": "value", "assoc_type": "type"}
        return sorted(it["name"] for it in members for sort, has in it["inner"].items() if not has[defaults[sort]])
    shape = inner.get("kind")
    has_private = isinstance(shape, dict) and shape.get("plain", {}).get("has_stripped_fields")
    if kind == "module" or "non_exhaustive" in item["attrs"] or has_private or None in children(inner):
        return None
    return sorted(it["name"] for it in members)


def children(inner: Json) -> list[int | None]:
    ids = inner.get("items") or inner.get("variants") or []
    if isinstance(inner.get("kind"), dict):
        (shape,) = inner["kind"].values()
        ids = shape if isinstance(shape, list) else shape["fields"]
    return list(ids)


def implementation(crate: Json, block: Json, path: str) -> Iterator[Fact]:
    trait = (block["trait"] or {}).get("path")
    is_incidental = trait in MARKERS or (block["is_synthetic"] and trait not in ("Send", "Sync", "Unpin"))
    if is_incidental or block["is_negative"] or block["blanket_impl"]:
        return
    owner, members = render(crate, block["for"], "Self"), items(crate, block["items"])
    if block["trait"]:
        # The trait fixes the types of its methods.
        types = [it for it in members if "assoc_type" in it["inner"]]
        words = ["impl", render(crate, block["trait"], owner)]
        words += sorted(f"{it['name']}={render(crate, it['inner']['assoc_type'], owner)}" for it in types)
        yield path, " ".join(words if path.endswith(f"::{owner}") else [*words, "for", owner])
    else:
        for member in members:
            (inner,) = member["inner"].values()
            yield f"{path}::{member['name']}", render(crate, inner, owner)


def render(crate: Json, node: object, owner: str) -> str:
    if isinstance(node, list):
        return f"({', '.join(render(crate, it, owner) for it in node)})" if node else ""
    if not isinstance(node, dict):
        return str(node or "")
    if node == {"generic": "Self"}:
        return owner
    parts = {key: value for key, value in node.items() if key not in IGNORED or "is_literal" in node}
    if "is_c_variadic" in node:
        parts["inputs"] = [typed for _, typed in node["inputs"]]
    if "header" in node:
        parts["is_async"] = node["header"]["is_async"]
        parts["is_unsafe"] = node["header"]["is_unsafe"]
    if "path" in node:
        path = crate["paths"].get(str(node["id"]), {"path": ["jam_", *node["path"].split("::")]})["path"]
        home = "std" if path[0] in ("core", "alloc") else path[0]
        parts["path"] = path[-1] if home.startswith("jam_") else f"{home}::{path[-1]}"
    texts = ((key, render(crate, value, owner)) for key, value in parts.items())
    return " ".join(text if key in UNLABELLED else f"{key}[{text}]" for key, text in texts if text)
