"""Tests the config audit of ``kafka-upgrade``.

``add_sample_configs`` writes four values that violate the constraints of level 31 (4.4-IV0):

- ``num.io.threads`` must be at least 8, but is 3 in broker 1's static configs and 4 in the default of all brokers.
- ``retention.ms`` must be at least 1000, but is 7 for topic t.
- ``SECRET_RULE`` rejects the dynamic password of broker 1, whose value is ``CANARY``.

Broker 1 reports its static ``ssl.key.password`` without a value. Broker 2 reports no static configs.
A report without blockers is incomplete, since it lacks the files of these brokers.

Covers C5, C8, F2 of docs/dev/requirements.md.
"""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from tests.support.kraft.metadata_directories import fingerprint_files
from tests.support.mocks.broker_requests import CLUSTER_ID
from tests.support.mocks.config_logs import (
    CONSTRAINTS_SOURCE,
    PASSWORD_CONFIG,
    VIOLATIONS,
    add_sample_configs,
    alter,
    upgrade,
)
from tests.support.mocks.config_requests import BROKER, CANARY, SET
from tests.support.plan_texts import unwrap
from tests.support.upgrade.kafka_upgrade_runs import BLOCKED, ERROR, INCOMPLETE, PASSED, check, plan_as_json

VIOLATION_COUNT = 4
SECRET_RULE = """
from kafkaproto.config.validators import regex

CONSTRAINTS.append(Constraint("ssl.key.password", 31, regex("x+")))
"""
SECRETS_NOTE = (
    "broker 1 did not report the values of ssl.key.password, which are sensitive: they are not audited for level"
)
NO_CONFIGS_NOTE = "broker 2 reported no static configs: they are not audited for level"


@pytest.fixture
def constraint_options(tmp_path: Path) -> tuple[str, str]:
    file = tmp_path / "rules.py"
    file.write_text(CONSTRAINTS_SOURCE + SECRET_RULE)
    return "--config-constraints", str(file)


@pytest.fixture(params=["log", "snapshot"])
def directory(tmp_path: Path, request: pytest.FixtureRequest) -> Path:
    """The data directory of a node at 4.3, with RegisterBrokerRecord v5 in its log or in a snapshot."""
    data_dir = tmp_path / "data"
    with running(
        data_dir=data_dir, static_configs=True, cluster_id=CLUSTER_ID, metadata_version="4.3", topic="t"
    ) as mock:
        add_sample_configs(mock)
        if request.param == "snapshot":
            assert mock.snapshot() is not None
    return data_dir


def test_report_lists_every_violation_with_its_remedy(directory: Path, constraint_options: tuple[str, str]) -> None:
    code, out, err = check(directory, *constraint_options, version="4.4-IV0")
    assert code == BLOCKED
    assert err == ""
    problems = [unwrap(problem).lower() for problem in re.split(r"\n +\d\. ", out)]

    static_violation, default_violation, topic_violation = VIOLATIONS
    for phrases in (
        (static_violation, "must be at least 8", "server.properties of broker 1", "--id 1"),
        (
            default_violation,
            "must be at least 8",
            "--entity-type brokers --entity-default --add-config num.io.threads=VALUE",
        ),
        (topic_violation, "must be at least 1000", "--entity-name t --add-config retention.ms=VALUE"),
        (f"broker 1, dynamic {PASSWORD_CONFIG}=[hidden]", f"--entity-name 1 --add-config {PASSWORD_CONFIG}=VALUE"),
    ):
        assert any(all(phrase.lower() in problem for phrase in phrases) for problem in problems), phrases


def test_report_lists_unaudited_configs_and_shows_no_secret(directory, constraint_options):
    code, out, _ = check(directory, *constraint_options, version="4.4-IV0")
    assert code == BLOCKED
    assert f"- {SECRETS_NOTE} 31 - {NO_CONFIGS_NOTE} 31 " in unwrap(out)
    assert CANARY not in out


def test_audit_changes_no_file(directory, constraint_options):
    before = fingerprint_files(directory)
    assert check(directory, *constraint_options, version="4.4-IV0").code == BLOCKED
    assert fingerprint_files(directory) == before


def test_json_report_lists_violations_and_unaudited_brokers(
    directory: Path, constraint_options: tuple[str, str]
) -> None:
    code, out, _ = check(directory, *constraint_options, "--format", "json", version="4.4-IV0")
    assert code == BLOCKED
    report = json.loads(out)
    assert {obstacle["cause"] for obstacle in report["obstacles"]} == {"config"}
    configs = [obstacle["config"] for obstacle in report["obstacles"]]
    assert {(config["owner"], config["static"], config["name"], config["value"]) for config in configs} == {
        ("broker 1", True, "num.io.threads", "3"),
        ("broker 1", False, PASSWORD_CONFIG, "[hidden]"),
        ("the default of all brokers", False, "num.io.threads", "4"),
        ("topic t", False, "retention.ms", "7"),
    }
    unaudited_names = {omission["nodeId"]: omission["names"] for omission in report["notAudited"]}
    # None means that the broker reported no configs at all.
    assert unaudited_names == {1: ["ssl.key.password"], 2: None}
    assert CANARY not in out


