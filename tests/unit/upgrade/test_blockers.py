"""Tests the report of what blocks an upgrade: each node with its role, range and remedy, and each config (F2)."""

from __future__ import annotations

import logging
import uuid

import pytest

from kafkaproto.config.constraints import Constraint, Constraints
from kafkaproto.config.validators import at_least
from kafkaproto.messages import KRaftVersionRecord, VotersRecord
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.configs.rules import rules_of
from mockcontroller.decisions.features.validation import Cause, FeatureContext, Update
from mockcontroller.metadata.brokers import Brokers
from mockcontroller.metadata.quorum import Voter
from mockcontroller.options.behaviour import VANILLA, Behaviour
from mockcontroller.options.configs import ConfigSettings
from mockcontroller.upgrade.blockers import Report, Role, UpgradeContext, find_blockers
from tests.unit.controller.harness import STALE_ID, running_controller
from tests.unit.decisions.features.contexts import (
    RANGES_4_0,
    RANGES_4_4,
    build_broker,
    build_context,
    build_controller,
    build_image,
)
from tests.unit.handlers.config_requests import BROKER, TOPIC
from tests.unit.handlers.feature_requests import update_features
from tests.unit.upgrade.config_records import build_config

TO_4_2 = [Update("metadata.version", level=29)]
ALIVE = {9991}
DIRECTORY = uuid.UUID("78e39441-8617-3112-8e0b-3d047ed13d57")
REMOVE_3001 = (
    "kafka-metadata-quorum remove-controller --controller-id 3001 --controller-directory-id eOOUQYYXMRKOCz0EftE9Vw"
)


def build_blocked_cluster(*, patched: bool = True, metadata_version: int = 21) -> FeatureContext:
    """A cluster with one node of each kind that blocks."""
    image = build_image(
        *(build_controller(node_id, RANGES_4_0) for node_id in (3001, 9990, 9991)),
        build_controller(9992, RANGES_4_0, marker=True),
        build_broker(1, RANGES_4_0, fenced=False),
        build_broker(2, RANGES_4_0),
        metadata_version=metadata_version,
    )
    image.quorum.set_kraft_version(KRaftVersionRecord(kraft_version=1))
    image.quorum.set_voters(VotersRecord(voters=[Voter(node_id, DIRECTORY).entry() for node_id in (3000, 3001)]))
    return build_context(image, static_voters=(3000, 7), patched=patched)


def build_report(context: FeatureContext, updates: list[Update] = TO_4_2, behaviour: Behaviour | None = None) -> Report:
    upgrade_context = UpgradeContext(frozenset({3000, 3001}), behaviour or Behaviour(), ALIVE.__contains__)
    return find_blockers(context, updates, upgrade_context)


def test_every_blocking_node_is_listed_with_its_role() -> None:
    report = build_report(build_blocked_cluster())
    assert [(obstacle.node_id, obstacle.role) for obstacle in report.obstacles] == [
        (1, Role.BROKER),
        (2, Role.FENCED_BROKER),
        (3001, Role.GONE_VOTER),
        (9990, Role.STALE),
        (9991, Role.OBSERVER),
        (7, Role.STATIC),
    ]
    assert report.skipped == (9992,)


def test_each_node_gets_the_remedy_for_its_role() -> None:
    report = build_report(build_blocked_cluster())
    remedies = {obstacle.node_id: obstacle.remedy for obstacle in report.obstacles}
    assert "kafka-cluster unregister --id 2" in remedies[2]
    assert remedies[3001].endswith(f"if it is gone: {REMOVE_3001}, then: {remedies[9990].replace('9990', '3001')}")
    assert remedies[9990] == "kafka-cluster decommission-controller --controller-id 9990"
    assert "stop it" in remedies[9991]
    assert "controller.quorum.voters" in remedies[7]


def test_text_has_the_obstacle_count_the_ranges_and_the_skipped_nodes() -> None:
    lines = list(build_report(build_blocked_cluster()).lines())
    assert "blocked by 6 obstacles" in lines[0]
    assert any("controller 9990 supports only level 7 to 25 [stale registration]" in line for line in lines)
    assert "9992" in lines[-1]


def test_node_that_lacks_several_features_gets_one_text() -> None:
    """The structured report still has an obstacle for each feature."""
    updates = [Update("streams.version", level=1), *TO_4_2, Update("share.version", level=1)]
    image = build_image(build_controller(9990, RANGES_4_0))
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
    controllers = [build_controller(node_id, RANGES_4_0) for node_id in (9, 99, 9990)]
    (text,) = build_report(build_context(build_image(*controllers))).texts()
    _, _, details = text.partition(": ")
    assert details == (
        "controller 9 supports only level 7 to 25; controller 99 supports only level 7 to 25; "
        "controller 9990 supports only level 7 to 25 [each: stale registration]; "
        "kafka-cluster decommission-controller --controller-id 9; the same for 99, 9990"
    )


