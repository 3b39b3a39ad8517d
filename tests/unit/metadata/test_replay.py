"""Tests replaying logs into images and snapshots, on patched and unpatched nodes (D13, D17, D19)."""

from __future__ import annotations

import random

import pytest

import kafkaproto
from kafkaproto.constants import ConfigResourceType
from kafkaproto.messages import (
    AbortTransactionRecord,
    BeginTransactionRecord,
    ConfigRecord,
    EndTransactionRecord,
    EndTxnMarker,
    FeatureLevelRecord,
    NoOpRecord,
    RegisterControllerRecord,
    UnregisterControllerRecord,
)
from kafkaproto.messages.base import Message, UnknownTag
from kafkaproto.messages.register_controller_record import ControllerFeature
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from mockcontroller.metadata.image import Image, UnknownRecordError
from mockcontroller.metadata.log import InMemoryLog, PendingBatch
from tests.unit.controller.harness import STALE_4_0, STALE_ID, build_controller_registration, running_controller


def _build_log(*pending_batches: PendingBatch) -> InMemoryLog:
    log = InMemoryLog()
    for batch in pending_batches:
        log.append(batch, epoch=1, timestamp=0)
    return log


def _replay(log: InMemoryLog) -> Image:
    image = Image()
    for batch in log:
        image.replay(batch)
    return image


def _build_registration(
    controller_id: int, *features: tuple[str, int, int], **fields: object
) -> RegisterControllerRecord:
    """Build a registration whose features are given as ``(name, minimum, maximum)``."""
    return RegisterControllerRecord(
        controller_id=controller_id,
        features=[
            ControllerFeature(name=name, min_supported_version=low, max_supported_version=high)
            for name, low, high in features
        ],
        **fields,  # type: ignore[arg-type]
    )


def _encode(messages: list[Message]) -> list[str]:
    return [kafkaproto.encode(message, version=0).hex() for message in messages]


@pytest.mark.parametrize("encoding", ["A", "A+G"])
async def test_d13_marker_survives_snapshot_and_reload(encoding: str) -> None:
    async with running_controller(release="4.2", encoding=encoding, register=[STALE_4_0]) as peer:
        await peer.reply(
            build_controller_registration(9991, ("metadata.version", 7, 30), ("metadata.version", 7, 31), ("x", 5, 1))
        )
        await peer.unregister_controller(STALE_ID)
        image = peer.controller.state.committed
        snapshot = list(image.records())
        control_batch = PendingBatch.control_batch(*image.quorum.records(metadata_version=33))
        reloaded = _replay(_build_log(control_batch, PendingBatch.data(*snapshot)))
        assert _encode(list(reloaded.records())) == _encode(snapshot)
        assert dict(reloaded.registrations) == dict(image.registrations)
        assert not reloaded.registrations.counts_for_upgrades(STALE_ID)
        assert reloaded.registrations.counts_for_upgrades(9991)


async def test_d19_patched_and_unpatched_hold_equal_images() -> None:
    """D19: one log, replayed by either, makes equal images and equal snapshots."""
    async with running_controller(release="4.2", register=[STALE_4_0, "9991=4.1"]) as patched:
        await patched.unregister_controller(STALE_ID)
        await patched.reply(build_controller_registration(9992, ("metadata.version", 7, 29)))
        batches = list(patched.controller.log)
        expected = patched.controller.state.committed
    async with running_controller(release="4.2", behaviour="vanilla", registered=False) as vanilla:
        image = vanilla.controller.state.committed
        for batch in batches:
            image.replay(batch)
        assert image == expected
        assert _encode(list(image.records())) == _encode(list(expected.records()))


@pytest.mark.parametrize("level", [pytest.param(32, id="decommissioned"), pytest.param(33, id="unregistered")])
async def test_d19_decommissioning_and_unregistering_leave_the_same_controllers_counted(level: int) -> None:
    async with running_controller(metadata_version=level, register=[STALE_4_0, "9991=4.1"]) as peer:
        await peer.unregister_controller(STALE_ID)
        registrations = peer.controller.state.committed.registrations
    counted_ids = [node_id for node_id in (3000, STALE_ID, 9991, 7777) if registrations.counts_for_upgrades(node_id)]
    assert counted_ids == [3000, 9991]


def test_d17_marking_keeps_the_registration_findable() -> None:
    record = _build_registration(7, ("metadata.version", 7, 25), (DECOMMISSION_MARKER, 1, 1))
    image = _replay(_build_log(PendingBatch.data(record)))
    assert 7 in image.registrations
    assert not image.registrations.counts_for_upgrades(7)


