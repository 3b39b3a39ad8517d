"""The documented names, flags, routes and JSON keys of the latest release remain."""

import json
from importlib import import_module
from operator import attrgetter
from pkgutil import resolve_name
from typing import NamedTuple

import pytest

from tests.compatibility.public_surface import list_exports
from tests.compatibility.returned_objects import follow_path, list_members
from tests.compatibility.surface import list_flags, list_http, list_instance_attributes, list_parameters
from tests.support.paths import ROOT

SURFACE = json.loads((ROOT / "tests/compatibility/surface.json").read_text())


class Signature(NamedTuple):
    names: set[str]
    positional: list[str]
    required: set[str]


def parse_signature(text):
    """Parse the result of ``list_parameters``, without private parameters."""
    signature = Signature(names=set(), positional=[], required=set())
    for parameter in text.split():
        name = parameter.strip("*=")
        if name.startswith("_"):
            continue
        signature.names.add(name)
        if not parameter.startswith("*"):
            signature.positional.append(name)
        if not parameter.endswith("="):
            signature.required.add(name)
    return signature


def accepts_same_calls(released, current):
    old = parse_signature(released)
    new = parse_signature(current)
    keeps_positions = new.positional[: len(old.positional)] == old.positional
    return keeps_positions and new.required <= old.required and old.names <= new.names


def iter_broken_definitions(module, members):
    """Yield a description of each released member that is missing, or no longer accepts the same calls."""
    for name, released in members.items():
        try:
            current = list_parameters(attrgetter(name)(import_module(module)))
        except (ImportError, AttributeError):
            yield f"{module}.{name} is missing"
            continue
        if released is not None and not accepts_same_calls(released, current or ""):
            yield f"{module}.{name}({released}) became ({current})"


def test_definitions_import_and_accept_the_same_calls():
    broken = []
    for module, members in SURFACE["definitions"].items():
        broken += iter_broken_definitions(module, members)
    assert not broken, "\n".join(broken)


def test_instances_keep_their_attributes():
    missing = []
    for class_path, released_names in SURFACE["attributes"].items():
        cls = resolve_name(class_path)
        current_names = {*dir(cls), *list_instance_attributes(cls)}
        missing += [f"{class_path}.{name}" for name in released_names.split() if name not in current_names]
    assert not missing, "\n".join(missing)


def test_returned_objects_keep_their_members():
    broken = []
    for path, members in SURFACE["returned"].items():
        current = list_members(follow_path(path))
        for name, released in members.items():
            if name not in current:
                broken.append(f"{path}.{name} is missing")
            elif released is not None and not accepts_same_calls(released, current[name] or ""):
                broken.append(f"{path}.{name}({released}) became ({current[name]})")
    assert not broken, "\n".join(broken)


def test_exported_names_remain():
    current = list_exports()
    for module, released in SURFACE["exports"].items():
        assert set(released.split()) <= set(current[module].split()), module


@pytest.mark.parametrize(("kind", "list_current"), [("flags", list_flags), ("http", list_http)])
def test_flags_routes_and_json_keys_remain(kind, list_current):
    current = list_current(ROOT)
    for name, released in SURFACE[kind].items():
        assert set(released.split()) <= set(current[name].split()), name
