"""Builds overlays from the bundled definitions, as the maintainer of a fork does."""

import json
from pathlib import Path

from kafkaproto import SchemaSet
from kafkaproto.schema.text import load_object
from tests.support.codec.definitions import build_field

REQUEST = "UnregisterControllerRequest"
RESPONSE = "UnregisterControllerResponse"
FORK_TAG = 10_000


def copy_definition(name, /, *added_fields, **changed_keys):
    """Return a bundled definition that replaces its original. A key whose value is ``None`` is removed."""
    definition = load_object(SchemaSet.bundled().schema(name).text, name) | {"replaces": name} | changed_keys
    definition["fields"] = [*definition.get("fields", []), *added_fields]
    return {key: value for key, value in definition.items() if value is not None}


def build_tagged_field(name, kind, tag=FORK_TAG, versions="0+", **extra_keys):
    return build_field(name, kind, versions, tag=tag, taggedVersions=versions, **extra_keys)


def write_overlay(directory: Path, *definitions) -> Path:
    overlay = directory / "fork"
    overlay.mkdir()
    for number, definition in enumerate(definitions):
        (overlay / f"{number}-{definition['name']}.json").write_text(json.dumps(definition), "utf-8")
    return overlay
