"""Inspects a controller's metadata directory, or a copy of it."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

from kafkaproto.common.command_options import EXPECT_CLUSTER_ID
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.kraft.log_reading.loader import formatted_level, load, voters_of
from kafkaproto.kraft.log_reading.replay import LoadResult, pause_gc
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaupgrade.facts.cluster import ClusterFacts, Gap
from kafkaupgrade.facts.image_facts import NOT_IN_THE_LOG
from kafkaupgrade.facts.node_settings import read_voter_list
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection import file_facts
from kafkaupgrade.inspection.binary_validation import BinaryValidation
from kafkaupgrade.inspection.command_options import add_connection, choose_registered_addresses
from kafkaupgrade.inspection.confluent_server import UNSUPPORTED_REASON, is_confluent_server
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.log_facts import describe_log, supply_levels
from kafkaupgrade.inspection.node_files import read_node_files
from kafkaupgrade.inspection.patch_detection import add_patch_state
from kafkaupgrade.inspection.stored_states import add_state_of_copy

_COPY_IS_CURRENT_ASSUMPTION = "The copy is current. The commands use the addresses in it, or HOST:PORT if it has none."


def inspect_directory(path: str | Path, **options: Any) -> ClusterFacts:
    """Inspect a log directory, its parent, an archive of it, or a snapshot. ``options`` are the fields of `Inputs`.

    Raises ``DirectoryError``, ``SchemaError``, or ``ToolError`` for an invalid ``server_properties`` or ``kafka_home``.
    """
    inputs = Inputs(**options)
    # The image is freed before the collector resumes, which would otherwise visit every partition once.
    with pause_gc():
        if inputs.kafka_home is None:
            return _inspect(MetadataDirectory.find(Path(path)), inputs)
        with BinaryValidation(inputs) as validation:
            directory = MetadataDirectory.find(Path(path))
            return validation.add_verdicts(_inspect(directory, validation.inputs), directory)


def _inspect(directory: MetadataDirectory, inputs: Inputs) -> ClusterFacts:
    files = read_node_files(map(str, inputs.server_properties))
    unknown_records = inputs.make_unknown_records()
    _check_cluster_id(directory, inputs.config.expect_cluster_id)
    log = load(
        directory,
        codec=inputs.make_codec(),
        report=inputs.on_progress,
        unknown=unknown_records,
        copy=inputs.record_copy,
    )

    # No further record follows, and the levels below must not come from an open transaction.
    log.image.abort_transaction()
    if is_confluent_server(log.image.features):
        raise DirectoryError(directory.root, UNSUPPORTED_REASON)
    facts = describe_log(
        log,
        unknown_records,
        voter_ids=voters_of(directory, log),
        leader_id=_find_leader_id(directory, log),
        inputs=inputs,
    )
    facts = replace(
        facts,
        gaps=(*_find_missing_records(directory, log), *facts.gaps),
        identities=tuple(file_facts.read_stored_identities(files)),
        assumptions=(_COPY_IS_CURRENT_ASSUMPTION,),
    )
    if directory.meta is not None:
        facts = replace(facts, cluster_id=directory.meta.cluster_id)
    if log.image.features.metadata_version is None:
        facts = supply_levels(
            facts, {METADATA_VERSION: _read_formatted_level(directory)}, source="bootstrap.checkpoint"
        )

    facts = add_state_of_copy(facts, directory)
    facts = file_facts.add_node_files(facts, files)
    facts = file_facts.add_listed_controllers(facts, running=NOT_IN_THE_LOG)
    facts = file_facts.report_unused_files(facts, files)
    facts = add_patch_state(facts, inputs.patched, probes={})

    controllers = choose_registered_addresses(_iter_voter_endpoints(facts, inputs), inputs.for_controllers)
    broker_endpoints = [broker.endpoints for broker in log.image.brokers.values()]
    brokers = choose_registered_addresses(broker_endpoints, inputs.for_brokers)
    return add_connection(facts, inputs, controllers=controllers, brokers=brokers)


def _check_cluster_id(directory: MetadataDirectory, expected: str | None) -> None:
    cluster_id = None if directory.meta is None else directory.meta.cluster_id
    if expected is not None and cluster_id != expected:
        problem = f"belongs to cluster {cluster_id}" if cluster_id else "has no cluster id"
        raise DirectoryError(directory.root, f"{problem}, but {EXPECT_CLUSTER_ID} is {expected}")


def _find_leader_id(directory: MetadataDirectory, log: LoadResult) -> int:
    """Return the leader in the quorum-state file, or else the last leader in the log."""
    state = directory.quorum_state
    if state is not None and state.leader_id >= 0:
        return state.leader_id
    return log.image.quorum.leader_id


def _read_formatted_level(directory: MetadataDirectory) -> int:
    """Return the metadata.version that the directory was formatted with."""
    level = formatted_level(directory)
    if not level:
        reason = "neither the log nor bootstrap.checkpoint has a metadata.version, so the upgrade cannot be checked"
        raise DirectoryError(directory.root, reason)
    return level


def _find_missing_records(directory: MetadataDirectory, log: LoadResult) -> Iterator[Gap]:
    """Yield a gap if there is a sign that the copy ends before the cluster's log does."""
    state = directory.quorum_state
    if log.dropped is not None:
        reason = f"the log is truncated (dropped {log.dropped.dropped_bytes} bytes); copy it again"
    elif state is not None and state.leader_id >= 0 and state.leader_epoch > log.epoch:
        reason = f"the log ends in epoch {log.epoch}, but the quorum reached {state.leader_epoch}"
    elif not log.log_bytes:
        reason = "there is a snapshot, but no log after it"
    else:
        return
    yield Gap(f"records from offset {log.end_offset} on", Unknown(reason))


def _collect_listed_addresses(facts: ClusterFacts, inputs: Inputs) -> dict[int, Address]:
    """Return the voters' addresses from the operator's voter list, or else from the first node config that has them."""
    addresses: dict[int, Address] = {}
    for config in facts.static_configs.values():
        voter_list = read_voter_list(config.next)
        if not isinstance(voter_list, Unknown):
            addresses = {**voter_list, **addresses}
    addresses.update(inputs.voter_addresses)
    return addresses


def _iter_voter_endpoints(facts: ClusterFacts, inputs: Inputs) -> Iterator[list[Endpoint]]:
    """Yield each voter's registered endpoints.

    If the first endpoint is a wildcard, the voter's address in a voter list replaces it.
    """
    listed_addresses = _collect_listed_addresses(facts, inputs)
    if isinstance(facts.quorum.voters, Unknown):
        return
    for voter in sorted(facts.quorum.voters):
        endpoints = list(facts.controllers[voter.voter_id].endpoints)
        address = listed_addresses.get(voter.voter_id)
        if endpoints and address is not None:
            first = endpoints[0]
            if Address(first.host, first.port).is_wildcard:
                endpoints[0] = first._replace(host=address.host, port=address.port)
        yield endpoints
