"""Tests the report of the configs that block an upgrade from 3.9 to 4.2 (requirement C5 of docs/dev/requirements.md).

Kafka's own validators apply in addition to `RULES`: retention.ms is a number, and num.io.threads is at least 1.
"""

from __future__ import annotations

import pytest

from kafkaproto.config.constraints import Constraint, Constraints
from kafkaproto.config.validators import at_least
from kafkaproto.kraft.controller_rules.configs.rules import rules_of
from kafkaproto.kraft.controller_rules.features import FeatureContext, Update
from kafkaproto.kraft.diagnosis.blocker_report import Report, Role
from kafkaproto.kraft.diagnosis.blockers import UpgradeContext, find_blockers
from kafkaproto.kraft.metadata.brokers import Brokers
from mockcontroller.options.configs import ConfigSettings
from tests.support.kraft.contexts import (
    ACTIVE,
    RANGES_4_0,
    RANGES_4_4,
    build_broker,
    build_context,
    build_controller,
    build_image,
)
from tests.support.mocks.config_requests import BROKER, TOPIC
from tests.upgrade.config_records import build_config

LEVEL_3_9 = 21
LEVEL_4_2 = 29
TO_4_2 = [Update("metadata.version", level=LEVEL_4_2)]

VOTER_ID = 3001
RULES = Constraints(
    (
        Constraint("num.io.threads", level=LEVEL_4_2, validator=at_least(8)),
        Constraint("min.insync.replicas", level=LEVEL_4_2, validator=at_least(2)),
    )
)
# The resource name of the defaults of all brokers.
CLUSTER_DEFAULT = ""


def build_audited_report(context: FeatureContext, updates: list[Update] = TO_4_2) -> Report:
    rules = rules_of(ConfigSettings(validation=True, constraints=RULES))
    return find_blockers(context, updates, UpgradeContext(frozenset({ACTIVE}), rules=rules))


def build_misconfigured_cluster(**levels: int) -> FeatureContext:
    """Build a cluster with a config of each kind that violates the rules of level 29, and one that does not."""
    image = build_image(
        build_broker(1, RANGES_4_4, fenced=True),
        build_broker(2, RANGES_4_4, fenced=False),
        build_controller(VOTER_ID, RANGES_4_4),
        build_config(BROKER, CLUSTER_DEFAULT, "num.io.threads", "3"),
        build_config(BROKER, CLUSTER_DEFAULT, "min.insync.replicas", "1"),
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
    # Broker 2 reports no static configs, so the value after a deletion is unknown, or is the invalid cluster-wide one.
    alter = "give it another value: kafka-configs --alter --entity-type"
    rows = []
    for obstacle in report.obstacles:
        subject, _, _ = obstacle.found.reason.partition(": ")
        rows.append((obstacle.node_id, obstacle.role, subject, obstacle.remedy))
    assert rows == [
        (1, Role.FENCED_BROKER, "broker 1, static num.io.threads=6",
         "change it in server.properties of broker 1 and restart the broker, or if it is gone: " + unregister),
        (None, None, "topic t, dynamic retention.ms=x",
         f"{alter} topics --entity-name t --add-config retention.ms=VALUE"),
        (None, None, "the default of all brokers, dynamic min.insync.replicas=1",
         f"{alter} brokers --entity-default --add-config min.insync.replicas=VALUE"),
        (None, None, "the default of all brokers, dynamic num.io.threads=3",
         f"{alter} brokers --entity-default --add-config num.io.threads=VALUE"),
        (2, Role.BROKER, "broker 2, dynamic num.io.threads=0",
         f"{alter} brokers --entity-name 2 --add-config num.io.threads=VALUE"),
        (VOTER_ID, None, "broker 3001, dynamic num.io.threads=5",
         f"{alter} brokers --entity-name 3001 --add-config num.io.threads=VALUE"),
        (7, None, "broker 7, dynamic num.io.threads=4",
         ("start a broker with the id 7, as no such node is registered, then "
         f"{alter} brokers --entity-name 7 --add-config num.io.threads=VALUE")),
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
    assert remedy.endswith("--entity-type brokers --entity-default --add-config min.insync.replicas=VALUE")


def test_json_lists_invalid_and_unaudited_configs() -> None:
    document = build_audited_report(build_misconfigured_cluster()).as_json()
    assert document["obstacles"][0] == {
        "feature": "metadata.version",
        "level": LEVEL_4_2,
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


@pytest.mark.parametrize(
    "update",
    [
        pytest.param(Update("group.version", level=1), id="other feature"),
        pytest.param(Update("metadata.version", level=LEVEL_3_9), id="present level"),
    ],
)
def test_configs_are_not_audited_unless_metadata_version_changes(update: Update) -> None:
    report = build_audited_report(build_misconfigured_cluster(), [update])
    assert report.blocked is False
    assert report.omissions == ()


def test_c5_config_obstacles_follow_node_obstacles() -> None:
    context = build_misconfigured_cluster()
    image = context.image.clone()
    image.brokers.register(build_broker(5, RANGES_4_0), offset=0)
    report = build_audited_report(build_context(image))
    outdated_broker, *config_obstacles = report.obstacles
    assert not outdated_broker.is_config
    assert len(config_obstacles) == 7, "one static and six dynamic configs are invalid"
    assert all(obstacle.is_config for obstacle in config_obstacles)
    assert [omission.broker_id for omission in report.omissions] == [1, 2, 5]


def test_static_config_remedy_is_not_shared_with_a_broker_that_may_hold_an_only_copy():
    image = build_image(build_broker(1, RANGES_4_4), build_broker(2, RANGES_4_4))
    static_configs = (("num.io.threads", "6"),)
    image.brokers = Brokers(
        {node_id: broker._replace(static_configs=static_configs) for node_id, broker in image.brokers.items()}
    )
    rules = rules_of(ConfigSettings(validation=True, constraints=RULES))
    context = UpgradeContext(frozenset({ACTIVE}), rules=rules, may_hold_only_copy=lambda broker_id: broker_id == 2)

    report = find_blockers(build_context(image), TO_4_2, context)

    first_text, second_text = [text for text in report.texts() if "num.io.threads" in text]
    assert first_text.endswith("--id 1")
    assert second_text.endswith("and only then unregister it")