def test_running_voter_is_first_advised_to_upgrade() -> None:
    upgrade_context = UpgradeContext(frozenset({3000, 3001}), is_connected={3001}.__contains__)
    report = find_blockers(build_blocked_cluster(), TO_4_2, upgrade_context)
    (voter,) = (obstacle for obstacle in report.obstacles if obstacle.node_id == 3001)
    assert voter.role == "voter"
    assert voter.remedy.startswith(f"start it with a release that supports the level, or if it is gone: {REMOVE_3001}")


def test_json_lists_updates_obstacles_and_skipped_nodes() -> None:
    document = build_report(build_blocked_cluster()).as_json()
    assert document["blocked"] is True
    assert document["updates"] == [{"feature": "metadata.version", "level": 29}]
    assert document["skipped"] == [{"nodeId": 9992, "reason": "decommissioned"}]
    assert document["notAudited"] == []
    assert document["obstacles"][3] == {
        "feature": "metadata.version",
        "level": 29,
        "cause": "controller",
        "nodeId": 9990,
        "role": "stale registration",
        "supported": {"min": 7, "max": 25},
        "config": None,
        "reason": "controller 9990 supports only level 7 to 25",
        "remedy": "kafka-cluster decommission-controller --controller-id 9990",
    }


@pytest.mark.parametrize(
    ("behaviour", "metadata_version", "command"),
    [
        (Behaviour(), 29, "decommission-controller --controller-id 9990"),
        (Behaviour(escalate=True), 29, "decommission-controller --controller-id 9990"),
        (Behaviour(escalate=True), 33, "unregister-controller --id 9990"),
        (VANILLA, 33, "unregister-controller --id 9990"),
        (VANILLA, 29, "--controller-id 9990 --reregister"),
    ],
)
def test_remedy_fits_the_behaviour_and_level(behaviour: Behaviour, metadata_version: int, command: str) -> None:
    context = build_blocked_cluster(patched=behaviour.patched, metadata_version=metadata_version)
    report = build_report(context, [Update("share.version", level=1)], behaviour)
    assert command in next(obstacle.remedy for obstacle in report.obstacles if obstacle.node_id == 9990)


def test_obstacles_of_feature_rules_have_no_node() -> None:
    updates = [Update("eligible.leader.replicas.version", level=1), Update("nope.version", level=0)]
    report = build_report(build_context(build_image()), updates)
    assert [(obstacle.as_json()["cause"], obstacle.node_id, obstacle.role) for obstacle in report.obstacles] == [
        (Cause.UNKNOWN_FEATURE, None, None),
        (Cause.DEPENDENCY, None, None),
    ]
    assert "kafka-features upgrade --feature metadata.version=23" in report.obstacles[1].remedy


def test_remedy_is_conditional_if_liveness_is_unknown() -> None:
    upgrade_context = UpgradeContext(frozenset({3000}))
    image = build_image(build_controller(9990, RANGES_4_0))
    report = find_blockers(build_context(image), TO_4_2, upgrade_context)
    assert [obstacle.role for obstacle in report.obstacles] == [Role.NO_VOTER]
    assert report.obstacles[0].remedy.startswith("if it is gone: ")


def test_decommissioned_controller_does_not_block() -> None:
    image = build_image(build_controller(9992, RANGES_4_0, marker=True))
    report = build_report(build_context(image))
    assert not report.blocked
    assert [*report.lines()] == [
        "update of metadata.version=29: not blocked",
        "controller 9992 is decommissioned and was not asked",
    ]


RULES = Constraints(
    (
        Constraint("num.io.threads", level=29, validator=at_least(8)),
        Constraint("min.insync.replicas", level=29, validator=at_least(2)),
    )
)


def build_audited_report(context: FeatureContext, updates: list[Update] = TO_4_2) -> Report:
    rules = rules_of(ConfigSettings(validation=True, constraints=RULES))
    return find_blockers(context, updates, UpgradeContext(frozenset({3000}), rules=rules))


def build_misconfigured_cluster(**levels: int) -> FeatureContext:
    """Build a cluster with a config of each kind that violates the rules of level 29, and one that does not."""
    image = build_image(
        build_broker(1, RANGES_4_4),
        build_broker(2, RANGES_4_4, fenced=False),
        build_controller(3001, RANGES_4_4),
        build_config(BROKER, "", "num.io.threads", "3"),
        build_config(BROKER, "", "min.insync.replicas", "1"),
        build_config(BROKER, "2", "num.io.threads", "0"),
        build_config(BROKER, "7", "num.io.threads", "4"),
        build_config(BROKER, "3001", "num.io.threads", "5"),
        build_config(TOPIC, "t", "retention.ms", "x"),
        build_config(BROKER, "1", "num.io.threads", "9"),
        **levels,
    )
    static_configs = {1: (("num.io.threads", "6"), ("ssl.key.password", None)), 2: ()}
    image.brokers = Brokers(
        {
            node_id: registration._replace(static_configs=static_configs[node_id])
            for node_id, registration in image.brokers.items()
        }
    )
    return build_context(image)


