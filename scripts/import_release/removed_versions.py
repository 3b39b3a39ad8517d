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
from scripts.import_release.definitions import Definition, facts, parts, render


def removed_definitions(jar: Path) -> Iterator[tuple[str, str]]:
    """The file name and text of each definition."""
    current = bundled_definitions()
    with zipfile.ZipFile(jar) as archive:
        texts = {name: archive.read(name).decode() for name in archive.namelist() if name.endswith(".json")}
    for file, text in texts.items():
        definition = facts(load_object(text, file))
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
        if name == "ControlledShutdownRequest":  # the only request whose first header has no client id
            definition["headerVersions"] = {"0": "0", "1-2": "1", "3+": "2"}
        elif name == "RequestHeader":  # keeps the client id, as an absent field
            versions = Versions(0, 1)
        yield f"{name}.json", render(_reduce(definition, versions) | {"validVersions": str(versions)})


def _reduce(struct: Definition, versions: Versions) -> Definition:
    """Drop the fields of later versions."""
    if "fields" not in struct:
        return struct
    fields = [field for field in parts(struct, "fields") if Versions.parse(str(field["versions"])) & versions]
    return struct | {"fields": [_reduce(field, versions) for field in fields]}


if __name__ == "__main__":
    for file_name, content in removed_definitions(Path(sys.argv[1])):
        (data_directory() / DIRECTORY / file_name).write_text(content, "utf-8")
