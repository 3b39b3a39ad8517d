"""Tests which feature updates are rejected, and in which order, as measured on real 4.4.0 controllers.

Unless a test says otherwise, metadata.version is 21 and other features are at 0. The active controller, ``ACTIVE``,
runs Kafka 4.4, which supports metadata.version 7 to 33. Kafka 4.0 supports 7 to 25.

``Cause.LOCAL`` means that the active controller lacks the level, and ``Cause.WAY_BACK`` an impossible downgrade.
"""

from __future__ import annotations

import pytest

from kafkaproto.common.constants import UpgradeType
from kafkaproto.kraft.controller_rules.features import Cause, Update, sort_updates
from kafkaproto.messages import (
    KRaftVersionRecord,
)
from kafkaproto.messages.register_controller_record import ControllerFeature
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, KRAFT_VERSION, METADATA_VERSION
from tests.support.kraft.contexts import (
    ACTIVE,
    ELR,
    RANGES_4_0,
    build_broker,
    build_context,
    build_controller,
    build_image,
    list_causes,
    list_rejections,
)

UPGRADE = UpgradeType.UPGRADE
SAFE_DOWNGRADE = UpgradeType.SAFE_DOWNGRADE
UNSAFE_DOWNGRADE = UpgradeType.UNSAFE_DOWNGRADE
UNKNOWN_TYPE = 0
OUT_OF_RANGE_TYPE = 7


@pytest.mark.parametrize(
    ("feature", "level", "upgrade_type"),
    [
        pytest.param("group.version", 1, UPGRADE, id="upgrade"),
        pytest.param("share.version", 0, SAFE_DOWNGRADE, id="downgrade"),
        pytest.param("share.version", 1, UNSAFE_DOWNGRADE, id="same level"),
        pytest.param(METADATA_VERSION, 21, UPGRADE, id="upgrade to the same metadata.version"),
        pytest.param(METADATA_VERSION, 21, UNSAFE_DOWNGRADE, id="downgrade to the same metadata.version"),
        pytest.param(METADATA_VERSION, 33, UPGRADE, id="highest metadata.version"),
        pytest.param(METADATA_VERSION, 20, SAFE_DOWNGRADE, id="previous metadata.version"),
        pytest.param(METADATA_VERSION, 17, SAFE_DOWNGRADE, id="lowest metadata.version of the same format"),
        pytest.param(KRAFT_VERSION, 1, UPGRADE, id="higher kraft.version"),
        pytest.param(KRAFT_VERSION, 0, SAFE_DOWNGRADE, id="same kraft.version"),
    ],
)
def test_valid_update_is_accepted_at_metadata_version_21(feature: str, level: int, upgrade_type: int) -> None:
    assert list_rejections(build_context(build_image(share=1)), (feature, level, upgrade_type)) == []


