"""Tests the report of the nodes that block an upgrade, each with its role, supported range and remedy.

This is requirement F2 of docs/dev/requirements.md. The cluster is at 3.9-IV0, and the `ACTIVE` controller runs Kafka
4.4. Kafka 4.0 supports metadata.version 7 to 25, and Kafka 4.1 supports 7 to 27, so both block the upgrade to 4.2.
"""

from __future__ import annotations

import logging
import uuid

import pytest

from kafkaproto.kraft.controller_rules.behaviour import VANILLA, Behaviour
from kafkaproto.kraft.controller_rules.features import Cause, FeatureContext, Update
from kafkaproto.kraft.diagnosis.blocker_report import Report, Role
from kafkaproto.kraft.diagnosis.blockers import UpgradeContext, find_blockers
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.messages import KRaftVersionRecord, VotersRecord
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.kraft.contexts import ACTIVE, RANGES_4_0, build_broker, build_context, build_controller, build_image
from tests.support.mocks.controller_harness import running_controller
from tests.support.mocks.feature_requests import update_features

LEVEL_3_9 = 21
LEVEL_4_2 = 29
LEVEL_4_4 = 33
TO_4_2 = [Update("metadata.version", level=LEVEL_4_2)]

UNFENCED_BROKER_ID = 1
FENCED_BROKER_ID = 2
UNREGISTERED_STATIC_VOTER_ID = 7
VOTER_ID = 3001
STALE_ID = 9990
OBSERVER_ID = 9991
DECOMMISSIONED_ID = 9992
VOTER_IDS = frozenset({ACTIVE, VOTER_ID})
DIRECTORY = uuid.UUID("78e39441-8617-3112-8e0b-3d047ed13d57")
REMOVE_VOTER = (
    "kafka-metadata-quorum remove-controller --controller-id 3001 --controller-directory-id eOOUQYYXMRKOCz0EftE9Vw"
)


def is_connected(controller_id: int) -> bool:
    return controller_id == OBSERVER_ID


def build_blocked_cluster(*, patched: bool = True, metadata_version: int = LEVEL_3_9) -> FeatureContext:
    """A cluster with one node of each kind that blocks."""
    image = build_image(
        *(build_controller(node_id, RANGES_4_0) for node_id in (VOTER_ID, STALE_ID, OBSERVER_ID)),
        build_controller(DECOMMISSIONED_ID, RANGES_4_0, marker=True),
        build_broker(UNFENCED_BROKER_ID, RANGES_4_0, fenced=False),
        build_broker(FENCED_BROKER_ID, RANGES_4_0, fenced=True),
        metadata_version=metadata_version,
    )
    image.quorum.set_kraft_version(KRaftVersionRecord(kraft_version=1))
    image.quorum.set_voters(VotersRecord(voters=[Voter(node_id, DIRECTORY).entry() for node_id in (ACTIVE, VOTER_ID)]))
    return build_context(image, static_voters=(ACTIVE, UNREGISTERED_STATIC_VOTER_ID), patched=patched)


def build_report(context: FeatureContext, updates: list[Update] = TO_4_2, behaviour: Behaviour | None = None) -> Report:
    upgrade_context = UpgradeContext(VOTER_IDS, behaviour or Behaviour(), is_connected)
    return find_blockers(context, updates, upgrade_context)


def test_every_blocking_node_is_listed_with_its_role() -> None:
    report = build_report(build_blocked_cluster())
    assert [(obstacle.node_id, obstacle.role) for obstacle in report.obstacles] == [
        (UNFENCED_BROKER_ID, Role.BROKER),
        (FENCED_BROKER_ID, Role.FENCED_BROKER),
        (VOTER_ID, Role.GONE_VOTER),
        (STALE_ID, Role.STALE),
        (OBSERVER_ID, Role.OBSERVER),
        (UNREGISTERED_STATIC_VOTER_ID, Role.STATIC),
    ]
    assert report.skipped == (DECOMMISSIONED_ID,)


def test_each_node_gets_the_remedy_for_its_role() -> None:
    report = build_report(build_blocked_cluster())
    remedies = {obstacle.node_id: obstacle.remedy for obstacle in report.obstacles}
    assert "kafka-cluster unregister --id 2" in remedies[FENCED_BROKER_ID]
    assert remedies[VOTER_ID].endswith(
        f"if it is gone: {REMOVE_VOTER}, then: kafka-cluster decommission-controller --controller-id 3001"
    )
    assert remedies[STALE_ID] == "kafka-cluster decommission-controller --controller-id 9990"
    assert "stop it" in remedies[OBSERVER_ID]
    assert "controller.quorum.voters" in remedies[UNREGISTERED_STATIC_VOTER_ID]


def test_text_has_the_obstacle_count_the_ranges_and_the_skipped_nodes() -> None:
    lines = list(build_report(build_blocked_cluster()).lines())
    assert "blocked by 6 obstacles" in lines[0]
    assert any("controller 9990 supports only level 7 to 25 [stale registration]" in line for line in lines)
    assert "9992" in lines[-1]


def test_node_that_lacks_several_features_gets_one_text() -> None:
    """The structured report still has an obstacle for each feature."""
    updates = [Update("streams.version", level=1), *TO_4_2, Update("share.version", level=1)]
    image = build_image(build_controller(STALE_ID, RANGES_4_0))
    report = build_report(build_context(image), updates)
    assert [obstacle.update.feature for obstacle in report.obstacles] == [
        "metadata.version",
        "share.version",
        "streams.version",
    ]
    (text,) = report.texts()
    assert text == (
        "metadata.version can't be set to level 29: controller 9990 supports only level 7 to 25 [stale registration]; "
        "kafka-cluster decommission-controller --controller-id 9990"
    )


