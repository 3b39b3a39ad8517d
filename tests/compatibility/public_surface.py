"""Print the surface that a release pins: its public names, flags and routes, and none of its internal names."""

import inspect
import json
import pkgutil
from importlib import import_module

from kafkaproto import messages
from scripts.site.api_reference import SECTIONS
from tests.compatibility.returned_objects import Members, list_returned_objects
from tests.compatibility.surface import (
    list_class_members,
    list_flags,
    list_http,
    list_instance_attributes,
    list_parameters,
)
from tests.support.paths import ROOT


def list_definitions(public_paths: list[str]) -> dict[str, Members]:
    """Return the parameters of the public names and of their class members, by module."""
    definitions: dict[str, Members] = {}
    for path in public_paths:
        module, _, name = path.partition(":")
        value = pkgutil.resolve_name(path)
        members = definitions.setdefault(module, {})
        members[name] = list_parameters(value)
        if inspect.isclass(value):
            for member in list_class_members(value):
                members[f"{name}.{member}"] = list_parameters(getattr(value, member))
    return definitions


def list_message_definitions() -> dict[str, Members]:
    """Return the fields of each message class and nested struct, and the names that their packages export."""
    submodules = pkgutil.walk_packages(messages.__path__, f"{messages.__name__}.")
    modules = [messages, *(import_module(entry.name) for entry in submodules if "._" not in entry.name)]
    definitions = {}
    for module in modules:
        members: Members = dict.fromkeys(getattr(module, "__all__", ()))
        for name, value in vars(module).items():
            if inspect.isclass(value) and value.__module__ == module.__name__:
                members[name] = list_parameters(value)
        definitions[module.__name__] = members
    return definitions


def list_attributes(public_paths: list[str]) -> dict[str, str]:
    """Return the instance attributes of each public class that has any."""
    attributes = {}
    for path in public_paths:
        value = pkgutil.resolve_name(path)
        if inspect.isclass(value) and (names := list_instance_attributes(value)):
            attributes[path] = " ".join(names)
    return attributes


def list_exports() -> dict[str, str]:
    """Return the public names in the ``__all__`` of each module that declares one."""
    exports = {}
    for section in SECTIONS:
        declared = getattr(import_module(section.module), "__all__", None)
        if declared is not None:
            exports[section.module] = " ".join(name for name in section.list_names() if name in declared)
    return exports


def build_surface() -> dict[str, object]:
    """Build the surface of the names in the API reference."""
    public_paths = [f"{section.module}:{name}" for section in SECTIONS for name in section.list_names()]
    return {
        "definitions": list_definitions(public_paths) | list_message_definitions(),
        "attributes": list_attributes(public_paths),
        "returned": list_returned_objects(public_paths),
        "exports": list_exports(),
        "flags": list_flags(ROOT),
        "http": list_http(ROOT),
    }


if __name__ == "__main__":
    print(json.dumps(build_surface(), indent=1))
