"""Tests the log of a fresh node against what real nodes wrote (docs/dev/kafka-behaviour.md, section 7).

The log starts with the control batch of the election. The bootstrap batch and the controller registrations follow.
"""

from __future__ import annotations

import pytest

from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.kraft.controller_rules.release_changes import MINIMUM_LEVEL
from kafkaproto.messages import (
    DescribeClusterRequest,
    DescribeClusterResponse,
    FeatureLevelRecord,
    LeaderChangeMessage,
    VotersRecord,
)
from kafkaproto.messages.leader_change_message import Voter
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import (
    CONTROLLER_REGISTRATION_LEVEL,
    METADATA_TRANSACTIONS_LEVEL,
)
from kafkaproto.protocol.releases import RELEASES
from tests.support.mocks.controller_harness import (
    HOST,
    MV_3_7,
    MV_4_4,
    PORT,
    STALE_4_0,
    STALE_ID,
    Peer,
    running_controller,
)

NODE_ID = 3000
"""The default node id."""
OTHER_VOTER_ID = 3001
SECOND_STALE_ID = 9991
TWO_STALE_CONTROLLERS = [STALE_4_0, f"{SECOND_STALE_ID}=4.2@there.example:9095"]
PLACEHOLDER_ADDRESS = ("127.0.0.1", 1)
"""The address of a registration for which the option ``register`` gives none."""
FIRST_EPOCH = 1
UNKNOWN_FEATURES_EPOCH = -1
BASE64_UUID_LENGTH = 22

# The highest levels of metadata.version in these releases.
MV_3_9 = 21
MV_4_0 = 25
MV_4_3 = 30

FEATURES_4_4 = {
    "metadata.version": MV_4_4,
    "share.version": 2,
    "group.version": 1,
    "streams.version": 1,
    "transaction.version": 2,
    "eligible.leader.replicas.version": 1,
}
"""The features that a fresh 4.4 node finalizes with a FeatureLevelRecord."""


def _summarize_log(peer: Peer) -> list[tuple[str, list[str]]]:
    """Return the kind of each batch, with the names of its records."""
    summary = []
    for batch in peer.controller.log:
        kind = "control" if batch.control else "data"
        summary.append((kind, [record.message.NAME for record in batch.records]))
    return summary


async def test_dynamic_boot_writes_the_batches_of_kafka_4_4() -> None:
    async with running_controller(release="4.4") as peer:
        assert _summarize_log(peer) == [
            ("control", ["LeaderChangeMessage", "KRaftVersionRecord", "VotersRecord"]),
            (
                "data",
                [
                    "BeginTransactionRecord",
                    *["FeatureLevelRecord"] * len(FEATURES_4_4),
                    "ConfigRecord",
                    "EndTransactionRecord",
                ],
            ),
            ("data", ["RegisterControllerRecord"]),
        ]
        assert all(batch.epoch == FIRST_EPOCH for batch in peer.controller.log)
        (record,) = [record for record in peer.records if isinstance(record, VotersRecord)]
        (endpoint,) = record.voters[0].endpoints
        assert endpoint.name == "CONTROLLER"
        assert endpoint.host == HOST
        assert endpoint.port == PORT


async def test_static_boot_writes_no_voters_record() -> None:
    async with running_controller(release="4.4", quorum="static", voters=[NODE_ID, OTHER_VOTER_ID]) as peer:
        election, *_ = _summarize_log(peer)
        assert election == ("control", ["LeaderChangeMessage"])
        assert peer.records[0] == LeaderChangeMessage(
            leader_id=NODE_ID,
            voters=[Voter(voter_id=NODE_ID), Voter(voter_id=OTHER_VOTER_ID)],
            granting_voters=[Voter(voter_id=NODE_ID), Voter(voter_id=OTHER_VOTER_ID)],
        )


@pytest.mark.parametrize(
    ("level", "bootstrap_records"),
    [
        (MINIMUM_LEVEL, ["FeatureLevelRecord"]),
        (METADATA_TRANSACTIONS_LEVEL - 1, ["FeatureLevelRecord"]),
        (METADATA_TRANSACTIONS_LEVEL, ["BeginTransactionRecord", "FeatureLevelRecord", "EndTransactionRecord"]),
        (CONTROLLER_REGISTRATION_LEVEL, ["BeginTransactionRecord", "FeatureLevelRecord", "EndTransactionRecord"]),
    ],
)
async def test_transactions_begin_at_level_13(level: int, bootstrap_records: list[str]) -> None:
    """metadata.version 3.6-IV1 (13) is the first whose bootstrap is a transaction, as measured on 4.2.1 and 4.4.0."""
    async with running_controller(release="4.0", metadata_version=level) as peer:
        _election, bootstrap, *_ = _summarize_log(peer)
        assert bootstrap == ("data", bootstrap_records)


