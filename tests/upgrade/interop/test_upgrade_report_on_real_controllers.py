"""Tests ``kafka-upgrade check`` on the data directory of a real controller.

Covers F2 and C5 of docs/dev/requirements.md.
"""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from mockcontroller import running
from mockcontroller.testing.plugin import GetKafkaTools
from tests.support.real_kafka.feature_requests import RANGES_4_0, RANGES_4_4, STALE, register, try_upgrade
from tests.support.real_kafka.metadata_versions import MV_3_3_IV3, MV_4_1_IV1, MV_4_2_IV1
from tests.support.real_kafka.nodes import RealController, wait_until
from tests.support.real_kafka.upgrade_operator import OLDER, Operator
from tests.support.releases import NEWEST

SECOND_STALE_ID = 9991


@pytest.fixture
def operator(kafka_tools: GetKafkaTools) -> Operator:
    return Operator(kafka_tools)


class Check(NamedTuple):
    """The exit code and the JSON output of ``kafka-upgrade check``."""

    exit_code: int
    report: dict[str, Any]


def _check(directory: Path, target: str, *options: str) -> Check:
    command = [Path(sys.executable).with_name("kafka-upgrade"), "check", "--from", str(directory), "--format", "json"]
    result = subprocess.run(
        [*command, "--release-version", target, *options], capture_output=True, text=True, timeout=60, check=False
    )
    return Check(result.returncode, json.loads(result.stdout))


@pytest.fixture
def real(make_real_controller: Callable[..., RealController]) -> RealController:
    """A 4.2 controller at metadata.version 3.9, with stale registrations of releases 4.0 and 4.1."""
    real = make_real_controller(OLDER, metadata_version="3.9")
    register(real, STALE, RANGES_4_0)
    ranges_up_to_4_1 = {
        "metadata.version": (MV_3_3_IV3, MV_4_1_IV1),
        "transaction.version": RANGES_4_4["transaction.version"],
    }
    register(real, SECOND_STALE_ID, ranges_up_to_4_1)
    return real


def check_report_lists_both_stale_controllers(real: RealController) -> None:
    code, report = _check(real.data_folder, "4.2")
    assert code == 1
    assert report["blocked"] is True
    obstacles = {(obstacle["feature"], obstacle["nodeId"]) for obstacle in report["obstacles"]}
    assert obstacles >= {("metadata.version", STALE), ("metadata.version", SECOND_STALE_ID), ("share.version", STALE)}


def check_decommissioning_unblocks_a_copy(real: RealController, operator: Operator) -> None:
    """Rehearse the upgrade at a mock that starts from a copy of the controller's metadata."""
    with running(from_=real.data_folder, release="4.2") as mock:
        assert str(STALE) in try_upgrade(mock, "metadata.version", level=MV_4_2_IV1)
        for controller_id in (STALE, SECOND_STALE_ID):
            assert operator.unregister_controller(mock, controller_id).returncode == 0
        assert operator.upgrade(mock, "4.2").succeeded


def test_f2_report_and_rehearsal_agree_with_the_real_controller(real: RealController, operator: Operator) -> None:
    """The controller reports only the first obstacle, while the report lists all of them."""
    check_report_lists_both_stale_controllers(real)
    result = operator.upgrade(real, f"metadata.version={MV_4_2_IV1}")
    assert not result.succeeded
    assert str(STALE) in result.output
    check_decommissioning_unblocks_a_copy(real, operator)

    for controller_id in (STALE, SECOND_STALE_ID):
        register(real, controller_id, RANGES_4_4)
    wait_until(lambda: not _check(real.data_folder, "4.2").report["blocked"], "the later registrations are on the disk")
    assert operator.upgrade(real, "4.2").succeeded


def test_c5_report_lists_invalid_configs_without_secrets_until_its_remedies_delete_them(
    make_real_controller: Callable[..., RealController], operator: Operator, tmp_path: Path
) -> None:
    """Kafka accepts these values unchecked. They block the upgrade only under ``--config-constraints``."""
    rules = tmp_path / "rules.toml"
    rules.write_text('[[constraint]]\nconfig = "num.io.threads"\nfrom = "4.4-IV0"\nat_least = 8\n')
    constraints = ("--config-constraints", str(rules))
    real = make_real_controller(NEWEST, metadata_version="4.3")
    for name, value in (("log.cleaner.threads", "abc"), ("num.io.threads", "4"), ("ssl.key.password", "canary-c5")):
        assert operator.configure(real, "--entity-default", "--add-config", f"{name}={value}").returncode == 0

    def list_obstacles():
        code, report = _check(real.data_folder, "4.4-IV0", *constraints)
        assert (code == 1) == report["blocked"]
        assert "canary" not in json.dumps(report)
        return report["obstacles"]

    wait_until(lambda: len(list_obstacles()) == 2, "the configs are on the disk")
    obstacles = list_obstacles()
    configs = [(obstacle["config"]["name"], obstacle["config"]["value"]) for obstacle in obstacles]
    assert configs == [("log.cleaner.threads", "abc"), ("num.io.threads", "4")]
    assert not _check(real.data_folder, "4.4-IV0").report["blocked"]

    for obstacle in obstacles:
        _, _, command = obstacle["remedy"].partition("--alter --entity-type brokers ")
        assert operator.configure(real, *command.split()).returncode == 0
    wait_until(lambda: not list_obstacles(), "they are deleted on the disk")