def test_unknown_tags_do_not_reach_the_image() -> None:
    """K1: declared fields only, as in Kafka."""
    record = _build_registration(7, ("metadata.version", 7, 25), unknown_tagged_fields=[UnknownTag(tag=9, data=b"x")])
    log = _build_log(PendingBatch.data(record))
    snapshot = list(_replay(log).records())
    assert snapshot == [_build_registration(7, ("metadata.version", 7, 25))]


def test_feature_epoch_is_the_last_offset_of_the_batch_that_changed_a_feature() -> None:
    """The last change, in the batch at offsets 5 and 6, removes a feature by setting it to level 0."""
    log = _build_log(
        PendingBatch.data(FeatureLevelRecord(name="metadata.version", feature_level=15), NoOpRecord(), NoOpRecord()),
        PendingBatch.data(NoOpRecord()),
        PendingBatch.data(FeatureLevelRecord(name="group.version", feature_level=1)),
        PendingBatch.data(FeatureLevelRecord(name="group.version", feature_level=0), NoOpRecord()),
        PendingBatch.data(NoOpRecord()),
    )
    image = _replay(log)
    assert dict(image.features) == {"metadata.version": 15}
    assert image.features.epoch == 6


def test_null_value_deletes_a_config() -> None:
    def build_config(value: str | None) -> ConfigRecord:
        return ConfigRecord(
            resource_type=ConfigResourceType.BROKER, resource_name="", name="min.insync.replicas", value=value
        )

    setting = PendingBatch.data(build_config("2"))
    image = _replay(_build_log(setting))
    assert list(image.records()) == [build_config("2")]

    deletion = PendingBatch.data(build_config(None))
    image = _replay(_build_log(setting, deletion))
    assert list(image.records()) == []


def test_aborted_transaction_leaves_nothing() -> None:
    log = _build_log(
        PendingBatch.data(_build_registration(1)),
        PendingBatch.data(BeginTransactionRecord(), _build_registration(2)),
        PendingBatch.data(UnregisterControllerRecord(controller_id=1)),
        PendingBatch.data(AbortTransactionRecord()),
        PendingBatch.data(BeginTransactionRecord(), _build_registration(3), EndTransactionRecord()),
    )
    assert list(_replay(log).registrations) == [1, 3]


def test_unknown_record_is_reported_with_its_offset() -> None:
    """Otherwise it would be lost silently."""
    with pytest.raises(UnknownRecordError, match=r"EndTxnMarker \(offset 1\)"):
        _replay(_build_log(PendingBatch.data(NoOpRecord(), EndTxnMarker())))


@pytest.fixture
def two_batch_log() -> InMemoryLog:
    """A log with one batch at offsets 0 and 1, and another at offset 2."""
    return _build_log(PendingBatch.data(NoOpRecord(), NoOpRecord()), PendingBatch.data(NoOpRecord()))


def test_batches_have_contiguous_offsets(two_batch_log) -> None:
    offsets = [(batch.base_offset, batch.last_offset, batch.end_offset) for batch in two_batch_log]
    assert offsets == [(0, 1, 2), (2, 2, 3)]


def test_range_of_batches_excludes_its_end_offset(two_batch_log) -> None:
    first, _ = two_batch_log
    assert list(two_batch_log.between(0, 2)) == [first]


def test_replay_cannot_skip_a_batch(two_batch_log) -> None:
    _, second = two_batch_log
    with pytest.raises(ValueError, match="ends at offset 0"):
        Image().replay(second)


def test_empty_batch_is_rejected(two_batch_log) -> None:
    with pytest.raises(ValueError, match="must hold a record"):
        two_batch_log.append(PendingBatch.data(), epoch=1, timestamp=0)


def test_truncation_removes_whole_batches(two_batch_log) -> None:
    two_batch_log.truncate(2)
    assert two_batch_log.end_offset == 2
    two_batch_log.truncate(1)
    assert two_batch_log.end_offset == 0


def _build_random_log(rng: random.Random, *, batch_count: int) -> InMemoryLog:
    pending_batches = []
    for _ in range(batch_count):
        controller_id = rng.randrange(5)
        candidates = [
            _build_registration(controller_id, ("metadata.version", 7, rng.randrange(40))),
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
    return _build_log(*pending_batches)


def test_clone_is_independent_of_its_original(seed: int) -> None:
    rng = random.Random(seed)
    log = _build_random_log(rng, batch_count=60)
    batches = list(log)
    cut = rng.randrange(len(batches))
    original = Image()
    for batch in batches[:cut]:
        original.replay(batch)
    before = _encode(list(original.records()))

    copy = original.clone()
    assert copy == original
    for batch in batches[cut:]:
        copy.replay(batch)
    assert copy == _replay(log)
    assert _encode(list(original.records())) == before