def test_nodes_with_the_same_remedy_share_it() -> None:
    controllers = [build_controller(node_id, RANGES_4_0) for node_id in (9, 99, STALE_ID)]
    (text,) = build_report(build_context(build_image(*controllers))).texts()
    _, _, details = text.partition(": ")
    assert details == (
        "controller 9 supports only level 7 to 25; controller 99 supports only level 7 to 25; "
        "controller 9990 supports only level 7 to 25 [each: stale registration]; "
        "kafka-cluster decommission-controller --controller-id 9; the same for 99, 9990"
    )


def test_running_voter_is_first_advised_to_upgrade() -> None:
    upgrade_context = UpgradeContext(VOTER_IDS, is_connected=lambda node_id: node_id == VOTER_ID)
    report = find_blockers(build_blocked_cluster(), TO_4_2, upgrade_context)
    (voter,) = (obstacle for obstacle in report.obstacles if obstacle.node_id == VOTER_ID)
    assert voter.role == "voter"
    assert voter.remedy.startswith(f"start it with a release that supports the level, or if it is gone: {REMOVE_VOTER}")


def test_json_lists_updates_obstacles_and_skipped_nodes() -> None:
    document = build_report(build_blocked_cluster()).as_json()
    assert document["blocked"] is True
    assert document["updates"] == [{"feature": "metadata.version", "level": LEVEL_4_2}]
    assert document["skipped"] == [{"nodeId": DECOMMISSIONED_ID, "reason": "decommissioned"}]
    assert document["notAudited"] == []
    _broker, _fenced_broker, _voter, stale_registration, *_ = document["obstacles"]
    assert stale_registration == {
        "feature": "metadata.version",
        "level": LEVEL_4_2,
        "cause": "controller",
        "nodeId": STALE_ID,
        "role": "stale registration",
        "supported": {"min": 7, "max": 25},
        "config": None,
        "reason": "controller 9990 supports only level 7 to 25",
        "remedy": "kafka-cluster decommission-controller --controller-id 9990",
    }


@pytest.mark.parametrize(
    ("behaviour", "metadata_version", "command"),
    [
        pytest.param(Behaviour(), LEVEL_4_2, "decommission-controller --controller-id 9990", id="patched"),
        pytest.param(
            Behaviour(escalate=True),
            LEVEL_4_2,
            "decommission-controller --controller-id 9990",
            id="escalating patch, before deletion is possible",
        ),
        pytest.param(
            Behaviour(escalate=True),
            LEVEL_4_4,
            "unregister-controller --id 9990",
            id="escalating patch, once deletion is possible",
        ),
        pytest.param(
            VANILLA, LEVEL_4_4, "unregister-controller --id 9990", id="stock Kafka, once deletion is possible"
        ),
        pytest.param(
            VANILLA, LEVEL_4_2, "--controller-id 9990 --reregister", id="stock Kafka, before deletion is possible"
        ),
    ],
)
def test_remedy_fits_the_behaviour_and_level(behaviour: Behaviour, metadata_version: int, command: str) -> None:
    """A registration can be deleted from 4.4-IV2 on. Before that, it can only be marked as decommissioned."""
    context = build_blocked_cluster(patched=behaviour.patched, metadata_version=metadata_version)
    report = build_report(context, [Update("share.version", level=1)], behaviour)
    assert command in next(obstacle.remedy for obstacle in report.obstacles if obstacle.node_id == STALE_ID)


def test_obstacles_of_feature_rules_have_no_node() -> None:
    """Eligible leader replicas depend on metadata.version 23 (4.0-IV1)."""
    updates = [Update("eligible.leader.replicas.version", level=1), Update("nope.version", level=0)]
    report = build_report(build_context(build_image()), updates)
    assert [(obstacle.as_json()["cause"], obstacle.node_id, obstacle.role) for obstacle in report.obstacles] == [
        (Cause.UNKNOWN_FEATURE, None, None),
        (Cause.DEPENDENCY, None, None),
    ]
    assert "kafka-features upgrade --feature metadata.version=23" in report.obstacles[1].remedy


def test_remedy_is_conditional_if_liveness_is_unknown() -> None:
    upgrade_context = UpgradeContext(frozenset({ACTIVE}))
    image = build_image(build_controller(STALE_ID, RANGES_4_0))
    report = find_blockers(build_context(image), TO_4_2, upgrade_context)
    assert [obstacle.role for obstacle in report.obstacles] == [Role.NO_VOTER]
    assert report.obstacles[0].remedy.startswith("if it is gone: ")


def test_decommissioned_controller_does_not_block() -> None:
    image = build_image(build_controller(DECOMMISSIONED_ID, RANGES_4_0, marker=True))
    report = build_report(build_context(image))
    assert not report.blocked
    assert [*report.lines()] == [
        "update of metadata.version=29: not blocked",
        "controller 9992 is decommissioned and was not asked",
    ]


async def test_mock_logs_every_obstacle_and_skipped_node(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO, "mockcontroller")
    options = {"release": "4.2", "metadata_version": LEVEL_3_9, "register": ["9990=4.0", "9991=4.1", "9992=4.0"]}
    async with running_controller(options, is_connected=is_connected) as peer:
        await peer.unregister_controller(DECOMMISSIONED_ID)
        error_code = await update_features(peer, ("metadata.version", LEVEL_4_2), ("share.version", 1))
        assert error_code == ErrorCode.INVALID_UPDATE_VERSION

    logged = [record.getMessage() for record in caplog.records if record.name == "mockcontroller.features"]
    text = "\n".join(logged)
    assert "without controller 9992: it is decommissioned" in text
    assert "controller 9991 supports only level 7 to 27 [observer]" in text
    assert f"controller {STALE_ID} supports only level 7 to 25 [stale registration]" in text
