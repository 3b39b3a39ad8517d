"""Builds the records of an accepted feature update.

The records form one batch: the config changes that enabling eligible leader replicas implies, then a FeatureLevelRecord
for each update. From 4.1 on, kraft.version is written in a preceding control batch. A NoOpRecord then replaces its
FeatureLevelRecord, so that there is an offset to wait for.

The parameter ``situation`` is the deciding controller's state: its metadata image, release and static voters.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kafkaproto.common.constants import (
    DEFAULT_MIN_INSYNC_REPLICAS,
    MIN_INSYNC_REPLICAS,
    ConfigResourceType,
    UpgradeType,
)
from kafkaproto.kraft.controller_rules.features import FeatureContext, Update, sort_updates
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Configs, Resource
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.messages import ConfigRecord, FeatureLevelRecord, KRaftVersionRecord, NoOpRecord, VotersRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION, KRAFT_VERSION


def update_batches(
    situation: FeatureContext,
    updates: Sequence[Update],
    voters: Sequence[Voter],
    static_min_isr: str = DEFAULT_MIN_INSYNC_REPLICAS,
) -> tuple[PendingBatch, ...]:
    """Build the batches that apply the updates.

    ``voters`` are recorded if kraft.version is raised. ``static_min_isr`` becomes the cluster-wide min.insync.replicas
    if eligible leader replicas are enabled and the cluster has no such value.
    """
    updates = sort_updates(updates)
    batches = []
    if raises_kraft_version(situation, updates):
        level = next(update.level for update in updates if update.feature == KRAFT_VERSION)
        version_record = KRaftVersionRecord(kraft_version=level)
        voters_record = VotersRecord(voters=[voter.entry() for voter in voters])
        batches.append(PendingBatch.control_batch(version_record, voters_record))

    records = [
        *_iter_elr_config_records(situation.image.configs, updates, static_min_isr),
        *_iter_level_records(situation, updates),
    ]
    if records:
        batches.append(PendingBatch.data(*records))
    return tuple(batches)


def raises_kraft_version(situation: FeatureContext, updates: Sequence[Update]) -> bool:
    """Return whether the updates raise kraft.version, which makes a static quorum dynamic."""
    return any(
        situation.is_raft_feature(update.feature) and update.level > situation.level(KRAFT_VERSION)
        for update in updates
    )


def _iter_level_records(context: FeatureContext, updates: Sequence[Update]) -> Iterator[Message]:
    for update in updates:
        if not context.is_raft_feature(update.feature):
            yield FeatureLevelRecord(name=update.feature, feature_level=update.level)
        elif update.upgrade_type == UpgradeType.UPGRADE:
            yield NoOpRecord()


def _iter_elr_config_records(
    configs: Configs, updates: Sequence[Update], static_min_isr: str
) -> Iterator[ConfigRecord]:
    """Yield the config changes that are needed if the updates enable eligible leader replicas.

    ELR requires a cluster-wide min.insync.replicas, and forbids per-broker values (KIP-966).
    """
    enables_elr = any(update.feature == ELIGIBLE_LEADER_REPLICAS_VERSION and update.level > 0 for update in updates)
    if not enables_elr:
        return
    if MIN_INSYNC_REPLICAS not in configs.get(ALL_BROKERS, {}):
        yield _build_min_isr_record(ALL_BROKERS, value=static_min_isr)
    for resource, values in configs.items():
        is_single_broker = resource.type == ConfigResourceType.BROKER and resource != ALL_BROKERS
        if is_single_broker and MIN_INSYNC_REPLICAS in values:
            yield _build_min_isr_record(resource, value=None)


def _build_min_isr_record(resource: Resource, value: str | None) -> ConfigRecord:
    return ConfigRecord(
        resource_type=int(resource.type), resource_name=resource.name, name=MIN_INSYNC_REPLICAS, value=value
    )
