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


def iter_removed_definitions(jar: Path) -> Iterator[tuple[str, str]]:
    """Yield the file name and text of a definition for each message that has lost versions since this jar."""
    current = bundled_definitions()
    with zipfile.ZipFile(jar) as archive:
        texts = {name: archive.read(name).decode() for name in archive.namelist() if name.endswith(".json")}
    for file, text in texts.items():
        definition = strip_abouts(load_object(text, file))
        name = str(definition["name"])
        # The share group APIs of 3.9 were unstable drafts, which no broker offered.
        if name not in current or name.startswith("Share"):
            continue
        removed = set(Versions.parse(str(definition["validVersions"]))) - set(current[name].valid_versions)
        if not removed:
            continue
        versions = Versions(min(removed), max(removed))
        for key in ("listeners", "deprecatedVersions", "latestVersionUnstable"):
            definition.pop(key, None)
        if name == "ControlledShutdownRequest":
            # This is the only request whose first header has no client id.
            definition["headerVersions"] = {"0": "0", "1-2": "1", "3+": "2"}
        elif name == "RequestHeader":
            # With version 1 it keeps the client id, as a field that version 0 lacks.
            versions = Versions(0, 1)
        reduced_definition = _drop_later_fields(definition, versions)
        yield f"{name}.json", render(reduced_definition | {"validVersions": str(versions)})


def _drop_later_fields(struct: Definition, versions: Versions) -> Definition:
    """Return a copy of the struct with only the fields that exist in these versions."""
    if "fields" not in struct:
        return struct
    fields = [field for field in get_nested(struct, "fields") if Versions.parse(str(field["versions"])) & versions]
    return struct | {"fields": [_drop_later_fields(field, versions) for field in fields]}


if __name__ == "__main__":
    for file_name, content in iter_removed_definitions(Path(sys.argv[1])):
        (data_directory() / DIRECTORY / file_name).write_text(content, "utf-8")
