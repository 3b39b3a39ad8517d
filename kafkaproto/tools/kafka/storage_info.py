"""``kafka-storage info``: the contents and problems of a node's log directories."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.records.errors import FileError
from kafkaproto.records.state_files import META_PROPERTIES_FILE, MetaProperties, read_meta_properties
from kafkaproto.tools.kafka.node_properties import NodeProperties

_META_PROPERTIES_VERSION = 1


def info(properties: NodeProperties) -> tuple[list[str], bool]:
    """Return the output lines in the format of Kafka 4.4.0's tool, and whether the directories have no problem."""
    existing_directories: list[str] = []
    problems: list[str] = []
    first_meta: MetaProperties | None = None
    for directory in sorted(properties.directories):
        if not directory.is_dir():
            reason = "is not a directory" if directory.exists() else "does not exist"
            problems.append(f"{directory} {reason}")
            continue
        existing_directories.append(str(directory))

        meta_path = directory / META_PROPERTIES_FILE
        try:
            meta = read_meta_properties(meta_path)
        except (FileError, OSError) as error:
            problems.append(_describe_read_error(meta_path, error))
            continue

        if first_meta is None:
            first_meta = meta
        elif meta.cluster_id != first_meta.cluster_id or meta.node_id != first_meta.node_id:
            problems.append(f"{meta_path} says {_format_meta(meta)}, and other directories {_format_meta(first_meta)}")

    lines = list(_format_section("Found log directory:", "Found log directories:", existing_directories))
    if first_meta is not None:
        lines += [f"Found metadata: {_format_meta(first_meta)}", ""]
    lines += _format_section("Found problem:", "Found problems:", problems)
    return lines, not problems


def _describe_read_error(meta_path: Path, error: FileError | OSError) -> str:
    if isinstance(error, FileNotFoundError):
        return f"{meta_path.parent} is not formatted."
    if isinstance(error, FileError):
        return str(error)
    return f"{meta_path}: {error.strerror or error}"


def _format_section(singular_title: str, plural_title: str, entries: list[str]) -> Iterator[str]:
    """Yield a title, the indented entries and an empty line, or nothing if there are no entries."""
    if not entries:
        return
    yield singular_title if len(entries) == 1 else plural_title
    for entry in entries:
        yield f"  {entry}"
    yield ""


def _format_meta(meta: MetaProperties) -> str:
    entries = [f"cluster.id={meta.cluster_id}"]
    if meta.directory_id is not None:
        entries.append(f"directory.id={uuid_to_text(meta.directory_id)}")
    entries.append(f"node.id={meta.node_id}")
    entries.append(f"version={_META_PROPERTIES_VERSION}")
    return "{" + ", ".join(entries) + "}"
