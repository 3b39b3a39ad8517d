"""The contents and bytes of a registration that is marked as decommissioned.

Encoding A only appends the marker. A+G also widens the range of every feature that the writing release knows.
Requirement ids (such as d12) refer to docs/dev/requirements.md.
"""

import uuid

import pytest

import kafkaproto
from kafkaproto.kraft.controller_rules.decommission import mark_decommissioned
from kafkaproto.kraft.metadata.registrations import ControllerRegistration, Endpoint, FeatureRange
from kafkaproto.messages import ControllerRegistrationRequest
from kafkaproto.messages.controller_registration_request import Feature, Listener
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, release_facts
from tests.support.mocks.controller_harness import STALE_ID, build_controller_registration, running_controller

INCARNATION = uuid.UUID("00112233-4455-6677-8899-aabbccddeeff")
HIGHEST_LEVEL = 32767
SSL = 1

MARKER = FeatureRange("__decommissioned_controller", lowest=1, highest=1)
FEATURES_OF_4_0 = (
    FeatureRange("metadata.version", lowest=7, highest=25),
    FeatureRange("kraft.version", lowest=0, highest=1),
    FeatureRange("transaction.version", lowest=0, highest=2),
    FeatureRange("group.version", lowest=0, highest=1),
    FeatureRange("eligible.leader.replicas.version", lowest=0, highest=1),
)
WIDENED_BY_4_0 = tuple(FeatureRange(feature.name, feature.lowest, HIGHEST_LEVEL) for feature in FEATURES_OF_4_0)
WIDENED_SINCE_4_1 = (
    *WIDENED_BY_4_0,
    FeatureRange("share.version", lowest=0, highest=HIGHEST_LEVEL),
    FeatureRange("streams.version", lowest=0, highest=HIGHEST_LEVEL),
)
UNUSUAL_FEATURES = (
    FeatureRange("group.version", lowest=0, highest=1),
    FeatureRange("of.the.future", lowest=3, highest=5),
    FeatureRange("metadata.version", lowest=7, highest=30),
    FeatureRange("of.the.future", lowest=4, highest=6),
    FeatureRange("metadata.version", lowest=7, highest=31),
)

BYTES_BEFORE_FEATURES = "0000270600112233445566778899aabbccddeeff{:02x}020b434f4e54524f4c4c455202682385000100"
"""Version 0 of the record from `build_registration`, up to its features, with a place for ZkMigrationReady."""


def build_registration(features):
    endpoint = Endpoint("CONTROLLER", "h", 9093, SSL)
    return ControllerRegistration(
        STALE_ID, INCARNATION, zk_migration_ready=True, endpoints=(endpoint,), features=features
    )


def spell_record(features, *, zk_migration_ready=True):
    """Return the expected bytes of the record in hex, without using the codec. Compact lengths have 1 added."""
    no_tagged_fields = "00"
    text = f"{BYTES_BEFORE_FEATURES.format(zk_migration_ready)}{len(features) + 1:02x}"
    for feature in features:
        name = f"{len(feature.name) + 1:02x}{feature.name.encode().hex()}"
        text += f"{name}{feature.lowest:04x}{feature.highest:04x}{no_tagged_fields}"
    return text + no_tagged_fields


def encode_record(record):
    return kafkaproto.encode(record, version=0).hex()


def test_unmarked_record_has_the_registered_features():
    assert encode_record(build_registration(FEATURES_OF_4_0).record()) == spell_record(FEATURES_OF_4_0)


@pytest.mark.parametrize(
    ("release", "encoding", "features_before_marker"),
    [
        ("4.0", "A", FEATURES_OF_4_0),
        ("4.4", "A", FEATURES_OF_4_0),
        ("4.0", "A+G", WIDENED_BY_4_0),
        ("4.1", "A+G", WIDENED_SINCE_4_1),
        ("4.2", "A+G", WIDENED_SINCE_4_1),
        ("4.3", "A+G", WIDENED_SINCE_4_1),
        ("4.4", "A+G", WIDENED_SINCE_4_1),
    ],
)
def test_d12_marked_record_has_the_writing_releases_features_and_the_marker_last(
    release, encoding, features_before_marker
):
    marked = mark_decommissioned(build_registration(FEATURES_OF_4_0), encoding, release_facts(release))

    assert encode_record(marked.record()) == spell_record([*features_before_marker, MARKER])


def test_d12_repeated_feature_keeps_its_first_position_and_its_last_range():
    marked = mark_decommissioned(build_registration(UNUSUAL_FEATURES), "A", release_facts("4.0"))

    assert list(marked.features) == [
        FeatureRange("group.version", lowest=0, highest=1),
        FeatureRange("of.the.future", lowest=4, highest=6),
        FeatureRange("metadata.version", lowest=7, highest=31),
        FeatureRange(DECOMMISSION_MARKER, lowest=1, highest=1),
    ]


def test_d12_widening_keeps_unknown_features_and_appends_missing_ones():
    marked = mark_decommissioned(build_registration(UNUSUAL_FEATURES), "A+G", release_facts("4.0"))

    assert list(marked.features) == [
        FeatureRange("group.version", lowest=0, highest=HIGHEST_LEVEL),
        FeatureRange("of.the.future", lowest=4, highest=6),
        FeatureRange("metadata.version", lowest=7, highest=HIGHEST_LEVEL),
        FeatureRange("kraft.version", lowest=0, highest=HIGHEST_LEVEL),
        FeatureRange("transaction.version", lowest=0, highest=HIGHEST_LEVEL),
        FeatureRange("eligible.leader.replicas.version", lowest=0, highest=HIGHEST_LEVEL),
        FeatureRange(DECOMMISSION_MARKER, lowest=1, highest=1),
    ]


@pytest.mark.parametrize(("encoding", "features_before_marker"), [("A", FEATURES_OF_4_0), ("A+G", WIDENED_SINCE_4_1)])
async def test_e1_decommissioning_changes_only_the_features_of_a_registration(encoding, features_before_marker):
    request = ControllerRegistrationRequest(
        controller_id=STALE_ID,
        incarnation_id=INCARNATION,
        listeners=[Listener(name="CONTROLLER", host="h", port=9093, security_protocol=SSL)],
        features=[
            Feature(name=feature.name, min_supported_version=feature.lowest, max_supported_version=feature.highest)
            for feature in FEATURES_OF_4_0
        ],
    )
    async with running_controller(release="4.2", encoding=encoding) as peer:
        await peer.reply(request)
        assert encode_record(peer.registration(STALE_ID)) == spell_record(FEATURES_OF_4_0, zk_migration_ready=False)

        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE

        marked_record = spell_record([*features_before_marker, MARKER], zk_migration_ready=False)
        assert encode_record(peer.registration(STALE_ID)) == marked_record


async def test_d15_patched_node_writes_only_records_that_an_unpatched_node_can_read():
    async with running_controller(release="4.2", register=["9990=4.0", "9991=4.1"]) as peer:
        await peer.reply(build_controller_registration(9992, ("metadata.version", 7, 29)))
        for controller_id in (9990, 9991, 9992):
            assert await peer.unregister_controller(controller_id) == ErrorCode.NONE

    record_names = set()
    for batch in peer.controller.log:
        if not batch.control:
            record_names.update(record.message.NAME for record in batch.records)
    assert record_names == {
        "BeginTransactionRecord",
        "ConfigRecord",
        "EndTransactionRecord",
        "FeatureLevelRecord",
        "RegisterControllerRecord",
    }
