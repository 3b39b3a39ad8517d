"""Reads and writes the small state files that accompany a log, in Kafka's formats.

Errors name the file, and the line if it is known. Files are written atomically.

``meta.properties`` is in the root of a log directory, and has the ids of the cluster, the node and the directory. The
other files are in a partition's directory:

* ``quorum-state`` has the leader, epoch and vote as JSON, in data version 0 (static quorum) or 1 (dynamic, KIP-853).
* ``partition.metadata`` has the topic's id.
* ``leader-epoch-checkpoint`` has the first offset of each epoch.
"""

from __future__ import annotations

import json
import re
import uuid
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from kafkaproto.common import properties
from kafkaproto.common.text_files import TextFileError, read_text_file
from kafkaproto.common.uuids import uuid_from_text, uuid_to_text
from kafkaproto.errors import KafkaProtoError
from kafkaproto.messages import QuorumStateData
from kafkaproto.records.errors import FileError
from kafkaproto.records.files import write_atomically

META_PROPERTIES_FILE = "meta.properties"
QUORUM_STATE_FILE = "quorum-state"
PARTITION_METADATA_FILE = "partition.metadata"
LEADER_EPOCHS_FILE = "leader-epoch-checkpoint"

_DATA_VERSION = "data_version"
_EPOCH_LINE = re.compile(r"(-?[0-9]{1,10}) (-?[0-9]{1,19})")
_INT32_MAX = 2**31 - 1


def _read_lines(path: Path) -> list[str]:
    """Read the lines of a file. Raises ``OSError`` if it is unreadable, and ``FileError`` if it is not UTF-8."""
    try:
        return read_text_file(path, kind="a state file").splitlines()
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
    """Read ``meta.properties``.

    Raises ``OSError`` if the file is unreadable, and ``FileError`` for a missing or invalid key, or a version other
    than 1.
    """
    try:
        text = read_text_file(path, "ISO-8859-1", kind="a state file")
        entries = {entry.key: entry for entry in properties.entries(text)}
    except TextFileError as error:
        raise FileError(str(error), path) from None
    except properties.EscapeError as error:
        raise FileError(str(error), path, error.line) from None

    def require(key: str) -> tuple[str, int]:
        """Return the value of a key and its line number."""
        if key not in entries:
            raise FileError(f"{key} is missing", path)
        return entries[key].value, entries[key].line

    version, line = require("version")
    if version != "1":
        raise FileError(f"version {version}, not 1", path, line)

    node_id, line = require("node.id")
    if not re.fullmatch(r"[0-9]{1,10}", node_id) or int(node_id) > _INT32_MAX:
        raise FileError(f"node.id is {node_id!r}, expected a non-negative 32-bit integer", path, line)

    directory_id = None
    if "directory.id" in entries:
        directory_id_text, line = require("directory.id")
        directory_id = _parse_uuid(directory_id_text, "directory.id", path, line)

    cluster_id, line = require("cluster.id")
    if not cluster_id.isprintable():
        raise FileError(f"cluster.id is {cluster_id!r}, expected printable text", path, line)
    return MetaProperties(cluster_id, int(node_id), directory_id)


def write_meta_properties(path: Path, properties: MetaProperties) -> None:
    """Write ``meta.properties``, with the keys in Kafka's order.

    The usual timestamp comment is omitted, so that equal properties produce equal files.
    """
    import javaproperties

    pairs = [("node.id", str(properties.node_id))]
    if properties.directory_id is not None:
        pairs.append(("directory.id", uuid_to_text(properties.directory_id)))
    pairs += [("version", "1"), ("cluster.id", properties.cluster_id)]
    text = "".join(f"{javaproperties.join_key_value(key, value)}\n" for key, value in pairs)
    write_atomically(path, text.encode("latin-1"))


def read_quorum_state(path: Path) -> tuple[QuorumStateData, int]:
    """Read ``quorum-state``, and return the state and its data version.

    Raises ``OSError`` if the file is unreadable, and ``FileError`` for invalid content.
    """
    from kafkaproto.sets import SchemaSet

    try:
        document = json.loads("\n".join(_read_lines(path)))
    except json.JSONDecodeError as error:
        raise FileError(f"invalid JSON: {error.msg} at column {error.colno}", path, error.lineno) from None
    except (RecursionError, ValueError):
        raise FileError("invalid JSON: nested too deep, or a number of thousands of digits", path) from None

    version = None
    if isinstance(document, dict):
        version = document.pop(_DATA_VERSION, None)
    # isinstance() would also accept a bool.
    if type(version) is not int or version not in QuorumStateData.schema().valid_versions:
        raise FileError(f"{_DATA_VERSION} is {version!r}, not 0 or 1", path, line=1)

    try:
        state = SchemaSet.bundled().from_json(QuorumStateData, version, document)
    except KafkaProtoError as error:
        raise FileError(str(error), path, line=1) from None
    return state, version


def write_quorum_state(path: Path, state: QuorumStateData, version: int) -> None:
    """Write ``quorum-state`` at data version 0 or 1.

    Raises ``EncodeError`` and ``UnsupportedVersionError`` as ``to_json`` does.
    """
    from kafkaproto.sets import SchemaSet

    document = {**SchemaSet.bundled().to_json(state, version), _DATA_VERSION: version}
    write_atomically(path, json.dumps(document, separators=(",", ":")).encode())


def write_partition_metadata(path: Path, topic_id: uuid.UUID) -> None:
    """Write ``partition.metadata`` for a partition of the given topic."""
    write_atomically(path, f"version: 0\ntopic_id: {uuid_to_text(topic_id)}".encode())


class EpochStart(NamedTuple):
    """A leader epoch and the offset of its first record."""

    epoch: int
    offset: int


def read_leader_epochs(path: Path) -> list[EpochStart]:
    """Read ``leader-epoch-checkpoint``: a version line, a count line, and one line per epoch.

    Raises ``OSError`` if the file is unreadable. Raises ``FileError`` for a version other than 0, a count that differs
    from the number of entries, an invalid entry, and epochs or offsets that do not ascend.
    """
    lines = _read_lines(path)
    if not lines or lines[0] != "0":
        raise FileError("expected version 0", path, line=1)
    entries = lines[2:]
    if len(lines) < 2 or lines[1] != str(len(entries)):
        raise FileError(f"expected the number of entries, {len(entries)}", path, line=2)

    starts: list[EpochStart] = []
    for line_number, entry in enumerate(entries, start=3):
        match = _EPOCH_LINE.fullmatch(entry)
        if match is None:
            raise FileError("expected an epoch, a space and an offset", path, line_number)
        start = EpochStart(epoch=int(match[1]), offset=int(match[2]))
        if starts and not _can_follow(starts[-1], start):
            raise FileError(f"epoch {start.epoch} from offset {start.offset} on does not ascend", path, line_number)
        starts.append(start)
    return starts


def _can_follow(earlier: EpochStart, later: EpochStart) -> bool:
    # The offsets are equal if the earlier epoch has no records.
    return earlier.epoch < later.epoch and earlier.offset <= later.offset


def write_leader_epochs(path: Path, starts: Iterable[EpochStart]) -> None:
    """Write ``leader-epoch-checkpoint`` at version 0."""
    lines = [f"{start.epoch} {start.offset}\n" for start in starts]
    header = f"0\n{len(lines)}\n"
    write_atomically(path, (header + "".join(lines)).encode())


def _parse_uuid(text: str, key: str, path: Path, line: int) -> uuid.UUID:
    try:
        return uuid_from_text(text)
    except ValueError as error:
        raise FileError(f"{key}: {error}", path, line) from None
