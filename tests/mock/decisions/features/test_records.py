"""Tests the records that a valid feature update writes, as measured on real 4.4.0 controllers.

Unless a test says otherwise, metadata.version is 21 and other features are at 0. Eligible leader replicas (ELR) require
metadata.version 23.
"""

from __future__ import annotations

from kafkaproto.common.constants import ConfigResourceType, UpgradeType
from kafkaproto.kraft.controller_rules.features import Update
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.messages import (
    ConfigRecord,
    FeatureLevelRecord,
    KRaftVersionRecord,
    NoOpRecord,
    VotersRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION
from mockcontroller.decisions.features.records import update_batches
from tests.support.kraft.contexts import ELR, UpdateFields, build_context, build_image

SAFE_DOWNGRADE = UpgradeType.SAFE_DOWNGRADE
ALL_BROKERS = ""
"""The resource name of the cluster-wide default."""


def list_batches(image: Image, *updates: UpdateFields) -> list[list[Message]]:
    """Return the messages of each batch that the updates write."""
    voters = [Voter(3000), Voter(3001)]
    batches = update_batches(build_context(image), [Update(*update) for update in updates], voters)
    return [[record.message for record in batch.records] for batch in batches]


def _build_level(name: str, level: int) -> FeatureLevelRecord:
    return FeatureLevelRecord(name=name, feature_level=level)


def _build_min_isr(resource: str, value: str | None) -> ConfigRecord:
    return ConfigRecord(
        resource_type=ConfigResourceType.BROKER, resource_name=resource, name="min.insync.replicas", value=value
    )


def test_each_update_writes_a_record_in_kafkas_order() -> None:
    image = build_image()
    assert list_batches(image, (METADATA_VERSION, 22), ("group.version", 1)) == [
        [_build_level("group.version", level=1), _build_level(METADATA_VERSION, level=22)]
    ]


def test_update_to_the_current_level_still_writes_a_record() -> None:
    image = build_image(metadata_version=21)
    assert list_batches(image, (METADATA_VERSION, 21)) == [[_build_level(METADATA_VERSION, level=21)]]


def test_request_without_updates_writes_nothing() -> None:
    assert list_batches(build_image()) == []


def test_unchanged_kraft_version_writes_a_no_op_record_only_for_an_upgrade() -> None:
    image = build_image()
    image.quorum.set_kraft_version(KRaftVersionRecord(kraft_version=1))
    assert list_batches(image, (KRAFT_VERSION, 1)) == [[NoOpRecord()]]
    assert list_batches(image, (KRAFT_VERSION, 1, SAFE_DOWNGRADE)) == []


def test_raised_kraft_version_records_the_voters_before_the_rest() -> None:
    updates = [Update("group.version", level=1), Update(KRAFT_VERSION, level=1)]
    control, data = update_batches(build_context(build_image()), updates, [Voter(3000), Voter(3001)])
    assert control.control is True
    assert data.control is False
    version, voters = (record.message for record in control.records)
    assert version == KRaftVersionRecord(kraft_version=1)
    assert isinstance(voters, VotersRecord)
    assert [voter.voter_id for voter in voters.voters] == [3000, 3001]
    assert [record.message for record in data.records] == [_build_level("group.version", level=1), NoOpRecord()]


def test_enabling_elr_sets_a_missing_cluster_default_for_min_insync_replicas() -> None:
    unconfigured = build_image(metadata_version=23)
    assert list_batches(unconfigured, (ELR, 1)) == [
        [_build_min_isr(ALL_BROKERS, value="1"), _build_level(ELR, level=1)]
    ]


def test_enabling_elr_deletes_only_per_broker_min_insync_replicas() -> None:
    """KIP-966 requires the same value at every broker."""
    configured = build_image(
        _build_min_isr(ALL_BROKERS, value="2"),
        _build_min_isr(resource="1", value="3"),
        ConfigRecord(resource_type=ConfigResourceType.BROKER, resource_name="2", name="log.cleaner.threads", value="1"),
        ConfigRecord(resource_type=ConfigResourceType.TOPIC, resource_name="t", name="min.insync.replicas", value="2"),
        metadata_version=23,
    )
    assert list_batches(configured, (ELR, 1)) == [
        [_build_min_isr(resource="1", value=None), _build_level(ELR, level=1)]
    ]


def test_disabling_elr_changes_no_config() -> None:
    assert list_batches(build_image(metadata_version=23), (ELR, 0, SAFE_DOWNGRADE)) == [[_build_level(ELR, level=0)]]
