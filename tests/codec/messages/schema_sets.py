"""Helpers that write and compare schema sets."""

from pathlib import Path

from kafkaproto import SchemaSet
from kafkaproto.schema.directories import bundled_directory

DEFINITION_COUNT = len(list(bundled_directory().glob("*/*.json")))


def summarize(schema_set: SchemaSet) -> dict[str, object]:
    """Return the contents of a set without its file names, for comparison."""
    summary = {}
    for name in schema_set.names:
        schema = schema_set.schema(name)
        summary[name] = (
            schema.kind,
            schema.api_key,
            schema.valid_versions,
            schema.flexible_versions,
            schema.root,
            schema.structs,
        )
    return summary


def write_definitions(directory: Path, **definitions: str) -> Path:
    for name, source in definitions.items():
        directory.mkdir(parents=True, exist_ok=True)
        (directory / f"{name}.json").write_text(source, encoding="utf-8")
    return directory
