"""The records with which a leader begins its epoch, and a new log."""

from __future__ import annotations

from kafkaproto.common.uuids import random_uuid
from kafkaproto.kraft.metadata import bootstrap
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.messages.base import Message
from kafkaproto.protocol.releases import registered_features
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import UNKNOWN_ADDRESS


def build_epoch_batch(node: NodeState) -> PendingBatch:
    """Return the control batch that names this node as the leader, and the voters if the log lacks them."""
    if node.raft.log.end_offset == 0:
        return bootstrap.first_control_batch(node.node_id, build_initial_voters(node), dynamic=node.config.dynamic)

    records: list[Message] = [bootstrap.leader_change(node.node_id, node.live_voters())]
    voters = _build_voters_with_current_addresses(node)
    if voters != node.pending.quorum.recorded_voters:
        records.append(bootstrap.voters_record(voters))
    return PendingBatch.control_batch(*records)


def build_initial_voters(node: NodeState) -> tuple[Voter, ...]:
    """Return the configured voters. The address of a running node takes precedence over a configured address."""
    config = node.config
    raft = node.raft
    addresses = {registration.node_id: (registration.host, registration.port) for registration in config.registrations}
    addresses.update(raft.addresses)

    def build_voter(voter_id: int) -> Voter:
        host, port = addresses.get(voter_id, UNKNOWN_ADDRESS)
        endpoint = (config.listener_name, host, port)
        if not config.dynamic:
            return Voter(voter_id, endpoints=(endpoint,))
        return Voter(voter_id, raft.directory_id(voter_id, node.random), endpoints=(endpoint,))

    return tuple(build_voter(voter_id) for voter_id in config.voters)


def build_bootstrap_batches(node: NodeState) -> list[PendingBatch]:
    """Return the bootstrap transaction, and the registrations of the controllers that the config lists.

    Both are written in the same epoch, so that the offsets match those of a fresh log.
    """
    config = node.config
    batches = [bootstrap.bootstrap_batch(node.facts, config.metadata_version, config.configs.min_insync_replicas)]
    records = [
        bootstrap.registration_record(
            registration.node_id,
            random_uuid(node.random),
            registered_features(registration.release),
            [Endpoint(config.listener_name, registration.host, registration.port)],
        )
        for registration in config.registrations
    ]
    if records:
        batches.append(PendingBatch.data(*records))
    return batches


def _build_voters_with_current_addresses(node: NodeState) -> tuple[Voter, ...]:
    """Return the voters of the log, with the current addresses of the voters that run in this process.

    A restart may have changed the addresses, and a copied log has none. Brokers find the leader by the addresses in
    the log.
    """
    raft = node.raft
    listener_name = node.config.listener_name

    def update_address(voter: Voter) -> Voter:
        if voter.voter_id not in raft.members or voter.voter_id not in raft.addresses:
            return voter
        current_endpoint = (listener_name, *raft.addresses[voter.voter_id])
        other_endpoints = [(name, host, port) for name, host, port in voter.endpoints if name != listener_name]
        return voter._replace(endpoints=(current_endpoint, *other_endpoints))

    return tuple(update_address(voter) for voter in node.pending.quorum.recorded_voters)
