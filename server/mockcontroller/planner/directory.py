"""Inspects a controller's metadata directory, or a copy of it."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaproto.tools.connection_options import EXPECT_CLUSTER_ID
from mockcontroller.metadata.image import Image
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.planner import file_facts
from mockcontroller.planner.binary_validation import BinaryValidation
from mockcontroller.planner.command_options import add_connection, choose_registered_addresses
from mockcontroller.planner.inputs import Inputs
from mockcontroller.planner.log_facts import describe_log, supply_levels
from mockcontroller.planner.node_files import read_node_files
from mockcontroller.planner.patch_detection import add_patch_state
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.effective_options import voters_of
from mockcontroller.storage.errors import DirectoryError
from mockcontroller.storage.loader import formatted_level, load
from mockcontroller.storage.replay import LoadResult, pause_gc
from mockcontroller.upgrade.facts import ClusterFacts, Gap
from mockcontroller.upgrade.image_facts import NOT_IN_THE_LOG
from mockcontroller.upgrade.node_settings import read_voter_list
from mockcontroller.upgrade.unknown import Unknown

_CURRENT_COPY = "The copy is current. The commands use the addresses in it, or HOST:PORT if it has none."


def inspect_directory(path: str | Path, **options: Any) -> ClusterFacts:
    """Read a log directory, its parent, an archive of it, or a snapshot. ``options`` are the fields of `Inputs`.

    Raises ``DirectoryError``, ``SchemaError``, or ``ToolError`` for an invalid ``server_properties`` or ``kafka_home``.
    """
    inputs = Inputs(**options)
    # The image is freed before the collector resumes, which would otherwise visit every partition once.
    with pause_gc():
        if inputs.kafka_home is None:
            return _inspect(Path(path), inputs)
        with BinaryValidation(inputs) as validation:
            return validation.add_verdicts(_inspect(Path(path), validation.inputs))


def _inspect(path: Path, inputs: Inputs) -> ClusterFacts:
    files = read_node_files(map(str, inputs.server_properties))
    unknown_records = inputs.make_unknown_records()
    directory = MetadataDirectory.find(path)
    _check_cluster_id(directory, inputs.config.expect_cluster_id)
    loaded = load(
        directory,
        codec=inputs.make_codec(),
        report=inputs.on_progress,
        unknown=unknown_records,
        copy=inputs.record_copy,
    )
    leader_id = loaded.image.quorum.leader_id
    if directory.quorum_state is not None and directory.quorum_state.leader_id >= 0:
        leader_id = directory.quorum_state.leader_id
    facts = describe_log(loaded, unknown_records, voters_of(directory, loaded), leader_id, inputs)
    facts = replace(
        facts,
        gaps=(*_find_missing_records(directory, loaded), *facts.gaps),
        identities=tuple(file_facts.read_stored_identities(files)),
        assumptions=(_CURRENT_COPY,),
    )
    if directory.meta is not None:
        facts = replace(facts, cluster_id=directory.meta.cluster_id)
    if loaded.image.features.metadata_version is None:
        facts = supply_levels(facts, {METADATA_VERSION: _read_formatted_level(directory)}, "bootstrap.checkpoint")
    facts = file_facts.add_node_files(facts, files)
    facts = file_facts.add_listed_controllers(facts, running=NOT_IN_THE_LOG)
    facts = file_facts.report_unused_files(facts, files)
    facts = add_patch_state(facts, inputs.patched, {})
    controllers = choose_registered_addresses(_list_voter_endpoints(facts, inputs), inputs.for_controllers)
    return add_connection(facts, inputs, controllers, _list_broker_addresses(loaded.image, inputs))


def _check_cluster_id(directory: MetadataDirectory, expected: str | None) -> None:
    cluster_id = None if directory.meta is None else directory.meta.cluster_id
    if expected is not None and cluster_id != expected:
        finding = f"belongs to cluster {cluster_id}" if cluster_id else "has no cluster id"
        raise DirectoryError(directory.root, f"{finding}, but {EXPECT_CLUSTER_ID} is {expected}")


def _read_formatted_level(directory: MetadataDirectory) -> int:
    level = formatted_level(directory)
    if not level:
        reason = "neither the log nor bootstrap.checkpoint has a metadata.version, so the upgrade cannot be checked"
        raise DirectoryError(directory.root, reason)
    return level


def _find_missing_records(directory: MetadataDirectory, loaded: LoadResult) -> Iterator[Gap]:
    """The signs that a copy ends before the cluster's log does."""
    state = directory.quorum_state
    if loaded.dropped is not None:
        reason = f"the log is truncated (dropped {loaded.dropped.dropped_bytes} bytes); copy it again"
    elif state is not None and state.leader_id >= 0 and state.leader_epoch > loaded.epoch:
        reason = f"the log ends in epoch {loaded.epoch}, but the quorum reached {state.leader_epoch}"
    elif not loaded.log_bytes:
        reason = "there is a snapshot, but no log after it"
    else:
        return
    yield Gap(f"records from offset {loaded.end_offset} on", Unknown(reason))


def _list_voter_endpoints(facts: ClusterFacts, inputs: Inputs) -> Iterator[list[Endpoint]]:
    """Each voter's registered endpoints. A wildcard is replaced by its address in a voter list, if one is given."""
    listed: dict[int, Address] = {}
    for config in facts.static_configs.values():
        voter_list = read_voter_list(config.next)
        if not isinstance(voter_list, Unknown):
            listed = {**voter_list, **listed}
    listed.update(inputs.voter_addresses)
    voters = () if isinstance(facts.quorum.voters, Unknown) else facts.quorum.voters
    for voter in sorted(voters):
        endpoints = list(facts.controllers[voter.voter_id].endpoints)
        address = listed.get(voter.voter_id)
        if endpoints and address is not None and Address(endpoints[0].host, endpoints[0].port).is_wildcard:
            endpoints[0] = endpoints[0]._replace(host=address.host, port=address.port)
        yield endpoints


def _list_broker_addresses(image: Image, inputs: Inputs) -> list[Address]:
    return choose_registered_addresses((broker.endpoints for broker in image.brokers.values()), inputs.for_brokers)
