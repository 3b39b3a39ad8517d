"""Writes ``schemas/removed-in-4.0`` from the kafka-clients jar of Kafka 3.9.

Usage: ``python -m scripts.import_release.removed_versions JAR``
"""

from __future__ import annotations

import sys
import zipfile
from collections.abc import Iterator
from pathlib import Path

from kafkaproto.removed_versions import DIRECTORY
from kafkaproto.schema.definitions import bundled_definitions
from kafkaproto.schema.directories import data_directory
from kafkaproto.schema.text import load_object
from kafkaproto.schema.versions import Versions
from scripts.import_release.definitions import Definition, get_nested, render, strip_abouts

_SERVING_KEYS = ("listeners", "deprecatedVersions", "latestVersionUnstable")
"""The keys that say how a node offers an API. They are dropped, since removed versions are never offered."""


def iter_removed_definitions(jar: Path) -> Iterator[tuple[str, str]]:
    """Yield the file name and text of a definition for each message that has lost versions since this jar."""
    current_definitions = bundled_definitions()
    with zipfile.ZipFile(jar) as archive:
        texts = {name: archive.read(name).decode() for name in archive.namelist() if name.endswith(".json")}
    for file, text in texts.items():
        definition = strip_abouts(load_object(text, file))
        name = str(definition["name"])
        # The share group APIs of 3.9 were unstable drafts, which no broker offered.
        if name not in current_definitions or name.startswith("Share"):
            continue
        old_versions = Versions.parse(str(definition["validVersions"]))
        removed = set(old_versions) - set(current_definitions[name].valid_versions)
        if removed:
            removed_range = Versions(min(removed), max(removed))
            yield f"{name}.json", render(_restrict_to_versions(definition, removed_range))


def _restrict_to_versions(definition: Definition, versions: Versions) -> Definition:
    """Return a copy of a message's definition with only what is needed to decode these versions."""
    restricted = {key: value for key, value in definition.items() if key not in _SERVING_KEYS}
    if definition["name"] == "ControlledShutdownRequest":
        # This is the only request whose first header has no client id.
        restricted["headerVersions"] = {"0": "0", "1-2": "1", "3+": "2"}
    elif definition["name"] == "RequestHeader":
        # Version 1 is included so that the header keeps its client id field, which version 0 lacks.
        versions = Versions(0, 1)
    return _drop_later_fields(restricted, versions) | {"validVersions": str(versions)}


def _drop_later_fields(struct: Definition, versions: Versions) -> Definition:
    """Return a copy of the struct with only the fields that exist in these versions."""
    if "fields" not in struct:
        return struct
    fields = [field for field in get_nested(struct, "fields") if Versions.parse(str(field["versions"])) & versions]
    return struct | {"fields": [_drop_later_fields(field, versions) for field in fields]}


if __name__ == "__main__":
    for file_name, content in iter_removed_definitions(Path(sys.argv[1])):
        (data_directory() / DIRECTORY / file_name).write_text(content, "utf-8")
