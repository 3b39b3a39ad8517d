"""Tests the log of a fresh node against what real nodes wrote (kafka-behaviour, §7)."""

from __future__ import annotations

import pytest

from kafkaproto.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import (
    DescribeClusterRequest,
    DescribeClusterResponse,
    FeatureLevelRecord,
    LeaderChangeMessage,
    VotersRecord,
)
from kafkaproto.messages.leader_change_message import Voter
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import RELEASES
from tests.unit.controller.harness import HOST, MV_3_7, PORT, STALE_4_0, Peer, running_controller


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
            ("data", ["BeginTransactionRecord", *["FeatureLevelRecord"] * 6, "ConfigRecord", "EndTransactionRecord"]),
            ("data", ["RegisterControllerRecord"]),
        ]
        assert all(batch.epoch == 1 for batch in peer.controller.log)
        (record,) = [record for record in peer.records if isinstance(record, VotersRecord)]
        (endpoint,) = record.voters[0].endpoints
        assert endpoint.name == "CONTROLLER"
        assert endpoint.host == HOST
        assert endpoint.port == PORT


async def test_static_boot_writes_no_voters_record() -> None:
    async with running_controller(release="4.4", quorum="static", voters=[3000, 3001]) as peer:
        assert _summarize_log(peer)[0] == ("control", ["LeaderChangeMessage"])
        assert peer.records[0] == LeaderChangeMessage(
            leader_id=3000,
            voters=[Voter(voter_id=3000), Voter(voter_id=3001)],
            granting_voters=[Voter(voter_id=3000), Voter(voter_id=3001)],
        )


@pytest.mark.parametrize(
    ("level", "second_batch"),
    [
        (7, ["FeatureLevelRecord"]),
        (12, ["FeatureLevelRecord"]),
        (13, ["BeginTransactionRecord", "FeatureLevelRecord", "EndTransactionRecord"]),
        (15, ["BeginTransactionRecord", "FeatureLevelRecord", "EndTransactionRecord"]),
    ],
)
async def test_transactions_begin_at_level_13(level: int, second_batch: list[str]) -> None:
    """metadata.version 3.6-IV1 (13) is the first whose bootstrap is a transaction, as measured on 4.2.1 and 4.4.0."""
    async with running_controller(release="4.0", metadata_version=level) as peer:
        assert _summarize_log(peer)[1] == ("data", second_batch)


@pytest.mark.parametrize(
    ("level", "last_record"),
    [
        (7, "FeatureLevelRecord"),
        (12, "FeatureLevelRecord"),
        (13, "EndTransactionRecord"),
        (MV_3_7, "RegisterControllerRecord"),
    ],
)
async def test_boot_ends_with_a_registration_only_from_3_7(level: int, last_record: str) -> None:
    async with running_controller(release="4.0", metadata_version=level) as peer:
        assert last_record == peer.records[-1].NAME


@pytest.mark.parametrize(
    ("release", "level", "quorum", "epoch", "finalized"),
    [
        ("4.4", 33, "dynamic", 11, {"kraft.version": 1, "metadata.version": 33, "share.version": 2, "group.version": 1,
                                    "streams.version": 1, "transaction.version": 2,
                                    "eligible.leader.replicas.version": 1}),
        ("4.4", 30, "dynamic", 11, {"kraft.version": 1, "metadata.version": 30, "share.version": 1, "group.version": 1,
                                    "streams.version": 1, "transaction.version": 2,
                                    "eligible.leader.replicas.version": 1}),
        ("4.4", 33, "static", 9, {"metadata.version": 33, "share.version": 2, "group.version": 1, "streams.version": 1,
                                  "transaction.version": 2, "eligible.leader.replicas.version": 1}),
        ("4.4", 25, "static", 5, {"metadata.version": 25, "group.version": 1, "transaction.version": 2}),
        ("4.2", 21, "dynamic", 5, {"kraft.version": 1, "metadata.version": 21}),
        ("4.0", 15, "dynamic", 5, {"kraft.version": 1, "metadata.version": 15}),
    ],
)  # fmt: skip
async def test_finalized_features_match_the_recorded_sessions(
    release: str, level: int, quorum: str, epoch: int, finalized: dict[str, int]
) -> None:
    """A row has the node's options, then the epoch and levels that it reports. A static quorum has no kraft.version."""
    async with running_controller(release=release, metadata_version=level, quorum=quorum, register=[STALE_4_0]) as peer:
        response = await peer.api_versions()
        assert response.finalized_features_epoch == epoch
        assert {feature.name: feature.max_version_level for feature in response.finalized_features} == finalized
        assert all(feature.max_version_level == feature.min_version_level for feature in response.finalized_features)


async def test_stale_registrations_precede_the_nodes_own() -> None:
    async with running_controller(register=[STALE_4_0, "9991=4.2@there.example:9095"]) as peer:
        assert _summarize_log(peer)[2:] == [
            ("data", ["RegisterControllerRecord", "RegisterControllerRecord"]),
            ("data", ["RegisterControllerRecord"]),
        ]


async def test_each_registration_has_its_own_address_release_and_incarnation() -> None:
    async with running_controller(register=[STALE_4_0, "9991=4.2@there.example:9095"]) as peer:
        stale, other, own = (peer.registration(node_id) for node_id in (9990, 9991, 3000))
        assert [(endpoint.host, endpoint.port) for endpoint in stale.end_points] == [("127.0.0.1", 1)]
        assert [(endpoint.host, endpoint.port) for endpoint in other.end_points] == [("there.example", 9095)]
        assert [(endpoint.host, endpoint.port) for endpoint in own.end_points] == [(HOST, PORT)]
        assert stale.features[0].max_supported_version == 25
        assert len({registration.incarnation_id for registration in (stale, other, own)}) == 3


async def test_node_responds_like_a_leaderless_node_before_its_election() -> None:
    async with running_controller(registered=False) as peer:
        response = await peer.api_versions()
        assert response.finalized_features_epoch == -1
        assert response.finalized_features == []
        cluster = await peer.send(
            DescribeClusterResponse, DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=2
        )
        assert cluster.error_code == ErrorCode.UNSUPPORTED_VERSION
        assert await peer.unregister_controller(9990) == ErrorCode.NOT_CONTROLLER
        assert len(peer.controller.log) == 0


@pytest.mark.parametrize("release", RELEASES)
async def test_every_release_boots(release: str) -> None:
    async with running_controller(release=release) as peer:
        assert await peer.list_controller_ids() == [3000]
        levels = [record for record in peer.records if isinstance(record, FeatureLevelRecord)]
        assert levels[0].feature_level == peer.controller.config.facts.latest_production_metadata_version.level


async def test_seed_determines_all_ids() -> None:
    logs = []
    for seed in (1, 1, 2):
        async with running_controller(register=[STALE_4_0], seed=seed) as peer:
            assert len(peer.controller.cluster_id) == 22
            logs.append((peer.controller.cluster_id, list(peer.controller.log)))
    first, same_seed, other_seed = logs
    assert same_seed == first
    assert other_seed != first
