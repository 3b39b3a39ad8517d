"""Tests the order of feature checks, decommissioned controllers, and the records of an update (D2, D17, D19, F).

The expected results were measured on real 4.4.0 controllers, except those of patched nodes.
"""

from __future__ import annotations

import random

import pytest

from kafkaproto.constants import ConfigResourceType, UpgradeType
from kafkaproto.messages import (
    ConfigRecord,
    FeatureLevelRecord,
    KRaftVersionRecord,
    NoOpRecord,
    RegisterControllerRecord,
    UnregisterControllerRecord,
    VotersRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.register_controller_record import ControllerFeature
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, KRAFT_VERSION, METADATA_VERSION, release_facts
from mockcontroller.decisions.features.records import update_batches
from mockcontroller.decisions.features.validation import (
    Cause,
    FeatureContext,
    Rejection,
    Update,
    find_rejections,
    sort_updates,
)
from mockcontroller.decisions.quorum.decommission import mark_decommissioned
from mockcontroller.metadata.image import Image
from mockcontroller.metadata.quorum import Voter
from mockcontroller.metadata.registrations import ControllerRegistration
from tests.unit.decisions.features.contexts import (
    ACTIVE,
    ELR,
    RANGES_4_0,
    RANGES_4_4,
    Ranges,
    build_broker,
    build_context,
    build_controller,
    build_image,
)

RANGES_4_2: Ranges = release_facts("4.2").feature_ranges()
FEATURE_NAMES = [*RANGES_4_4, "nope.version", DECOMMISSION_MARKER]
UPGRADE = UpgradeType.UPGRADE
SAFE_DOWNGRADE = UpgradeType.SAFE_DOWNGRADE
UNSAFE_DOWNGRADE = UpgradeType.UNSAFE_DOWNGRADE
UPGRADE_STEPS = {level: min(level + 1, 33) for level in range(21, 34)}
"""The next metadata.version after each level from 21. The highest level is updated to itself."""


def list_causes(
    context: FeatureContext, *updates: tuple[str, int] | tuple[str, int, int]
) -> list[tuple[str, Cause, int | None]]:
    """Return the feature, cause and node id of each rejection."""
    return [
        (rejection.update.feature, rejection.cause, rejection.node_id)
        for rejection in list_rejections(context, *updates)
    ]


def list_rejections(context: FeatureContext, *updates: tuple[str, int] | tuple[str, int, int]) -> list[Rejection]:
    """Validate updates, each given as a feature, a level and optionally an upgrade type."""
    return list(find_rejections(context, [Update(*update) for update in updates]))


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
def test_f1_valid_update_is_accepted_at_metadata_version_21(feature: str, level: int, upgrade_type: int) -> None:
    assert list_rejections(build_context(build_image(share=1)), (feature, level, upgrade_type)) == []


@pytest.mark.parametrize(
    ("feature", "level", "upgrade_type", "cause"),
    [
        # An unknown upgrade type is reported before anything else.
        ("group.version", 1, 0, Cause.UPGRADE_TYPE),
        ("group.version", -1, 0, Cause.UPGRADE_TYPE),
        ("nope.version", 1, 7, Cause.UPGRADE_TYPE),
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
def test_f1_invalid_update_is_rejected_at_metadata_version_21(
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
    first, *_ = list_rejections(build_context(build_image()), (METADATA_VERSION, 99), ("group.version", 9))
    assert first.update.feature == "group.version"


def test_f1_rejections_are_ordered_by_local_node_brokers_controllers_and_static_voters() -> None:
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


def test_registered_ranges_are_not_normalized() -> None:
    """An inverted range supports nothing, the last of a repeated name wins, and the node's own record is ignored."""
    inverted = build_controller(1, {METADATA_VERSION: (30, 7)})
    repeated = build_controller(2, {METADATA_VERSION: (7, 21)})
    repeated.features.append(
        ControllerFeature(name=METADATA_VERSION, min_supported_version=7, max_supported_version=33)
    )
    context = build_context(build_image(inverted, repeated, build_controller(ACTIVE, RANGES_4_0)))
    assert list_causes(context, (METADATA_VERSION, 29)) == [(METADATA_VERSION, Cause.CONTROLLER, 1)]


def _build_decommissioned(encoding: str, ranges: Ranges, release: str) -> RegisterControllerRecord:
    registration = ControllerRegistration.of(build_controller(9990, ranges))
    return mark_decommissioned(registration, encoding, release_facts(release)).record()


@pytest.mark.parametrize(
    ("encoding", "release", "patched", "passing"),
    [
        ("A", "4.2", True, {METADATA_VERSION, "group.version", "share.version", "streams.version"}),
        ("A", "4.2", False, {"group.version"}),
        ("A", "4.4", False, {"group.version"}),
        ("A+G", "4.2", True, {METADATA_VERSION, "group.version", "share.version", "streams.version"}),
        ("A+G", "4.2", False, {METADATA_VERSION, "group.version", "share.version", "streams.version"}),
        ("A+G", "4.4", False, {METADATA_VERSION, "group.version", "share.version", "streams.version"}),
    ],
)
def test_d16_passing_features_depend_on_encoding_and_patch(
    encoding: str, release: str, patched: bool, passing: set[str]
) -> None:
    """A patched node skips a marked 4.0 controller. An unpatched node checks its ranges, which only A+G widens."""
    context = build_context(build_image(_build_decommissioned(encoding, RANGES_4_0, "4.2")), release, patched=patched)
    levels = {METADATA_VERSION: 29, "group.version": 1, "share.version": 1, "streams.version": 1}
    assert {name for name, level in levels.items() if not list_rejections(context, (name, level))} == passing


def test_d16_record_written_by_4_0_still_blocks_what_4_0_does_not_know() -> None:
    context = build_context(build_image(_build_decommissioned("A+G", RANGES_4_0, "4.0")), "4.2", patched=False)
    assert list_rejections(context, (METADATA_VERSION, 29)) == []
    assert list_causes(context, ("share.version", 1)) == [("share.version", Cause.CONTROLLER, 9990)]


def test_d17_decommissioned_static_voter_blocks_only_a_patched_node() -> None:
    """A patched node waits for it to register; an unpatched one finds the registration."""
    image = build_image(_build_decommissioned("A+G", RANGES_4_0, "4.2"))
    patched = build_context(image, static_voters=(ACTIVE, 9990))
    assert list_causes(patched, ("group.version", 1)) == [("group.version", Cause.NOT_REGISTERED, 9990)]
    unpatched = build_context(image, static_voters=(ACTIVE, 9990), patched=False)
    assert list_rejections(unpatched, ("group.version", 1)) == []


def test_d2_only_a_patched_node_skips_decommissioned_controllers() -> None:
    image = build_image(
        build_controller(9991, RANGES_4_4),
        build_controller(9990, RANGES_4_0, marker=True),
        build_controller(ACTIVE, RANGES_4_4),
    )
    assert build_context(image).skipped() == (9990,)
    assert build_context(image, patched=False).skipped() == ()


@pytest.mark.parametrize("encoding", ["A", "A+G"])
def test_d16_marker_of_4_2_is_honoured_by_patched_4_4_at_every_level(encoding: str) -> None:
    record = _build_decommissioned(encoding, RANGES_4_0, "4.2")
    for level, target in UPGRADE_STEPS.items():
        context = build_context(build_image(record, metadata_version=level))
        assert list_rejections(context, (METADATA_VERSION, target), ("share.version", 1)) == []
        assert context.skipped() == (9990,)


@pytest.mark.parametrize(("encoding", "expected_levels"), [("A", list(range(25, 34))), ("A+G", [])])
def test_d16_only_encoding_a_blocks_unpatched_4_4_from_level_25(encoding: str, expected_levels: list[int]) -> None:
    """Encoding A keeps the ranges of Kafka 4.0, which end at level 25."""
    record = _build_decommissioned(encoding, RANGES_4_0, "4.2")
    blocked_levels = []
    for level, target in UPGRADE_STEPS.items():
        context = build_context(build_image(record, metadata_version=level), patched=False)
        if list_rejections(context, (METADATA_VERSION, target)):
            blocked_levels.append(level)
    assert blocked_levels == expected_levels


def draw_ranges(rng: random.Random) -> Ranges:
    """Draw feature ranges, which may be inverted. They omit the marker, which the callers add themselves."""
    names = [name for name in rng.sample(FEATURE_NAMES, 5) if name != DECOMMISSION_MARKER]
    return {name: (rng.randrange(9), rng.randrange(35)) for name in names}


def draw_registrations(rng: random.Random, extra_ranges: Ranges) -> list[Message]:
    """Draw three controllers and up to two brokers, all with ids below 10."""
    controllers = []
    for node_id in rng.sample(range(10), 3):
        ranges = rng.choice([RANGES_4_0, RANGES_4_2, RANGES_4_4, extra_ranges])
        controllers.append(build_controller(node_id, ranges, marker=rng.random() < 0.2))
    brokers = [build_broker(node_id, rng.choice([RANGES_4_2, RANGES_4_4])) for node_id in range(rng.randrange(3))]
    return [*controllers, *brokers]


def draw_updates(rng: random.Random) -> list[Update]:
    upgrade_types = [UPGRADE, UPGRADE, UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE]
    return [Update(name, rng.randrange(-1, 35), rng.choice(upgrade_types)) for name in rng.sample(FEATURE_NAMES, 3)]


def test_d19_decommissioned_controller_is_equivalent_to_an_unregistered_one(seed: int) -> None:
    """Uses random registrations and updates. The controller, 77, is never in the static voter list."""
    rng = random.Random(seed)
    for _ in range(300):
        ranges = draw_ranges(rng)
        base = [*draw_registrations(rng, ranges), build_controller(77, ranges)]
        level = rng.choice([14, 15, 21, 25, 33])
        with_marked = build_image(*base, build_controller(77, ranges, marker=True), metadata_version=level)
        with_deleted = build_image(*base, UnregisterControllerRecord(controller_id=77), metadata_version=level)
        static = tuple(rng.sample(range(10), 2)) if rng.random() < 0.5 else ()
        updates = draw_updates(rng)

        if_marked = find_rejections(build_context(with_marked, static_voters=static), updates)
        if_deleted = find_rejections(build_context(with_deleted, static_voters=static), updates)
        assert list(if_marked) == list(if_deleted)


def list_batches(image: Image, *updates: tuple[str, int] | tuple[str, int, int]) -> list[list[Message]]:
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
    assert list_batches(build_image(), (METADATA_VERSION, 21)) == [[_build_level(METADATA_VERSION, level=21)]]


def test_request_without_updates_writes_nothing() -> None:
    assert list_batches(build_image()) == []


def test_equal_kraft_version_is_a_no_op_for_upgrades_only() -> None:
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
    assert list_batches(unconfigured, (ELR, 1)) == [[_build_min_isr("", "1"), _build_level(ELR, level=1)]]


def test_enabling_elr_deletes_only_per_broker_min_insync_replicas() -> None:
    """KIP-966 requires the same value at every broker."""
    configured = build_image(
        _build_min_isr("", "2"),
        _build_min_isr("1", "3"),
        ConfigRecord(resource_type=ConfigResourceType.BROKER, resource_name="2", name="log.cleaner.threads", value="1"),
        ConfigRecord(resource_type=ConfigResourceType.TOPIC, resource_name="t", name="min.insync.replicas", value="2"),
        metadata_version=23,
    )
    assert list_batches(configured, (ELR, 1)) == [[_build_min_isr("1", None), _build_level(ELR, level=1)]]


def test_disabling_elr_changes_no_config() -> None:
    assert list_batches(build_image(metadata_version=23), (ELR, 0, SAFE_DOWNGRADE)) == [[_build_level(ELR, level=0)]]
