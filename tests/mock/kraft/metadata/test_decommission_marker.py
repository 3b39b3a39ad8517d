"""Tests that images and snapshots keep the marker of a decommissioned controller.

Where a patched node cannot delete a registration, it adds a marker feature instead. Feature upgrades then ignore that
controller. Nodes are patched by default. A feature range is written as (name, minimum, maximum). This covers D13, D17
and D19 in docs/dev/requirements.md.
"""

from __future__ import annotations

import pytest

from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.protocol.levels import CONTROLLER_UNREGISTRATION_LEVEL
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from tests.mock.kraft.metadata.sample_logs import build_log, build_registration, encode_records, replay
from tests.support.mocks.controller_harness import (
    MV_4_4,
    STALE_4_0,
    STALE_ID,
    build_controller_registration,
    running_controller,
)

CONTROLLER_ID = 7
OTHER_ID = 9991
"""A registered controller that is not decommissioned."""
NEWCOMER_ID = 9992
UNKNOWN_ID = 7777
RANGE_OF_4_0 = ("metadata.version", 7, 25)
RANGE_OF_4_2 = ("metadata.version", 7, 29)


@pytest.mark.parametrize("encoding", ["A", "A+G"], ids=["marker only", "marker and widened ranges"])
async def test_d13_marker_survives_snapshot_and_reload(encoding: str) -> None:
    async with running_controller(release="4.2", encoding=encoding, register=[STALE_4_0]) as peer:
        # An irregular registration must survive the reload too.
        duplicate_features = [("metadata.version", 7, 30), ("metadata.version", 7, 31)]
        inverted_range = ("x", 5, 1)
        await peer.reply(build_controller_registration(OTHER_ID, *duplicate_features, inverted_range))
        await peer.unregister_controller(STALE_ID)
        image = peer.controller.state.committed
        snapshot = list(image.records())
        control_batch = PendingBatch.control_batch(*image.quorum.records(metadata_version=MV_4_4))
        reloaded = replay(build_log(control_batch, PendingBatch.data(*snapshot)))
        assert encode_records(list(reloaded.records())) == encode_records(snapshot)
        assert dict(reloaded.registrations) == dict(image.registrations)
        assert not reloaded.registrations.counts_for_upgrades(STALE_ID)
        assert reloaded.registrations.counts_for_upgrades(OTHER_ID)


async def test_d19_patched_and_unpatched_hold_equal_images() -> None:
    async with running_controller(release="4.2", register=[STALE_4_0, f"{OTHER_ID}=4.1"]) as patched:
        await patched.unregister_controller(STALE_ID)
        await patched.reply(build_controller_registration(NEWCOMER_ID, RANGE_OF_4_2))
        batches = list(patched.controller.log)
        expected = patched.controller.state.committed
    async with running_controller(release="4.2", behaviour="vanilla", registered=False) as vanilla:
        image = vanilla.controller.state.committed
        for batch in batches:
            image.replay(batch)
        assert image == expected
        assert encode_records(list(image.records())) == encode_records(list(expected.records()))


@pytest.mark.parametrize(
    "level",
    [
        pytest.param(CONTROLLER_UNREGISTRATION_LEVEL - 1, id="decommissioned"),
        pytest.param(CONTROLLER_UNREGISTRATION_LEVEL, id="unregistered"),
    ],
)
async def test_d19_decommissioning_and_unregistering_leave_the_same_controllers_counted(level: int) -> None:
    async with running_controller(metadata_version=level, register=[STALE_4_0, f"{OTHER_ID}=4.1"]) as peer:
        await peer.unregister_controller(STALE_ID)
        registrations = peer.controller.state.committed.registrations
        own_id = peer.controller.node_id
    counted_ids = [
        node_id for node_id in (own_id, STALE_ID, OTHER_ID, UNKNOWN_ID) if registrations.counts_for_upgrades(node_id)
    ]
    assert counted_ids == [own_id, OTHER_ID]


def test_d17_marking_keeps_the_registration_findable() -> None:
    record = build_registration(CONTROLLER_ID, RANGE_OF_4_0, (DECOMMISSION_MARKER, 1, 1))
    image = replay(build_log(PendingBatch.data(record)))
    assert CONTROLLER_ID in image.registrations
    assert not image.registrations.counts_for_upgrades(CONTROLLER_ID)
