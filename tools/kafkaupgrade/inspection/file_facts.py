"""Adds the contents of the nodes' files to the facts: their static configs, and their stored node and cluster ids."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from kafkaproto.common.wording import format_names
from kafkaproto.config.node_listeners import split_list
from kafkaproto.records.errors import FileError
from kafkaproto.records.state_files import META_PROPERTIES_FILE, read_meta_properties
from kafkaupgrade.facts.cluster import ClusterFacts, Gap, Properties, StaticConfig, StoredIdentity
from kafkaupgrade.facts.config_files import ConfigFile
from kafkaupgrade.facts.image_facts import build_controller
from kafkaupgrade.facts.node_settings import read_setting, read_voter_list
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.node_files import NodeFile
from kafkaupgrade.inspection.node_files.containers import select_set_by_script
from kafkaupgrade.inspection.stored_states import add_states_of_files

_LISTED_CONFIGS_MAX = 5
_UNEDITED_FILES_ASSUMPTION = (
    "Each node's file still has the configs that it runs with. If not, pass --server-properties."
)


def add_node_files(facts: ClusterFacts, files: Sequence[NodeFile]) -> ClusterFacts:
    """Return the facts with the static configs, ids, stored states and gaps of the files.

    A file holds the configs that its node starts with next. If the node did not describe its own configs, the file is
    also taken as the configs that it runs with.
    """
    configs = {}
    config_files = dict(facts.config_files)
    gaps = []
    identities = []
    script_names: set[str] = set()
    for file in files:
        identities.append(StoredIdentity(file.node_id, str(file.path), file.declared_node_id, file.cluster_id))
        gaps += [Gap(f"part of the static configs of node {file.node_id}", part) for part in file.not_understood]
        from_script: Properties = {}
        if not file.is_meta_properties:
            running = facts.get_static_config(file.node_id).current
            from_script = _find_set_by_script(running, file)
            script_names.update(from_script)
            configs[file.node_id] = _build_static_config(running, file.properties, from_script)
        if not isinstance(file.properties, Unknown):
            config_files[file.node_id] = ConfigFile(str(file.path), file.variable_prefix, frozenset(from_script))
    facts = replace(
        facts.with_static_configs(configs),
        config_files=config_files,
        gaps=(*facts.gaps, *gaps),
        identities=(*facts.identities, *identities),
    )
    if script_names:
        names = format_names("config", sorted(script_names), limit=_LISTED_CONFIGS_MAX)
        assumption = f"The image's start script keeps setting what the environment files omit: {names}."
        facts = replace(facts, assumptions=(*facts.assumptions, assumption))
    return add_states_of_files(facts, files)


def _find_set_by_script(running: Properties | Unknown, file: NodeFile) -> Properties:
    """Return the running configs that a container's start script adds to its environment file."""
    if not file.variable_prefix or isinstance(running, Unknown) or isinstance(file.properties, Unknown):
        return {}
    return select_set_by_script(file.variable_prefix, file.properties, running)


def _build_static_config(
    running: Properties | Unknown, from_file: Properties | Unknown, from_script: Properties
) -> StaticConfig:
    """Combine the configs that a node runs with, those in its file, and those that its start script adds."""
    if isinstance(running, Unknown):
        return StaticConfig(current=from_file, next=from_file, is_from_file=True)
    if isinstance(from_file, Unknown):
        return StaticConfig(current=running, next=from_file)

    resolved = {**from_file, **from_script}
    for name, value in from_file.items():
        # The running node knows what a placeholder resolves to.
        if isinstance(value, Unknown) and value.inherent:
            resolved[name] = running.get(name, value)
    return StaticConfig(current=running, next=resolved)


def add_files_of_live_nodes(facts: ClusterFacts, files: Sequence[NodeFile]) -> tuple[ClusterFacts, list[NodeFile]]:
    """Add the files to the facts of a running cluster, as `add_node_files` does.

    Returns the new facts, and the files of the nodes that did not describe their own configs.
    """
    described_ids = {
        node_id for node_id, config in facts.static_configs.items() if not isinstance(config.current, Unknown)
    }
    config_files = [file for file in files if not file.is_meta_properties]
    ids_without_file = described_ids - {file.node_id for file in config_files}
    if ids_without_file:
        facts = replace(facts, assumptions=(*facts.assumptions, _UNEDITED_FILES_ASSUMPTION))

    needed_files = [file for file in config_files if file.node_id not in described_ids]
    return add_node_files(facts, files), needed_files


def report_unused_files(facts: ClusterFacts, files: Sequence[NodeFile]) -> ClusterFacts:
    """Add a gap for each file whose node is not in the cluster, since that file was probably meant for another id."""
    unused = [file for file in files if not _has_node(facts, file.node_id)]
    gaps = [Gap(f"the file {file.path}", Unknown(f"the cluster shows no node {file.node_id}")) for file in unused]
    return replace(facts, gaps=(*facts.gaps, *gaps))


def add_listed_controllers(facts: ClusterFacts, *, running: bool | Unknown) -> ClusterFacts:
    """Add the controllers that appear only in a ``controller.quorum.voters``, so that the rules check them too.

    ``running`` says whether those controllers are taken to be running and caught up.
    """
    listed_ids = set(facts.quorum.declared_voter_ids or ())
    for node_id, config in facts.static_configs.items():
        if not _has_node(facts, node_id):
            continue
        for properties in (config.current, config.next):
            voter_list = read_voter_list(properties)
            if not isinstance(voter_list, Unknown):
                listed_ids.update(voter_list)

    new_ids = listed_ids - facts.controllers.keys()
    controllers = [replace(build_controller(node_id), running=running, caught_up=running) for node_id in new_ids]
    return facts.with_controllers(*controllers)


def _has_node(facts: ClusterFacts, node_id: int) -> bool:
    return node_id in facts.controllers or node_id in facts.brokers


def read_stored_identities(files: Sequence[NodeFile]) -> Iterator[StoredIdentity]:
    """Yield the ids in the ``meta.properties`` of each log directory that a file names and this machine has."""
    directories: list[tuple[NodeFile, Path]] = []
    for file in files:
        directories += [(file, directory) for directory in _list_log_directories(file.properties)]
    occurrences = Counter(directory for _, directory in directories)

    for file, directory in directories:
        # Nodes on different machines usually have the same path, and this machine has only one of their directories.
        if occurrences[directory] > 1:
            continue
        path = directory / META_PROPERTIES_FILE
        try:
            meta = read_meta_properties(path)
        except (OSError, ValueError, FileError):
            # The directory may be on another machine, so an unreadable file is not an error.
            continue
        yield StoredIdentity(
            node_id=file.node_id,
            origin=str(path),
            stored_node_id=meta.node_id,
            stored_cluster_id=meta.cluster_id,
            is_certain=meta.node_id == file.node_id,
        )


def _list_log_directories(properties: Properties | Unknown) -> set[Path]:
    """Return the absolute paths of the log directories that the properties name."""
    directories: set[Path] = set()
    for name in ("metadata.log.dir", "log.dirs", "log.dir"):
        text = read_setting(properties, name)
        if isinstance(text, str):
            # A relative path depends on where the node is started.
            directories.update(path for path in map(Path, split_list(text)) if path.is_absolute())
    return directories
