"""Tests replaying a metadata log into an image."""

from __future__ import annotations

import random

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.metadata.image import Image, UnknownRecordError
from kafkaproto.kraft.metadata.log import InMemoryLog, PendingBatch
from kafkaproto.messages import (
    AbortTransactionRecord,
    BeginTransactionRecord,
    ConfigRecord,
    EndTransactionRecord,
    EndTxnMarker,
    FeatureLevelRecord,
    NoOpRecord,
    UnregisterControllerRecord,
)
from kafkaproto.messages.base import UnknownTag
from tests.mock.kraft.metadata.sample_logs import build_log, build_registration, encode_records, replay

CONTROLLER_ID = 7
RANGE_OF_4_0 = ("metadata.version", 7, 25)


def test_unknown_tags_do_not_reach_the_image() -> None:
    """As in Kafka, an image holds only the declared fields (K1 in docs/dev/requirements.md)."""
    record = build_registration(CONTROLLER_ID, RANGE_OF_4_0, unknown_tagged_fields=[UnknownTag(tag=9, data=b"x")])
    log = build_log(PendingBatch.data(record))
    snapshot = list(replay(log).records())
    assert snapshot == [build_registration(CONTROLLER_ID, RANGE_OF_4_0)]


def test_feature_epoch_is_the_last_offset_of_the_batch_that_changed_a_feature() -> None:
    """The last change, in the batch at offsets 5 and 6, removes a feature by setting it to level 0."""
    log = build_log(
        PendingBatch.data(FeatureLevelRecord(name="metadata.version", feature_level=15), NoOpRecord(), NoOpRecord()),
        PendingBatch.data(NoOpRecord()),
        PendingBatch.data(FeatureLevelRecord(name="group.version", feature_level=1)),
        PendingBatch.data(FeatureLevelRecord(name="group.version", feature_level=0), NoOpRecord()),
        PendingBatch.data(NoOpRecord()),
    )
    image = replay(log)
    assert dict(image.features) == {"metadata.version": 15}
    assert image.features.epoch == 6


def test_null_value_deletes_a_config() -> None:
    def build_config(value: str | None) -> ConfigRecord:
        return ConfigRecord(
            resource_type=ConfigResourceType.BROKER, resource_name="", name="min.insync.replicas", value=value
        )

    setting = PendingBatch.data(build_config("2"))
    image = replay(build_log(setting))
    assert list(image.records()) == [build_config("2")]

    deletion = PendingBatch.data(build_config(None))
    image = replay(build_log(setting, deletion))
    assert list(image.records()) == []


def test_aborted_transaction_leaves_nothing() -> None:
    log = build_log(
        PendingBatch.data(build_registration(controller_id=1)),
        PendingBatch.data(BeginTransactionRecord(), build_registration(controller_id=2)),
        PendingBatch.data(UnregisterControllerRecord(controller_id=1)),
        PendingBatch.data(AbortTransactionRecord()),
        PendingBatch.data(BeginTransactionRecord(), build_registration(controller_id=3), EndTransactionRecord()),
    )
    assert list(replay(log).registrations) == [1, 3]


def test_unknown_record_is_reported_with_its_offset() -> None:
    """Otherwise it would be lost silently."""
    with pytest.raises(UnknownRecordError, match=r"EndTxnMarker \(offset 1\)"):
        replay(build_log(PendingBatch.data(NoOpRecord(), EndTxnMarker())))


def test_replay_cannot_skip_a_batch() -> None:
    _, second = build_log(PendingBatch.data(NoOpRecord(), NoOpRecord()), PendingBatch.data(NoOpRecord()))
    with pytest.raises(ValueError, match="ends at offset 0"):
        Image().replay(second)


def build_random_log(rng: random.Random, *, batch_count: int) -> InMemoryLog:
    pending_batches = []
    for _ in range(batch_count):
        controller_id = rng.randrange(5)
        candidates = [
            build_registration(controller_id, ("metadata.version", 7, rng.randrange(40))),
            UnregisterControllerRecord(controller_id=controller_id),
            FeatureLevelRecord(name=f"f{controller_id}", feature_level=rng.randrange(3)),
            ConfigRecord(
                resource_type=ConfigResourceType.BROKER,
                resource_name=str(controller_id),
                name="n",
                value=rng.choice(["v", None]),
            ),
        ]
        pending_batches.append(PendingBatch.data(rng.choice(candidates)))
    return build_log(*pending_batches)


def test_clone_is_independent_of_its_original(seed: int) -> None:
    rng = random.Random(seed)
    log = build_random_log(rng, batch_count=60)
    batches = list(log)
    cut = rng.randrange(len(batches))
    original = Image()
    for batch in batches[:cut]:
        original.replay(batch)
    before = encode_records(list(original.records()))

    copy = original.clone()
    assert copy == original
    for batch in batches[cut:]:
        copy.replay(batch)
    assert copy == replay(log)
    assert encode_records(list(original.records())) == before
