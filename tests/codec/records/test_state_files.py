"""Tests reading and writing meta.properties, quorum-state and the other state files of a log (S2, K3).

Ids such as K3 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import uuid
from collections.abc import Callable
from pathlib import Path

import pytest

from kafkaproto.common.constants import METADATA_TOPIC_ID
from kafkaproto.messages import QuorumStateData
from kafkaproto.messages.quorum_state_data import Voter
from kafkaproto.records import FileError
from kafkaproto.records.state_files import (
    EpochStart,
    MetaProperties,
    read_leader_epochs,
    read_meta_properties,
    read_quorum_state,
    write_leader_epochs,
    write_meta_properties,
    write_partition_metadata,
    write_quorum_state,
)

# The contents of files that real controllers wrote.
REAL_META = """#
#Mon Nov 30 07:02:23 UTC 2026
node.id=3000
directory.id=iuUuWt93TjuwksG9hupZZA
version=1
cluster.id=zbYBjy6jQsecZuWVTQWD4g
"""
REAL_STATE = (
    '{"leaderId":3000,"leaderEpoch":1,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}'
)
REAL_STATIC_STATE = (
    '{"clusterId":"","leaderId":1,"leaderEpoch":2,"votedId":-1,"appliedOffset":0,'
    '"currentVoters":[{"voterId":1}],"data_version":0}'
)
DIRECTORY_ID = uuid.UUID("8ae52e5a-df77-4e3b-b092-c1bd86ea5964")


def test_meta_properties_round_trip(tmp_path: Path) -> None:
    path = tmp_path / "meta.properties"
    path.write_text(REAL_META)
    properties = read_meta_properties(path)
    assert properties == MetaProperties("zbYBjy6jQsecZuWVTQWD4g", node_id=3000, directory_id=DIRECTORY_ID)
    write_meta_properties(path, properties)
    # Kafka begins the file with two comment lines, which are not written.
    assert path.read_text() == "\n".join(REAL_META.splitlines()[2:]) + "\n"
    assert read_meta_properties(path) == properties


def test_meta_properties_with_delimiters_and_no_directory_id_replace_the_file(tmp_path: Path) -> None:
    path = tmp_path / "meta.properties"
    path.write_text(REAL_META)
    without_directory_id = MetaProperties("an id: with = signs", node_id=0)
    write_meta_properties(path, without_directory_id)
    assert read_meta_properties(path) == without_directory_id
    assert [path.name for path in tmp_path.iterdir()] == ["meta.properties"]


def test_quorum_state_round_trips_in_version_1(tmp_path: Path) -> None:
    path = tmp_path / "quorum-state"
    path.write_text(REAL_STATE)
    assert read_quorum_state(path) == (QuorumStateData(leader_id=3000, leader_epoch=1), 1)
    write_quorum_state(path, QuorumStateData(leader_id=3000, leader_epoch=1), version=1)
    assert path.read_text() == REAL_STATE


def test_quorum_state_round_trips_in_version_0(tmp_path: Path) -> None:
    path = tmp_path / "quorum-state"
    static = QuorumStateData(leader_id=1, leader_epoch=2, current_voters=[Voter(voter_id=1)])
    write_quorum_state(path, static, version=0)
    assert path.read_text() == REAL_STATIC_STATE
    assert read_quorum_state(path) == (static, 0)


def test_partition_metadata_has_its_version_and_the_topic_id(tmp_path: Path) -> None:
    path = tmp_path / "partition.metadata"
    write_partition_metadata(path, METADATA_TOPIC_ID)
    assert path.read_bytes() == b"version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ"


def test_leader_epochs_round_trip(tmp_path: Path) -> None:
    path = tmp_path / "leader-epoch-checkpoint"
    write_leader_epochs(path, [EpochStart(epoch=1, offset=0), EpochStart(epoch=4, offset=90)])
    assert path.read_bytes() == b"0\n2\n1 0\n4 90\n"
    assert read_leader_epochs(path) == [EpochStart(epoch=1, offset=0), EpochStart(epoch=4, offset=90)]
    write_leader_epochs(path, [])
    assert read_leader_epochs(path) == []


@pytest.mark.parametrize(
    ("read", "content", "line", "reason"),
    [
        (read_meta_properties, b"node.id=1\nversion=1\n", None, "cluster.id is missing"),
        (read_meta_properties, b"node.id=1\n\n# a comment\nversion=7\n", 4, "version 7"),
        (read_meta_properties, b"version=1\nnode.id=\\\n x\n", 2, "node.id is 'x'"),
        (read_meta_properties, b"version=1\nnode.id=1\ndirectory.id=short\n", 3, "directory.id: 'short'"),
        (read_meta_properties, b"version=1\nnode.id=\\u12\n", 2, "four hexadecimal digits"),
        (read_meta_properties, b"version=1\nnode.id=1\ncluster.id=\\uD800\n", 3, "expected printable text"),
        (read_quorum_state, b"", 1, "invalid JSON"),
        (read_quorum_state, b'{"leaderId": ' + b"9" * 5000 + b"}", None, "a number of thousands of digits"),
        (read_quorum_state, b'{"leaderId": 1,\n "leaderEpoch": }', 2, "invalid JSON"),
        (read_quorum_state, b"[" * 100_000, None, "invalid JSON"),
        (read_quorum_state, b"1" * 5000, None, "invalid JSON"),
        (read_quorum_state, b"[]", 1, "data_version"),
        (read_quorum_state, REAL_STATE.replace(":1}", ":2}").encode(), 1, "data_version is 2"),
        (read_quorum_state, REAL_STATE.replace("3000", '"x"').encode(), 1, "leaderId"),
        (read_quorum_state, b"\xff", None, "invalid UTF-8"),
        (read_leader_epochs, b"", 1, "version 0"),
        (read_leader_epochs, b"0\n", 2, "number of entries"),
        (read_leader_epochs, b"0\n2\n1 0\n", 2, "number of entries"),
        (read_leader_epochs, b"0\n1\n1 zero\n", 3, "an epoch, a space"),
        (read_leader_epochs, b"0\n1\n1 " + b"9" * 5000 + b"\n", 3, "an epoch, a space"),
        (read_leader_epochs, b"0\n2\n2 0\n1 5\n", 4, "does not ascend"),
    ],
)
def test_errors_name_file_and_line(
    tmp_path: Path, read: Callable[[Path], object], content: bytes, line: int | None, reason: str
) -> None:
    """``read`` rejects ``content`` with ``reason``. ``line`` is None if the error has no known position."""
    path = tmp_path / "file"
    path.write_bytes(content)
    with pytest.raises(FileError) as caught:
        read(path)
    assert reason in caught.value.reason
    assert caught.value.line == line
    assert str(caught.value).startswith(str(path))


def test_missing_file_raises_file_not_found(tmp_path: Path) -> None:
    with pytest.raises(FileNotFoundError):
        read_meta_properties(tmp_path / "meta.properties")