def test_c5_invalid_configs_are_listed_with_owner_and_remedy() -> None:
    report = build_audited_report(build_misconfigured_cluster())
    unregister = "kafka-cluster unregister --id 1"
    delete = "kafka-configs --alter --entity-type brokers --entity-name 7 --delete-config num.io.threads"
    alter = "give it another value, or: kafka-configs --alter --entity-type"
    rows = []
    for obstacle in report.obstacles:
        subject, _, _ = obstacle.found.reason.partition(": ")
        rows.append((obstacle.node_id, obstacle.role, subject, obstacle.remedy))
    assert rows == [
        (1, Role.FENCED_BROKER, "broker 1, static num.io.threads=6",
         "change it in server.properties of broker 1 and restart the broker, or if it is gone: " + unregister),
        (None, None, "topic t, dynamic retention.ms=x",
         f"{alter} topics --entity-name t --delete-config retention.ms"),
        (None, None, "the default of all brokers, dynamic min.insync.replicas=1",
         f"{alter} brokers --entity-default --delete-config min.insync.replicas"),
        (None, None, "the default of all brokers, dynamic num.io.threads=3",
         f"{alter} brokers --entity-default --delete-config num.io.threads"),
        (2, Role.BROKER, "broker 2, dynamic num.io.threads=0",
         f"{alter} brokers --entity-name 2 --delete-config num.io.threads"),
        (3001, None, "broker 3001, dynamic num.io.threads=5",
         f"{alter} brokers --entity-name 3001 --delete-config num.io.threads"),
        (7, None, "broker 7, dynamic num.io.threads=4",
         "start a broker with the id 7, as no such node is registered, then: " + delete),
    ]  # fmt: skip


def test_c5_text_ends_with_the_configs_that_were_not_audited() -> None:
    report = build_audited_report(build_misconfigured_cluster())
    assert [*report.lines()][-2:] == [
        (
            "broker 1 did not report the values of ssl.key.password, which are sensitive: "
            "they are not audited for level 29"
        ),
        "broker 2 reported no static configs: they are not audited for level 29",
    ]


def test_min_insync_replicas_must_be_changed_while_elr_is_finalized() -> None:
    # While eligible leader replicas are finalized, the cluster's min.insync.replicas cannot be deleted.
    report = build_audited_report(build_misconfigured_cluster(**{"eligible.leader.replicas": 1}))
    (remedy,) = [obstacle.remedy for obstacle in report.obstacles if "min.insync.replicas" in obstacle.found.reason]
    assert (
        remedy == "kafka-configs --alter --entity-type brokers --entity-default --add-config min.insync.replicas=VALUE"
    )


def test_json_lists_invalid_and_unaudited_configs() -> None:
    document = build_audited_report(build_misconfigured_cluster()).as_json()
    assert document["obstacles"][0] == {
        "feature": "metadata.version",
        "level": 29,
        "cause": "config",
        "nodeId": 1,
        "role": "fenced broker",
        "supported": None,
        "config": {
            "owner": "broker 1",
            "static": True,
            "name": "num.io.threads",
            "value": "6",
            "rules": ["must be at least 8"],
        },
        "reason": "broker 1, static num.io.threads=6: must be at least 8",
        "remedy": "change it in server.properties of broker 1 and restart the broker, or if it is gone: "
        "kafka-cluster unregister --id 1",
    }
    violation = next(obstacle["config"] for obstacle in document["obstacles"] if obstacle["nodeId"] == 2)
    assert violation["static"] is False
    assert violation["rules"] == ["must be at least 1", "must be at least 8"]
    assert document["notAudited"] == [
        {
            "nodeId": 1,
            "names": ["ssl.key.password"],
            "reason": "did not report the values of ssl.key.password, which are sensitive",
        },
        {"nodeId": 2, "names": None, "reason": "reported no static configs"},
    ]


def test_configs_count_only_where_metadata_version_changes() -> None:
    for updates in ([Update("group.version", level=1)], [Update("metadata.version", level=21)]):
        report = build_audited_report(build_misconfigured_cluster(), updates)
        assert report.blocked is False
        assert report.omissions == ()


def test_c5_config_obstacles_follow_node_obstacles() -> None:
    context = build_misconfigured_cluster()
    image = context.image.clone()
    image.brokers.register(build_broker(5, RANGES_4_0), 0)
    report = build_audited_report(build_context(image))
    assert [obstacle.is_config for obstacle in report.obstacles] == [False, *[True] * 7]
    assert [omission.broker_id for omission in report.omissions] == [1, 2, 5]


async def test_mock_logs_every_obstacle_and_skipped_node(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO, "mockcontroller")
    options = {"release": "4.2", "metadata_version": 21, "register": ["9990=4.0", "9991=4.1", "9992=4.0"]}
    async with running_controller(options, is_connected=ALIVE.__contains__) as peer:
        await peer.unregister_controller(9992)
        error_code = await update_features(peer, ("metadata.version", 29), ("share.version", 1))
        assert error_code == ErrorCode.INVALID_UPDATE_VERSION

    logged = [record.getMessage() for record in caplog.records if record.name == "mockcontroller.features"]
    text = "\n".join(logged)
    assert "without controller 9992: it is decommissioned" in text
    assert "controller 9991 supports only level 7 to 27 [observer]" in text
    assert f"controller {STALE_ID} supports only level 7 to 25 [stale registration]" in text
