"""The records of an accepted feature update.

They form one batch: the config changes that enabling eligible leader replicas implies, then a FeatureLevelRecord for
each update. From 4.1 on, kraft.version is written in a control batch before it, and a NoOpRecord takes its place so
that there is an offset to wait for.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kafkaproto.constants import ConfigResourceType, UpgradeType
from kafkaproto.messages import ConfigRecord, FeatureLevelRecord, KRaftVersionRecord, NoOpRecord, VotersRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION, KRAFT_VERSION
from mockcontroller.decisions.features.validation import FeatureContext, Update, sort_updates
from mockcontroller.metadata.configs import ALL_BROKERS, Configs, Resource
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.metadata.quorum import Voter
from mockcontroller.options.configs import DEFAULT_MIN_INSYNC_REPLICAS, MIN_INSYNC_REPLICAS


def update_batches(
    situation: FeatureContext,
    updates: Sequence[Update],
    voters: Sequence[Voter],
    static_min_isr: str = DEFAULT_MIN_INSYNC_REPLICAS,
) -> tuple[PendingBatch, ...]:
    """The batches that make the updates. If kraft.version is raised, ``voters`` are recorded."""
    wanted = sort_updates(updates)
    batches = []
    if raises_kraft_version(situation, wanted):
        level = next(update.level for update in wanted if update.feature == KRAFT_VERSION)
        batches.append(
            PendingBatch.control_batch(
                KRaftVersionRecord(kraft_version=level), VotersRecord(voters=[voter.entry() for voter in voters])
            )
        )
    records = [*_safety_records(situation.image.configs, wanted, static_min_isr), *_level_records(situation, wanted)]
    if records:
        batches.append(PendingBatch.data(*records))
    return tuple(batches)


def raises_kraft_version(situation: FeatureContext, updates: Sequence[Update]) -> bool:
    """Whether a static quorum becomes dynamic."""
    return any(
        situation.is_raft_feature(update.feature) and update.level > situation.level(KRAFT_VERSION)
        for update in updates
    )


def _level_records(situation: FeatureContext, updates: Sequence[Update]) -> Iterator[Message]:
    for update in updates:
        if not situation.is_raft_feature(update.feature):
            yield FeatureLevelRecord(name=update.feature, feature_level=update.level)
        elif update.upgrade_type == UpgradeType.UPGRADE:
            yield NoOpRecord()


def _safety_records(configs: Configs, updates: Sequence[Update], static_min_isr: str) -> Iterator[ConfigRecord]:
    """ELR requires a cluster-wide min.insync.replicas, and forbids per-broker values (KIP-966)."""
    if not any(update.feature == ELIGIBLE_LEADER_REPLICAS_VERSION and update.level > 0 for update in updates):
        return
    if MIN_INSYNC_REPLICAS not in configs.get(ALL_BROKERS, {}):
        yield _config(ALL_BROKERS, static_min_isr)
    for resource, values in configs.items():
        if resource.type == ConfigResourceType.BROKER and resource != ALL_BROKERS and MIN_INSYNC_REPLICAS in values:
            yield _config(resource, None)


def _config(resource: Resource, value: str | None) -> ConfigRecord:
    return ConfigRecord(
        resource_type=int(resource.type), resource_name=resource.name, name=MIN_INSYNC_REPLICAS, value=value
    )