@pytest.mark.parametrize(
    ("level", "last_record"),
    [
        (MINIMUM_LEVEL, "FeatureLevelRecord"),
        (METADATA_TRANSACTIONS_LEVEL - 1, "FeatureLevelRecord"),
        (METADATA_TRANSACTIONS_LEVEL, "EndTransactionRecord"),
        (CONTROLLER_REGISTRATION_LEVEL, "RegisterControllerRecord"),
    ],
)
async def test_boot_ends_with_a_registration_only_from_3_7(level: int, last_record: str) -> None:
    async with running_controller(release="4.0", metadata_version=level) as peer:
        assert last_record == peer.records[-1].NAME


@pytest.mark.parametrize(
    ("release", "level", "quorum", "epoch", "finalized"),
    [
        pytest.param("4.4", MV_4_4, "dynamic", 11, FEATURES_4_4 | {"kraft.version": 1}, id="latest level"),
        pytest.param(
            "4.4",
            MV_4_3,
            "dynamic",
            11,
            FEATURES_4_4 | {"kraft.version": 1, "metadata.version": MV_4_3, "share.version": 1},
            id="level of 4.3 has a lower share.version",
        ),
        pytest.param("4.4", MV_4_4, "static", 9, FEATURES_4_4, id="static quorum has no kraft.version"),
        pytest.param(
            "4.4",
            MV_4_0,
            "static",
            5,
            {"metadata.version": MV_4_0, "group.version": 1, "transaction.version": 2},
            id="level of 4.0 has fewer features",
        ),
        pytest.param("4.2", MV_3_9, "dynamic", 5, {"kraft.version": 1, "metadata.version": MV_3_9}, id="level of 3.9"),
        pytest.param("4.0", MV_3_7, "dynamic", 5, {"kraft.version": 1, "metadata.version": MV_3_7}, id="level of 3.7"),
    ],
)
async def test_finalized_features_match_the_recorded_sessions(
    release: str, level: int, quorum: str, epoch: int, finalized: dict[str, int]
) -> None:
    """The features' epoch is the last offset of the bootstrap batch, so it depends on the number of records."""
    async with running_controller(release=release, metadata_version=level, quorum=quorum, register=[STALE_4_0]) as peer:
        response = await peer.api_versions()
        assert response.finalized_features_epoch == epoch
        assert {feature.name: feature.max_version_level for feature in response.finalized_features} == finalized
        assert all(feature.max_version_level == feature.min_version_level for feature in response.finalized_features)


async def test_stale_registrations_precede_the_nodes_own() -> None:
    async with running_controller(register=TWO_STALE_CONTROLLERS) as peer:
        _election, _bootstrap, *registrations = _summarize_log(peer)
        assert registrations == [
            ("data", ["RegisterControllerRecord", "RegisterControllerRecord"]),
            ("data", ["RegisterControllerRecord"]),
        ]


async def test_each_registration_has_its_own_address_release_and_incarnation() -> None:
    async with running_controller(register=TWO_STALE_CONTROLLERS) as peer:
        stale, other, own = (peer.registration(node_id) for node_id in (STALE_ID, SECOND_STALE_ID, NODE_ID))
        assert [(endpoint.host, endpoint.port) for endpoint in stale.end_points] == [PLACEHOLDER_ADDRESS]
        assert [(endpoint.host, endpoint.port) for endpoint in other.end_points] == [("there.example", 9095)]
        assert [(endpoint.host, endpoint.port) for endpoint in own.end_points] == [(HOST, PORT)]
        metadata_version, *_other_features = stale.features
        assert metadata_version.max_supported_version == MV_4_0
        assert len({registration.incarnation_id for registration in (stale, other, own)}) == 3


async def test_node_responds_like_a_leaderless_node_before_its_election() -> None:
    async with running_controller(registered=False) as peer:
        response = await peer.api_versions()
        assert response.finalized_features_epoch == UNKNOWN_FEATURES_EPOCH
        assert response.finalized_features == []
        cluster = await peer.send(
            DescribeClusterResponse, DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=2
        )
        assert cluster.error_code == ErrorCode.UNSUPPORTED_VERSION
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NOT_CONTROLLER
        assert len(peer.controller.log) == 0


@pytest.mark.parametrize("release", RELEASES)
async def test_every_release_boots(release: str) -> None:
    async with running_controller(release=release) as peer:
        assert await peer.list_controller_ids() == [NODE_ID]
        levels = [record for record in peer.records if isinstance(record, FeatureLevelRecord)]
        assert levels[0].feature_level == peer.controller.config.facts.latest_production_metadata_version.level


async def test_seed_determines_all_ids() -> None:
    logs = []
    for seed in (1, 1, 2):
        async with running_controller(register=[STALE_4_0], seed=seed) as peer:
            assert len(peer.controller.cluster_id) == BASE64_UUID_LENGTH
            logs.append((peer.controller.cluster_id, list(peer.controller.log)))
    first, same_seed, other_seed = logs
    assert same_seed == first
    assert other_seed != first