@pytest.mark.parametrize(
    ("feature", "level", "upgrade_type", "cause"),
    [
        # An unknown upgrade type is reported before anything else.
        ("group.version", 1, UNKNOWN_TYPE, Cause.UPGRADE_TYPE),
        ("group.version", -1, UNKNOWN_TYPE, Cause.UPGRADE_TYPE),
        ("nope.version", 1, OUT_OF_RANGE_TYPE, Cause.UPGRADE_TYPE),
        # Levels and features that this controller does not support.
        ("group.version", -1, UPGRADE, Cause.LEVEL),
        ("group.version", 2, UPGRADE, Cause.LOCAL),
        ("nope.version", 1, UPGRADE, Cause.LOCAL),
        ("", 1, UPGRADE, Cause.LOCAL),
        ("nope.version", 0, UPGRADE, Cause.UNKNOWN_FEATURE),
        (DECOMMISSION_MARKER, 1, UPGRADE, Cause.LOCAL),
        (DECOMMISSION_MARKER, 0, UNSAFE_DOWNGRADE, Cause.UNKNOWN_FEATURE),
        # The upgrade type must match the direction, unless the level stays. share.version starts at 1.
        ("group.version", 1, SAFE_DOWNGRADE, Cause.DIRECTION),
        ("group.version", 1, UNSAFE_DOWNGRADE, Cause.DIRECTION),
        ("share.version", 0, UPGRADE, Cause.DIRECTION),
        # This controller supports metadata.version 7 to 33.
        (METADATA_VERSION, 34, UPGRADE, Cause.LOCAL),
        (METADATA_VERSION, 6, SAFE_DOWNGRADE, Cause.LOCAL),
        (METADATA_VERSION, 0, SAFE_DOWNGRADE, Cause.LOCAL),
        (METADATA_VERSION, 20, UPGRADE, Cause.DIRECTION),
        (METADATA_VERSION, 22, SAFE_DOWNGRADE, Cause.DIRECTION),
        # A downgrade cannot undo level 17, which changed the metadata format.
        (METADATA_VERSION, 16, SAFE_DOWNGRADE, Cause.WAY_BACK),
        (METADATA_VERSION, 16, UNSAFE_DOWNGRADE, Cause.WAY_BACK),
        # This controller supports kraft.version 0 and 1.
        (KRAFT_VERSION, 2, UPGRADE, Cause.LOCAL),
        # ELR requires metadata.version 23.
        (ELR, 1, UPGRADE, Cause.DEPENDENCY),
    ],
)
def test_invalid_update_is_rejected_at_metadata_version_21(
    feature: str, level: int, upgrade_type: int, cause: Cause
) -> None:
    rejections = list_rejections(build_context(build_image(share=1)), (feature, level, upgrade_type))
    assert [rejection.cause for rejection in rejections] == [cause]


@pytest.mark.parametrize("upgrade_type", [SAFE_DOWNGRADE, UNSAFE_DOWNGRADE])
def test_kraft_version_cannot_be_downgraded(upgrade_type: int) -> None:
    image = build_image()
    image.quorum.set_kraft_version(KRaftVersionRecord(kraft_version=1))
    causes = list_causes(build_context(image), (KRAFT_VERSION, 0, upgrade_type))
    assert causes == [(KRAFT_VERSION, Cause.WAY_BACK, None)]
    assert list_causes(build_context(image), (KRAFT_VERSION, 0, UPGRADE)) == [(KRAFT_VERSION, Cause.DIRECTION, None)]


@pytest.mark.parametrize(("metadata_version", "causes"), [(22, [Cause.DEPENDENCY]), (23, [])])
def test_dependency_may_be_among_the_updates(metadata_version: int, causes: list[Cause]) -> None:
    """ELR requires metadata.version 23."""
    rejections = list_rejections(build_context(build_image()), (ELR, 1), (METADATA_VERSION, metadata_version))
    assert [rejection.cause for rejection in rejections] == causes


@pytest.mark.parametrize("level", [6, 0, -1])
def test_invalid_metadata_version_is_first_reported_as_a_missing_dependency(level: int) -> None:
    """As in 4.4.0, any level from 1 depends on the lowest metadata.version, and group.version is checked first."""
    first, *_ = list_rejections(build_context(build_image()), ("group.version", 1), (METADATA_VERSION, level))
    assert first.update.feature == "group.version"
    assert first.cause == Cause.DEPENDENCY
    assert first.needs == (METADATA_VERSION, 7)


def test_last_update_of_a_repeated_feature_wins() -> None:
    context = build_context(build_image())
    assert list_causes(context, ("group.version", 9), ("group.version", 1)) == []
    assert list_causes(context, ("group.version", 1), ("group.version", 9)) == [("group.version", Cause.LOCAL, ACTIVE)]


