"""Adds what the nodes' files say to the facts: their static configs, and the ids that they are stored with."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from kafkaproto.config.node_listeners import split_list
from kafkaproto.records.errors import FileError
from kafkaproto.records.state_files import META_PROPERTIES_FILE, read_meta_properties
from mockcontroller.planner.node_files import NodeFile
from mockcontroller.upgrade.facts import ClusterFacts, Gap, Properties, StaticConfig, StoredIdentity
from mockcontroller.upgrade.image_facts import build_controller
from mockcontroller.upgrade.node_settings import read_setting, read_voter_list
from mockcontroller.upgrade.unknown import Unknown

_UNEDITED = "Each node's file still has the configs that it runs with. If not, pass --server-properties."


def add_node_files(facts: ClusterFacts, files: Sequence[NodeFile]) -> ClusterFacts:
    """A file is what its node starts with next. Without the node's own description, it is what it runs with too."""
    configs = {}
    gaps = []
    identities = []
    for file in files:
        identities.append(StoredIdentity(file.node_id, str(file.path), file.declared_node_id, file.cluster_id))
        gaps += [Gap(f"part of the static configs of node {file.node_id}", part) for part in file.not_understood]
        if not file.is_meta_properties:
            configs[file.node_id] = _merge(facts.get_static_config(file.node_id).current, file.properties)
    return replace(
        facts.with_static_configs(configs), gaps=(*facts.gaps, *gaps), identities=(*facts.identities, *identities)
    )


def _merge(running: Properties | Unknown, written: Properties | Unknown) -> StaticConfig:
    if isinstance(running, Unknown):
        return StaticConfig(written, written, is_from_file=True)
    if isinstance(written, Unknown):
        return StaticConfig(running, written)
    resolved = dict(written)
    for name, value in written.items():
        # The running node knows what a placeholder resolves to.
        if isinstance(value, Unknown) and value.inherent:
            resolved[name] = running.get(name, value)
    return StaticConfig(running, resolved)


def add_files_of_live_nodes(facts: ClusterFacts, files: Sequence[NodeFile]) -> tuple[ClusterFacts, list[NodeFile]]:
    """Like `add_node_files`. Also returns the files that stand in for a node's own description."""
    described = {node_id for node_id, config in facts.static_configs.items() if not isinstance(config.current, Unknown)}
    configs = [file for file in files if not file.is_meta_properties]
    if described.difference(file.node_id for file in configs):
        facts = replace(facts, assumptions=(*facts.assumptions, _UNEDITED))
    return add_node_files(facts, files), [file for file in configs if file.node_id not in described]


def report_unused_files(facts: ClusterFacts, files: Sequence[NodeFile]) -> ClusterFacts:
    """A file for a node that the cluster lacks probably has the wrong id, and was meant for another."""
    unused = [file for file in files if file.node_id not in facts.controllers and file.node_id not in facts.brokers]
    gaps = [Gap(f"the file {file.path}", Unknown(f"the cluster shows no node {file.node_id}")) for file in unused]
    return replace(facts, gaps=(*facts.gaps, *gaps))


def add_listed_controllers(facts: ClusterFacts, *, running: bool | Unknown) -> ClusterFacts:
    """Add the ids that only a ``controller.quorum.voters`` has. They would otherwise escape every rule."""
    listed_ids = set(facts.quorum.declared_voter_ids or ())
    for node_id, config in facts.static_configs.items():
        if node_id not in facts.controllers and node_id not in facts.brokers:
            continue
        for listed in map(read_voter_list, (config.current, config.next)):
            if not isinstance(listed, Unknown):
                listed_ids.update(listed)
    added = map(build_controller, listed_ids - facts.controllers.keys())
    return facts.with_controllers(*(replace(controller, running=running, caught_up=running) for controller in added))


def read_stored_identities(files: Sequence[NodeFile]) -> Iterator[StoredIdentity]:
    """The ids in each ``meta.properties`` that a file's log directories have on this machine."""
    directories = [(file, directory) for file in files for directory in _list_log_directories(file.properties)]
    paths = [directory for _, directory in directories]
    for file, directory in directories:
        # Nodes on different machines usually have the same path, and this machine has only one of their directories.
        if paths.count(directory) > 1:
            continue
        path = directory / META_PROPERTIES_FILE
        try:
            meta = read_meta_properties(path)
        except (OSError, ValueError, FileError):
            continue
        is_certain = meta.node_id == file.node_id
        yield StoredIdentity(file.node_id, str(path), meta.node_id, meta.cluster_id, is_certain)


def _list_log_directories(properties: Properties | Unknown) -> set[Path]:
    directories: set[Path] = set()
    for name in ("metadata.log.dir", "log.dirs", "log.dir"):
        text = read_setting(properties, name)
        if isinstance(text, str):
            # A relative path depends on where the node is started.
            directories.update(path for path in map(Path, split_list(text)) if path.is_absolute())
    return directories
