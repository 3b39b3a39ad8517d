"""Tests how feature validation treats a decommissioned controller (D2, D16, D17, D19).

Decommissioning adds a marker to the controller's registration. A patched node skips such a registration. An unpatched
node (Apache Kafka) checks its ranges as usual; those results were measured on real 4.4.0 controllers.

Unless a test says otherwise, a patched 4.4 node validates at metadata.version 21. It supports levels up to 33.

Requirement ids, such as D2, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import random

import pytest

from kafkaproto.common.constants import UpgradeType
from kafkaproto.kraft.controller_rules.decommission import mark_decommissioned
from kafkaproto.kraft.controller_rules.features import Cause, FeatureContext, Update, find_rejections
from kafkaproto.kraft.metadata.registrations import ControllerRegistration
from kafkaproto.messages import (
    RegisterControllerRecord,
    UnregisterControllerRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, METADATA_VERSION, release_facts
from tests.support.kraft.contexts import (
    ACTIVE,
    RANGES_4_0,
    RANGES_4_4,
    Ranges,
    build_broker,
    build_context,
    build_controller,
    build_image,
    list_causes,
    list_rejections,
)

RANGES_4_2: Ranges = release_facts("4.2").feature_ranges()
FEATURE_NAMES = [*RANGES_4_4, "nope.version", DECOMMISSION_MARKER]
UPGRADE = UpgradeType.UPGRADE
SAFE_DOWNGRADE = UpgradeType.SAFE_DOWNGRADE
UNSAFE_DOWNGRADE = UpgradeType.UNSAFE_DOWNGRADE
UPGRADE_STEPS = {level: min(level + 1, 33) for level in range(21, 34)}
"""The next metadata.version after each level from 21. The highest level is updated to itself."""
MARKER_ONLY = "A"
"""The encoding that adds the marker and keeps the controller's feature ranges."""
WIDENED_RANGES = "A+G"
"""The encoding that also widens the range of every feature that the writing release knows."""
LEVELS_OF_4_2 = {METADATA_VERSION: 29, "group.version": 1, "share.version": 1, "streams.version": 1}
"""Of these levels, Kafka 4.0 supports only that of group.version."""


def build_decommissioned(encoding: str, *, written_by: str) -> RegisterControllerRecord:
    """Build the registration of the Kafka 4.0 controller 9990, as the release ``written_by`` marks it."""
    registration = ControllerRegistration.of(build_controller(9990, RANGES_4_0))
    return mark_decommissioned(registration, encoding, release_facts(written_by)).record()


def find_accepted_features(context: FeatureContext) -> set[str]:
    """Return the features that can be upgraded to their level in ``LEVELS_OF_4_2``."""
    return {name for name, level in LEVELS_OF_4_2.items() if not list_rejections(context, (name, level))}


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


@pytest.mark.parametrize("encoding", [MARKER_ONLY, WIDENED_RANGES])
def test_decommissioned_controller_blocks_nothing_at_a_patched_node(encoding: str) -> None:
    image = build_image(build_decommissioned(encoding, written_by="4.2"))
    assert find_accepted_features(build_context(image, release="4.2", patched=True)) == set(LEVELS_OF_4_2)


@pytest.mark.parametrize("release", ["4.2", "4.4"])
def test_unpatched_node_ignores_the_marker_and_checks_the_ranges(release: str) -> None:
    image = build_image(build_decommissioned(MARKER_ONLY, written_by="4.2"))
    assert find_accepted_features(build_context(image, release, patched=False)) == {"group.version"}


@pytest.mark.parametrize("release", ["4.2", "4.4"])
def test_widened_ranges_block_nothing_at_an_unpatched_node(release: str) -> None:
    image = build_image(build_decommissioned(WIDENED_RANGES, written_by="4.2"))
    assert find_accepted_features(build_context(image, release, patched=False)) == set(LEVELS_OF_4_2)


def test_record_written_by_4_0_still_blocks_what_4_0_does_not_know() -> None:
    image = build_image(build_decommissioned(WIDENED_RANGES, written_by="4.0"))
    context = build_context(image, release="4.2", patched=False)
    assert list_rejections(context, (METADATA_VERSION, 29)) == []
    assert list_causes(context, ("share.version", 1)) == [("share.version", Cause.CONTROLLER, 9990)]


def test_decommissioned_static_voter_blocks_only_a_patched_node() -> None:
    """A patched node waits for it to register; an unpatched one finds the registration."""
    image = build_image(build_decommissioned(WIDENED_RANGES, written_by="4.2"))
    patched = build_context(image, static_voters=(ACTIVE, 9990))
    assert list_causes(patched, ("group.version", 1)) == [("group.version", Cause.NOT_REGISTERED, 9990)]
    unpatched = build_context(image, static_voters=(ACTIVE, 9990), patched=False)
    assert list_rejections(unpatched, ("group.version", 1)) == []


def test_only_a_patched_node_skips_decommissioned_controllers() -> None:
    image = build_image(
        build_controller(9991, RANGES_4_4),
        build_controller(9990, RANGES_4_0, marker=True),
        build_controller(ACTIVE, RANGES_4_4),
    )
    assert build_context(image).skipped() == (9990,)
    assert build_context(image, patched=False).skipped() == ()


@pytest.mark.parametrize("encoding", [MARKER_ONLY, WIDENED_RANGES])
def test_marker_of_4_2_is_honoured_by_patched_4_4_at_every_level(encoding: str) -> None:
    record = build_decommissioned(encoding, written_by="4.2")
    for level, target in UPGRADE_STEPS.items():
        context = build_context(build_image(record, metadata_version=level))
        assert list_rejections(context, (METADATA_VERSION, target), ("share.version", 1)) == []
        assert context.skipped() == (9990,)


@pytest.mark.parametrize(("encoding", "expected_levels"), [(MARKER_ONLY, list(range(25, 34))), (WIDENED_RANGES, [])])
def test_unpatched_4_4_is_blocked_from_level_25_unless_the_ranges_are_widened(
    encoding: str, expected_levels: list[int]
) -> None:
    """The marker alone keeps the ranges of Kafka 4.0, which end at level 25."""
    record = build_decommissioned(encoding, written_by="4.2")
    blocked_levels = []
    for level, target in UPGRADE_STEPS.items():
        context = build_context(build_image(record, metadata_version=level), patched=False)
        if list_rejections(context, (METADATA_VERSION, target)):
            blocked_levels.append(level)
    assert blocked_levels == expected_levels


def test_decommissioned_controller_is_equivalent_to_an_unregistered_one(seed: int) -> None:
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
