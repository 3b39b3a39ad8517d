"""The small files beside a log, in Kafka's form. Errors name file and line. Files are written atomically.

| file | where | what |
| --- | --- | --- |
| ``meta.properties`` | root of a log directory | ids of cluster, node and directory |
| ``quorum-state`` | partition | leader, epoch and vote: JSON, data version 0 (static quorum) or 1 (dynamic, KIP-853) |
| ``partition.metadata`` | partition | the topic's id |
| ``leader-epoch-checkpoint`` | partition | the first offset of each epoch |
"""

from __future__ import annotations

import json
import re
import uuid
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from kafkaproto import properties
from kafkaproto.errors import KafkaProtoError
from kafkaproto.messages import QuorumStateData
from kafkaproto.records.errors import FileError
from kafkaproto.records.files import write_atomically
from kafkaproto.text_files import TextFileError, read_text_file
from kafkaproto.uuids import uuid_from_text, uuid_to_text

META_PROPERTIES_FILE = "meta.properties"
QUORUM_STATE_FILE = "quorum-state"
PARTITION_METADATA_FILE = "partition.metadata"
LEADER_EPOCHS_FILE = "leader-epoch-checkpoint"

_DATA_VERSION = "data_version"
_EPOCH_LINE = re.compile(r"(-?[0-9]{1,10}) (-?[0-9]{1,19})")


def _lines(path: Path) -> list[str]:
    """The lines of a file. Raises ``OSError`` if it can't be read, and ``FileError`` if it isn't UTF-8."""
    try:
        return read_text_file(path).splitlines()
    except TextFileError as error:
        raise FileError(str(error), path) from None


@dataclass(frozen=True, slots=True)
class MetaProperties:
    """The content of ``meta.properties``, version 1. Before Kafka 3.7 it has no ``directory_id``.

    ``cluster_id`` may be empty: Kafka formats and runs such a directory if a start script's variable is unset.
    """

    cluster_id: str
    node_id: int
    directory_id: uuid.UUID | None = None


def read_meta_properties(path: Path) -> MetaProperties:
    """Raises ``OSError``, or ``FileError`` for a missing or invalid key, and for any version but 1."""
    try:
        text = read_text_file(path, "ISO-8859-1")
        found = {entry.key: (entry.value, entry.line) for entry in properties.entries(text)}
    except TextFileError as error:
        raise FileError(str(error), path) from None
    except properties.EscapeError as error:
        raise FileError(str(error), path, error.line) from None

    def value(key: str) -> tuple[str, int]:
        if key not in found:
            raise FileError(f"{key} is missing", path)
        return found[key]

    version, at = value("version")
    if version != "1":
        raise FileError(f"version {version}, not 1", path, at)
    node_id, at = value("node.id")
    if not re.fullmatch(r"[0-9]{1,10}", node_id) or int(node_id) >= 2**31:
        raise FileError(f"node.id is {node_id!r}, no number from 0 on", path, at)
    directory_id = None
    if "directory.id" in found:
        text, at = found["directory.id"]
        directory_id = _uuid(text, "directory.id", path, at)
    cluster_id, at = value("cluster.id")
    if not cluster_id.isprintable():
        raise FileError(f"cluster.id is {cluster_id!r}, no text that names a cluster", path, at)
    return MetaProperties(cluster_id, int(node_id), directory_id)


def write_meta_properties(path: Path, properties: MetaProperties) -> None:
    """Write the keys in Kafka's order. There is no comment with the time, so that equal content is equal bytes."""
    import javaproperties

    pairs = [("node.id", str(properties.node_id))]
    if properties.directory_id is not None:
        pairs.append(("directory.id", uuid_to_text(properties.directory_id)))
    pairs += [("version", "1"), ("cluster.id", properties.cluster_id)]
    text = "".join(f"{javaproperties.join_key_value(key, value)}\n" for key, value in pairs)
    write_atomically(path, text.encode("latin-1"))


def read_quorum_state(path: Path) -> tuple[QuorumStateData, int]:
    """The state and its data version. Raises ``OSError``, or ``FileError`` for invalid content."""
    from kafkaproto.sets import SchemaSet

    try:
        value = json.loads("\n".join(_lines(path)))
    except json.JSONDecodeError as error:
        raise FileError(f"invalid JSON: {error.msg} at column {error.colno}", path, error.lineno) from None
    except (RecursionError, ValueError):
        raise FileError("invalid JSON: nested too deep, or a number of thousands of digits", path) from None
    version = value.pop(_DATA_VERSION, None) if isinstance(value, dict) else None
    if type(version) is not int or version not in QuorumStateData.schema().valid_versions:
        raise FileError(f"{_DATA_VERSION} is {version!r}, not 0 or 1", path, 1)
    try:
        return SchemaSet.bundled().from_json(QuorumStateData, version, value), version
    except KafkaProtoError as error:
        raise FileError(str(error), path, 1) from None


def write_quorum_state(path: Path, state: QuorumStateData, version: int) -> None:
    """Write the state at data version 0 or 1.

    Raises ``EncodeError`` and ``UnsupportedVersionError`` as ``to_json`` does.
    """
    from kafkaproto.sets import SchemaSet

    value = {**SchemaSet.bundled().to_json(state, version), _DATA_VERSION: version}
    write_atomically(path, json.dumps(value, separators=(",", ":")).encode())


def read_partition_metadata(path: Path) -> uuid.UUID:
    """The topic's id. Raises ``OSError`` or ``FileError``."""
    lines = _lines(path)
    if not lines or lines[0] != "version: 0":
        raise FileError("expected 'version: 0'", path, 1)
    if len(lines) != 2 or not lines[1].startswith("topic_id: "):
        raise FileError("expected 'topic_id: ID' as the last line", path, 2)
    return _uuid(lines[1].removeprefix("topic_id: "), "topic_id", path, 2)


def write_partition_metadata(path: Path, topic_id: uuid.UUID) -> None:
    write_atomically(path, f"version: 0\ntopic_id: {uuid_to_text(topic_id)}".encode())


class EpochStart(NamedTuple):
    """An epoch of leaders and the offset of its first record."""

    epoch: int
    offset: int


def read_leader_epochs(path: Path) -> list[EpochStart]:
    """Raises ``OSError``, or ``FileError`` for invalid content.

    That is so for any version but 0, for a count that isn't the number of lines, for a broken line, and for epochs or
    offsets that do not ascend.
    """
    lines = _lines(path)
    if not lines or lines[0] != "0":
        raise FileError("expected version 0", path, 1)
    entries = lines[2:]
    if len(lines) < 2 or lines[1] != str(len(entries)):
        raise FileError(f"expected the number of entries, {len(entries)}", path, 2)
    found: list[EpochStart] = []
    for number, line in enumerate(entries, 3):
        match = _EPOCH_LINE.fullmatch(line)
        if match is None:
            raise FileError("an epoch, a space and an offset belong here", path, number)
        start = EpochStart(int(match[1]), int(match[2]))
        if found and not (found[-1].epoch < start.epoch and found[-1].offset <= start.offset):
            raise FileError(f"epoch {start.epoch} from offset {start.offset} on does not ascend", path, number)
        found.append(start)
    return found


def write_leader_epochs(path: Path, starts: Iterable[EpochStart]) -> None:
    lines = [f"{start.epoch} {start.offset}\n" for start in starts]
    write_atomically(path, f"0\n{len(lines)}\n{''.join(lines)}".encode())


def _uuid(text: str, what: str, path: Path, line: int) -> uuid.UUID:
    try:
        return uuid_from_text(text)
    except ValueError as error:
        raise FileError(f"{what}: {error}", path, line) from None
