"""Tests replaying the records of broker registrations.

`take_snapshot` replays its arguments into a new image, and returns the records of that image's snapshot. `build_broker`
registers a fenced broker with the log directories DIR_1 and DIR_2.
"""

from __future__ import annotations

import pytest

from kafkaproto.kraft.metadata.record_versions import record_version
from kafkaproto.messages import (
    BrokerRegistrationChangeRecord,
    FenceBrokerRecord,
    RegisterBrokerRecord,
    UnfenceBrokerRecord,
    UnregisterBrokerRecord,
)
from kafkaproto.protocol.levels import (
    CONTROLLED_SHUTDOWN_LEVEL,
    CORDONED_LOG_DIRS_LEVEL,
    DIRECTORY_ASSIGNMENT_LEVEL,
    MIGRATION_LEVEL,
)
from tests.mock.kraft.metadata.snapshots import (
    BROKER_EPOCH,
    BROKER_ID,
    DIR_1,
    DIR_2,
    build_broker,
    build_broker_change,
    take_snapshot,
)

FENCE = 1
"""The value of ``fenced`` by which a BrokerRegistrationChangeRecord fences a broker."""
UNFENCE = -1


@pytest.mark.parametrize(
    ("record", "changed_fields"),
    [
        pytest.param(build_broker(cordoned_log_dirs=[DIR_1]), {"cordoned_log_dirs": [DIR_1]}, id="new registration"),
        pytest.param(build_broker_change(fenced=UNFENCE), {"fenced": False}, id="unfencing change"),
        pytest.param(
            build_broker_change(in_controlled_shutdown=1), {"in_controlled_shutdown": True}, id="controlled shutdown"
        ),
        pytest.param(
            build_broker_change(cordoned_log_dirs=[]), {"cordoned_log_dirs": []}, id="no cordoned directories"
        ),
        pytest.param(UnfenceBrokerRecord(id=BROKER_ID, epoch=BROKER_EPOCH), {"fenced": False}, id="unfencing record"),
    ],
)
def test_record_updates_the_broker_registration(record, changed_fields) -> None:
    assert take_snapshot(build_broker(), record) == [build_broker(**changed_fields)]


@pytest.mark.parametrize(
    "record", [build_broker_change(fenced=FENCE), FenceBrokerRecord(id=BROKER_ID, epoch=BROKER_EPOCH)]
)
def test_record_fences_the_broker(record) -> None:
    assert take_snapshot(build_broker(fenced=False), record) == [build_broker(fenced=True)]


def test_empty_log_dirs_in_a_change_keep_the_previous_ones() -> None:
    (registration,) = take_snapshot(
        build_broker(), build_broker_change(log_dirs=[DIR_2]), build_broker_change(log_dirs=[])
    )
    assert isinstance(registration, RegisterBrokerRecord)
    assert registration.log_dirs == [DIR_2]


def test_unregistered_broker_is_removed() -> None:
    assert take_snapshot(build_broker(), UnregisterBrokerRecord(broker_id=BROKER_ID)) == []


def test_change_for_an_earlier_epoch_or_unknown_broker_is_ignored() -> None:
    stale_change = BrokerRegistrationChangeRecord(broker_id=BROKER_ID, broker_epoch=BROKER_EPOCH - 1, fenced=UNFENCE)
    stale_unfence = UnfenceBrokerRecord(id=BROKER_ID, epoch=BROKER_EPOCH - 1)
    unknown_broker = UnfenceBrokerRecord(id=BROKER_ID + 1, epoch=BROKER_EPOCH)
    assert take_snapshot(build_broker(), stale_change, stale_unfence, unknown_broker) == [build_broker()]


@pytest.mark.parametrize(
    ("level", "version", "log_dirs", "cordoned_dirs"),
    [
        pytest.param(CONTROLLED_SHUTDOWN_LEVEL, 1, [], None, id="oldest"),
        pytest.param(MIGRATION_LEVEL, 2, [], None, id="before log directories"),
        pytest.param(DIRECTORY_ASSIGNMENT_LEVEL, 3, [DIR_1, DIR_2], None, id="log directories"),
        pytest.param(CORDONED_LOG_DIRS_LEVEL, 4, [DIR_1, DIR_2], [DIR_1], id="cordoned directories"),
    ],
)
def test_broker_record_has_the_version_and_fields_of_the_level(level, version, log_dirs, cordoned_dirs) -> None:
    (registration,) = take_snapshot(build_broker(cordoned_log_dirs=[DIR_1]), level=level)
    assert record_version(registration, level) == version
    assert isinstance(registration, RegisterBrokerRecord)
    assert registration.log_dirs == log_dirs
    assert registration.cordoned_log_dirs == cordoned_dirs
