"""Reads each node's directory id and last voter list from the ``meta.properties`` and ``quorum-state`` at hand.

The first of these sources is used:

1. the directory of ``--from``;
2. a ``meta.properties`` passed with ``--server-properties``, and the metadata directory beside it;
3. the metadata directory that the node's file names, if this machine has it with the same node id and cluster id.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.messages import QuorumStateData
from kafkaproto.records.errors import FileError
from kafkaproto.records.state_files import (
    META_PROPERTIES_FILE,
    QUORUM_STATE_FILE,
    read_meta_properties,
    read_quorum_state,
)
from kafkaupgrade.facts.cluster import ClusterFacts, StoredState
from kafkaupgrade.facts.node_settings import list_log_directories
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.node_files import NodeFile


def add_state_of_copy(facts: ClusterFacts, directory: MetadataDirectory) -> ClusterFacts:
    """Return the facts with the state of the inspected directory, if it shows which node it belongs to."""
    meta = directory.meta
    if meta is None:
        return facts
    state = StoredState(str(directory.meta_file), meta.directory_id, _list_voter_ids(directory.quorum_state))
    return replace(facts, stored_states={**facts.stored_states, meta.node_id: state})


def add_states_of_files(facts: ClusterFacts, files: Sequence[NodeFile]) -> ClusterFacts:
    """Return the facts with the states that the files lead to. The first certain state of each node is kept."""
    states = dict(facts.stored_states)
    for node_id, path, is_certain in _iter_meta_files(facts, files):
        if node_id in states and states[node_id].is_certain:
            continue
        state = _read_state(facts, node_id, path)
        if state is not None:
            states[node_id] = state._replace(is_certain=is_certain)
    return replace(facts, stored_states=states)


def _iter_meta_files(facts: ClusterFacts, files: Sequence[NodeFile]) -> Iterator[tuple[int, Path, bool]]:
    """Yield a node id, a ``meta.properties``, and whether that is known to be the one of the metadata log."""
    for file in files:
        if file.is_meta_properties:
            directories = list_log_directories(facts.get_static_config(file.node_id).next)
            has_one_directory = not isinstance(directories, Unknown) and len(directories) == 1
            yield file.node_id, file.path, has_one_directory or _is_in_metadata_directory(file.path)
    for file in files:
        directories = list_log_directories(file.properties)
        # A relative path depends on where the node is started.
        if not isinstance(directories, Unknown) and directories and Path(directories[0]).is_absolute():
            yield file.node_id, Path(directories[0], META_PROPERTIES_FILE), True


def _read_state(facts: ClusterFacts, node_id: int, meta_file: Path) -> StoredState | None:
    """Return the state of a directory, or ``None`` if this machine lacks it or has another node's there."""
    try:
        meta = read_meta_properties(meta_file)
    except (OSError, ValueError, FileError):
        return None
    if (meta.node_id, meta.cluster_id) != (node_id, facts.cluster_id):
        return None

    quorum_state = None
    if _is_in_metadata_directory(meta_file):
        # The rule that needs the voters reports that they are unknown.
        with suppress(OSError, FileError):
            quorum_state, _ = read_quorum_state(meta_file.parent / METADATA_PARTITION / QUORUM_STATE_FILE)
    return StoredState(str(meta_file), meta.directory_id, _list_voter_ids(quorum_state))


def _is_in_metadata_directory(meta_file: Path) -> bool:
    # A file with another name was copied, perhaps next to the log of another node.
    return meta_file.name == META_PROPERTIES_FILE and (meta_file.parent / METADATA_PARTITION).is_dir()


def _list_voter_ids(state: QuorumStateData | None) -> frozenset[int] | None:
    if state is None or not state.current_voters:
        return None
    return frozenset(voter.voter_id for voter in state.current_voters)
