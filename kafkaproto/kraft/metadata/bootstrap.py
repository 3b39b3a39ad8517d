"""Bootstrap records: a leader's first batch, the initial features, and a controller registration.

Their form and order are those of real Kafka 4.2.1 and 4.4.0 (kafka-behaviour, §7). Levels below 13 were measured too.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterable, Iterator, Mapping

from kafkaproto.common.constants import DEFAULT_MIN_INSYNC_REPLICAS, MIN_INSYNC_REPLICAS, ConfigResourceType
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.kraft.metadata.registrations import ControllerRegistration, Endpoint, FeatureRange
from kafkaproto.messages import (
    BeginTransactionRecord,
    ConfigRecord,
    EndTransactionRecord,
    KRaftVersionRecord,
    LeaderChangeMessage,
    RegisterControllerRecord,
    VotersRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.leader_change_message import Voter as LeaderChangeVoter
from kafkaproto.protocol.bootstrap_features import bootstrap_feature_levels, feature_level_records
from kafkaproto.protocol.levels import METADATA_TRANSACTIONS_LEVEL
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION, ReleaseFacts

FIRST_DYNAMIC_KRAFT_VERSION = 1
TRANSACTION_NAME = "Bootstrap records"


def leader_change(leader_id: int, voters: Iterable[Voter]) -> LeaderChangeMessage:
    """Build the first record of an epoch, in which every voter has granted its vote."""
    voter_ids = [voter.voter_id for voter in voters]
    return LeaderChangeMessage(
        leader_id=leader_id,
        voters=[LeaderChangeVoter(voter_id=voter_id) for voter_id in voter_ids],
        granting_voters=[LeaderChangeVoter(voter_id=voter_id) for voter_id in voter_ids],
    )


def voters_record(voters: Iterable[Voter]) -> VotersRecord:
    """Build the control record that makes these nodes the voters."""
    return VotersRecord(voters=[voter.entry() for voter in voters])


def first_control_batch(leader_id: int, voters: tuple[Voter, ...], *, dynamic: bool) -> PendingBatch:
    """Build the first batch of a log. In a dynamic quorum it also holds kraft.version and the voters."""
    records: list[Message] = [leader_change(leader_id, voters)]
    if dynamic:
        records.append(KRaftVersionRecord(kraft_version=FIRST_DYNAMIC_KRAFT_VERSION))
        records.append(voters_record(voters))
    return PendingBatch.control_batch(*records)


def bootstrap_batch(
    facts: ReleaseFacts, metadata_version: int, static_min_isr: str = DEFAULT_MIN_INSYNC_REPLICAS
) -> PendingBatch:
    """Build the first data batch, which finalizes the features.

    The batch is a transaction if ``metadata_version`` supports transactions. ``static_min_isr`` becomes the
    cluster-wide min.insync.replicas if eligible leader replicas are enabled.
    """
    records: list[Message] = list(_iter_bootstrap_records(facts, metadata_version, static_min_isr))
    if metadata_version >= METADATA_TRANSACTIONS_LEVEL:
        records = [BeginTransactionRecord(name=TRANSACTION_NAME), *records, EndTransactionRecord()]
    return PendingBatch.data(*records)


def _iter_bootstrap_records(facts: ReleaseFacts, metadata_version: int, static_min_isr: str) -> Iterator[Message]:
    levels = bootstrap_feature_levels(facts, metadata_version)
    yield from feature_level_records(levels)
    if ELIGIBLE_LEADER_REPLICAS_VERSION in levels:
        # With eligible leader replicas the default must be in the log, not in each broker's config file (KIP-966).
        yield ConfigRecord(resource_type=int(ConfigResourceType.BROKER), name=MIN_INSYNC_REPLICAS, value=static_min_isr)


def registration_record(
    controller_id: int,
    incarnation_id: uuid.UUID,
    features: Mapping[str, tuple[int, int]],
    endpoints: Iterable[Endpoint],
) -> RegisterControllerRecord:
    """Build the registration of a controller. ``features`` maps each feature to its lowest and highest level."""
    registration = ControllerRegistration(
        controller_id,
        incarnation_id,
        zk_migration_ready=False,
        endpoints=tuple(endpoints),
        features=tuple(FeatureRange(name, lowest, highest) for name, (lowest, highest) in features.items()),
    )
    return registration.record()