def test_updates_are_checked_in_the_order_of_kafkas_hash_map() -> None:
    """The order decides which error is reported. Names in one bucket keep the order of the request."""
    names = [
        ELR,
        "transaction.version",
        "streams.version",
        METADATA_VERSION,
        "share.version",
        KRAFT_VERSION,
        "group.version",
    ]
    assert [update.feature for update in sort_updates(Update(name, level=1) for name in names)] == [
        "group.version",
        "kraft.version",
        "metadata.version",
        "share.version",
        "streams.version",
        "transaction.version",
        ELR,
    ]


def test_first_rejection_follows_kafkas_order_instead_of_the_requests() -> None:
    first, *_ = list_rejections(build_context(build_image()), (METADATA_VERSION, 99), ("group.version", 9))
    assert first.update.feature == "group.version"


def test_rejections_are_ordered_by_local_node_brokers_controllers_and_static_voters() -> None:
    """All rejections are found, and the response reports the first."""
    image = build_image(
        build_controller(9990, RANGES_4_0),
        build_controller(9000, RANGES_4_0),
        build_broker(7, RANGES_4_0),
        build_broker(5, RANGES_4_0, fenced=False),
    )
    context = build_context(image, static_voters=(ACTIVE, 3002, 3001))
    assert list_causes(context, (METADATA_VERSION, 29)) == [
        (METADATA_VERSION, Cause.BROKER, 5),
        (METADATA_VERSION, Cause.BROKER, 7),
        (METADATA_VERSION, Cause.CONTROLLER, 9000),
        (METADATA_VERSION, Cause.CONTROLLER, 9990),
        (METADATA_VERSION, Cause.NOT_REGISTERED, 3001),
        (METADATA_VERSION, Cause.NOT_REGISTERED, 3002),
    ]
    broker_rejection, *_ = list_rejections(context, (METADATA_VERSION, 29))
    assert broker_rejection.supported == RANGES_4_0[METADATA_VERSION] == (7, 25)

    # Not even the local node supports level 34.
    first_cause, *_ = list_causes(context, (METADATA_VERSION, 34))
    assert first_cause == (METADATA_VERSION, Cause.LOCAL, ACTIVE)


@pytest.mark.parametrize(("level", "causes"), [(14, []), (15, [Cause.CONTROLLER, Cause.NOT_REGISTERED])])
def test_controllers_and_static_voters_are_checked_from_metadata_version_15(level: int, causes: list[Cause]) -> None:
    """Controllers cannot register below that level, so an earlier check would block every static quorum."""
    image = build_image(build_controller(9990, RANGES_4_0), metadata_version=level)
    context = build_context(image, static_voters=(ACTIVE, 1))
    assert [rejection.cause for rejection in list_rejections(context, (METADATA_VERSION, 29))] == causes


def test_unlisted_feature_is_supported_only_at_level_0() -> None:
    context = build_context(build_image(build_controller(9990, {}), build_broker(1, {}), share=1))
    assert [rejection.node_id for rejection in list_rejections(context, ("share.version", 1))] == [1, 9990]
    assert list_rejections(context, ("share.version", 0, SAFE_DOWNGRADE)) == []


def test_inverted_range_supports_no_level() -> None:
    context = build_context(build_image(build_controller(1, {METADATA_VERSION: (30, 7)})))
    assert list_causes(context, (METADATA_VERSION, 29)) == [(METADATA_VERSION, Cause.CONTROLLER, 1)]


def test_last_range_of_a_feature_that_is_registered_twice_applies() -> None:
    controller = build_controller(2, {METADATA_VERSION: (7, 21)})
    wider_range = ControllerFeature(name=METADATA_VERSION, min_supported_version=7, max_supported_version=33)
    controller.features.append(wider_range)
    assert list_causes(build_context(build_image(controller)), (METADATA_VERSION, 29)) == []


def test_active_controller_ignores_its_own_outdated_registration() -> None:
    context = build_context(build_image(build_controller(ACTIVE, RANGES_4_0)))
    assert list_causes(context, (METADATA_VERSION, 29)) == []