@pytest.mark.parametrize("options", [(), ("--config-validation", "off")], ids=["by default", "explicitly"])
def test_audit_is_skipped_when_validation_is_off(directory, options):
    code, out, _ = check(directory, *options, version="4.4-IV0")
    assert code == INCOMPLETE
    assert NO_CONFIGS_NOTE not in unwrap(out)


def test_audit_runs_when_validation_is_on(directory):
    """Without constraints, validation applies Kafka's own rules, which these configs satisfy."""
    code, out, _ = check(directory, "--config-validation", "on", version="4.4-IV0")
    assert code == INCOMPLETE
    assert NO_CONFIGS_NOTE in unwrap(out)


def test_audit_is_skipped_when_the_level_stays_the_same(directory, constraint_options):
    code, out, _ = check(directory, *constraint_options, version="4.3")
    assert code == INCOMPLETE
    assert NO_CONFIGS_NOTE not in unwrap(out)


def test_validation_blocks_on_a_value_that_vanilla_kafka_accepted(tmp_path: Path) -> None:
    all_brokers = ""
    with running(data_dir=tmp_path / "data", metadata_version="4.3") as mock:
        assert alter(mock, BROKER, all_brokers, ("log.cleaner.threads", "abc", SET)) == ErrorCode.NONE
    assert check(tmp_path / "data", version="4.4-IV0").code == PASSED
    code, out, _ = check(tmp_path / "data", "--config-validation", "on", version="4.4-IV0")
    assert code == BLOCKED
    assert "log.cleaner.threads=abc: must be a whole number of 32 bits" in unwrap(out)


def test_config_obstacles_are_listed_after_node_obstacles(tmp_path: Path, constraint_options: tuple[str, str]) -> None:
    data_dir = tmp_path / "data"
    with running(
        data_dir=data_dir,
        static_configs=True,
        cluster_id=CLUSTER_ID,
        metadata_version="4.3",
        topic="t",
        register=["9990=4.0"],
    ) as mock:
        add_sample_configs(mock)
    obstacles = plan_as_json(data_dir, *constraint_options, version="4.4")["obstacles"]
    causes = [obstacle["cause"] for obstacle in obstacles]
    first_config_index = causes.index("config")
    assert causes[first_config_index:] == ["config"] * VIOLATION_COUNT
    assert {obstacle["nodeId"] for obstacle in obstacles if obstacle["cause"] == "controller"} == {9990}


def test_dry_run_on_a_copy_gives_the_same_reasons_and_remedies(
    directory: Path, constraint_options: tuple[str, str], caplog: pytest.LogCaptureFixture
) -> None:
    report = plan_as_json(directory, *constraint_options, version="4.4-IV0")
    reasons = [(obstacle["reason"], obstacle["remedy"]) for obstacle in report["obstacles"]]
    _, rules_path = constraint_options
    with running(from_=directory, static_configs=True, config_constraints=rules_path) as mock:
        _, text = upgrade(mock, level=31, dry_run=True)
    assert len(reasons) == VIOLATION_COUNT
    for reason, remedy in reasons:
        remedy_without_address = re.sub(r" --(bootstrap-controller|expect-cluster-id)[ =]\S+", "", remedy)
        # The copy has replaced the password, so the rule for it is not checked.
        assert (reason in text) is (remedy_without_address in text) is (PASSWORD_CONFIG not in reason)
    assert f"lacks the dynamic values of {PASSWORD_CONFIG}" in caplog.text


@pytest.mark.parametrize(
    ("options", "message"),
    [
        pytest.param(
            ("--config-validation", "maybe"), "--config-validation maybe: must be on or off", id="invalid choice"
        ),
        pytest.param(
            ("--config-validation", "off", "--config-constraints", "rules.py"),
            "has no effect",
            id="constraints without validation",
        ),
        pytest.param(
            ("--config-constraints", "no.such.toml"), "--config-constraints no.such.toml: ", id="missing file"
        ),
        pytest.param(("--config-constraints", "."), "--config-constraints .: ", id="directory instead of a file"),
    ],
)
def test_invalid_options_are_reported_in_one_line(tmp_path: Path, options: tuple[str, ...], message: str) -> None:
    code, out, err = check(tmp_path, *options)
    assert code == ERROR
    assert out == ""
    assert err.count("\n") == 1
    assert message in err
