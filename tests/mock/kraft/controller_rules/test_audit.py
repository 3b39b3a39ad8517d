"""Tests the audit that checks every config against its constraints before metadata.version changes (C5, C8).

Levels are those of metadata.version. Each constraint in ``RULES`` applies from the level in its ``from``.

Requirement ids, such as C5, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import logging
import subprocess
import sys
from contextlib import asynccontextmanager
from pathlib import Path
from typing import NamedTuple

import pytest

from kafkaproto.common.constants import UpgradeType
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages import BrokerRegistrationChangeRecord, ConfigRecord
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.broker_records import UNFENCED
from tests.support.mocks.broker_requests import CLUSTER_ID
from tests.support.mocks.config_requests import BROKER, SET, TOPIC, alter_configs
from tests.support.mocks.controller_harness import Peer, running_controller
from tests.support.mocks.feature_requests import build_feature_update, send_feature_update
from tests.support.mocks.reporting_brokers import build_reporting_registration, send_registration
from tests.support.paths import ROOT

RULES = """
[[constraint]]
resource = "broker"
config = "num.io.threads"
from = 29
at_least = 4
source = "illustrative"

[[constraint]]
resource = "broker"
config = "num.io.threads"
from = 31
at_least = 8
source = "illustrative"

[[constraint]]
resource = "broker"
config = "ssl.key.password"
from = 31
pattern = "x+"
source = "illustrative"

[[constraint]]
resource = "topic"
config = "retention.ms"
from = 31
at_least = 1000
source = "illustrative"
"""
VIOLATIONS = (
    "broker 1, static num.io.threads=3: must be at least 8",
    "broker 2, static num.io.threads=5",
    "the default of all brokers, dynamic num.io.threads=6",
    "ssl.key.password=[hidden]",
    "topic t, dynamic retention.ms=7",
)
ALL_BROKERS = ""
"""The resource name of the cluster-wide default."""
PASSWORD = "swordfish"


class UpgradeResult(NamedTuple):
    code: int
    message: str


@pytest.fixture
def rules(tmp_path: Path) -> Path:
    file = tmp_path / "rules.toml"
    file.write_text(RULES)
    return file


async def upgrade(
    peer: Peer, level: int, *, validate_only: bool = False, upgrade_type: int = UpgradeType.UPGRADE
) -> UpgradeResult:
    """Set metadata.version to ``level``."""
    request = build_feature_update(("metadata.version", level), upgrade_type=upgrade_type, dry_run=validate_only)
    response = await send_feature_update(peer, request)
    return UpgradeResult(response.error_code, response.error_message or "")


@asynccontextmanager
async def running_with_violations(rules: Path):
    """Run a controller at level 30 whose configs would have the ``VIOLATIONS`` from level 31."""
    async with running_controller(
        static_configs=True, config_constraints=rules, metadata_version=30, cluster_id=CLUSTER_ID, topic="t"
    ) as peer:
        few_threads = ("num.io.threads", "5")
        secret = ("ssl.key.password", None)
        # An existing violation does not prevent a registration.
        assert (
            await send_registration(peer, build_reporting_registration(1, ("num.io.threads", "3"), secret))
            == ErrorCode.NONE
        )
        assert await send_registration(peer, build_reporting_registration(2, few_threads)) == ErrorCode.NONE
        assert await send_registration(peer, build_reporting_registration(3)) == ErrorCode.NONE
        assert await alter_configs(peer, BROKER, "1", ("num.io.threads", "9", SET)) == ErrorCode.NONE
        invalid_defaults = [("num.io.threads", "6", SET), ("ssl.key.password", PASSWORD, SET)]
        assert await alter_configs(peer, BROKER, ALL_BROKERS, *invalid_defaults) == ErrorCode.NONE
        assert await alter_configs(peer, TOPIC, "t", ("retention.ms", "7", SET)) == ErrorCode.NONE

        yield peer


@asynccontextmanager
async def running_with_two_obstacles(rules: Path):
    """Run a controller at level 25, where a Kafka 4.0 controller and a config both block level 29."""
    async with running_controller(
        release="4.4", metadata_version=25, register=["9990=4.0"], config_constraints=rules
    ) as peer:
        assert await alter_configs(peer, BROKER, ALL_BROKERS, ("num.io.threads", "3", SET)) == ErrorCode.NONE
        yield peer


@pytest.mark.parametrize(
    ("validate_only", "summary"),
    [
        # A dry run numbers the obstacles. The two static violations count as one.
        pytest.param(True, "[4/4] ", id="dry run"),
        pytest.param(False, f"{len(VIOLATIONS)} configs would be against its rules", id="upgrade"),
    ],
)
async def test_rejected_upgrade_lists_every_violation_and_writes_nothing(
    rules: Path, caplog: pytest.LogCaptureFixture, validate_only: bool, summary: str
) -> None:
    caplog.set_level(logging.INFO)
    async with running_with_violations(rules) as peer:
        record_count = len(peer.records)
        caplog.clear()
        code, text = await upgrade(peer, level=33, validate_only=validate_only)
        assert code == ErrorCode.INVALID_UPDATE_VERSION
        assert summary in text
        for violation in VIOLATIONS:
            assert violation in text
            assert violation in caplog.text
        assert len(peer.records) == record_count
        assert "broker 3 reported no static configs" in caplog.text
        assert "broker 1 did not report the values of ssl.key.password" in caplog.text
        assert PASSWORD not in caplog.text + text


async def test_upgrade_succeeds_once_every_violation_is_fixed(rules: Path) -> None:
    async with running_with_violations(rules) as peer:
        assert (await upgrade(peer, level=33)).code == ErrorCode.INVALID_UPDATE_VERSION

        # Both a new incarnation and a registered one can report new static configs.
        new_incarnation = build_reporting_registration(1, ("num.io.threads", "8"))
        assert await send_registration(peer, new_incarnation) == ErrorCode.NONE
        for broker_id in (1, 2):
            broker = peer.controller.state.committed.brokers[broker_id]
            body = build_reporting_registration(
                broker_id, ("num.io.threads", "8"), incarnation_id=broker.incarnation_id, log_dirs=list(broker.log_dirs)
            )
            assert await send_registration(peer, body) == ErrorCode.NONE
        valid_defaults = [("num.io.threads", "8", SET), ("ssl.key.password", "xx", SET)]
        assert await alter_configs(peer, BROKER, ALL_BROKERS, *valid_defaults) == ErrorCode.NONE
        assert await alter_configs(peer, TOPIC, "t", ("retention.ms", "1000", SET)) == ErrorCode.NONE
        assert (await upgrade(peer, level=33)).code == ErrorCode.NONE
        assert peer.controller.state.committed.features.metadata_version == 33


async def test_fenced_brokers_are_audited_too(rules: Path) -> None:
    """C5: fencing changes only the role in the message."""
    async with running_controller(
        static_configs=True, config_constraints=rules, metadata_version=30, cluster_id=CLUSTER_ID
    ) as peer:
        for broker_id in (1, 2):
            registration = build_reporting_registration(broker_id, ("num.io.threads", "5"))
            assert await send_registration(peer, registration) == ErrorCode.NONE
        epoch = peer.controller.state.committed.brokers[2].epoch
        change = BrokerRegistrationChangeRecord(broker_id=2, broker_epoch=epoch, fenced=UNFENCED)
        await peer.controller.append(PendingBatch.data(change))
        brokers = peer.controller.state.committed.brokers
        assert brokers[1].fenced
        assert not brokers[2].fenced

        _, text = await upgrade(peer, level=31, validate_only=True)
        assert "broker 1, static num.io.threads=5: must be at least 8 [fenced broker]" in text
        assert "broker 2, static num.io.threads=5: must be at least 8 [broker]" in text


async def test_upgrade_returns_the_feature_error_and_only_logs_the_violation(rules: Path, caplog) -> None:
    caplog.set_level(logging.INFO)
    async with running_with_two_obstacles(rules) as peer:
        code, text = await upgrade(peer, level=29)
        assert code == ErrorCode.INVALID_UPDATE_VERSION
        assert "controller 9990 supports only level 7 to 25" in text
        assert "first of 2 obstacles" in text
        assert "num.io.threads" not in text
        assert "obstacle 2 of 2: metadata.version can't be set to level 29: the default of all brokers" in caplog.text


async def test_dry_run_lists_the_violation_after_the_feature_error(rules: Path) -> None:
    async with running_with_two_obstacles(rules) as peer:
        _, text = await upgrade(peer, level=29, validate_only=True)
        positions = [text.index(part) for part in ("[1/2] ", "controller 9990", "[2/2] ", "num.io.threads=3")]
        assert positions == sorted(positions)


async def test_violation_blocks_only_the_change_to_the_level_of_its_rule(rules: Path) -> None:
    async with running_with_two_obstacles(rules) as peer:
        await peer.unregister_controller(9990)
        response = await send_feature_update(peer, build_feature_update(("group.version", 1)))
        assert response.error_code == ErrorCode.NONE
        assert (await upgrade(peer, level=25)).code == ErrorCode.NONE
        assert (await upgrade(peer, level=28)).code == ErrorCode.NONE
        assert (await upgrade(peer, level=29)).code == ErrorCode.INVALID_UPDATE_VERSION


@pytest.mark.parametrize(
    ("topic_count", "padding"),
    [
        pytest.param(4, 10_000, id="a few long values"),
        pytest.param(2, 32_000, id="values near the limit"),
        pytest.param(60, 700, id="many values"),
    ],
)
async def test_oversized_error_message_is_shortened_but_names_every_config(
    rules: Path, topic_count: int, padding: int
) -> None:
    """Together the padded values exceed the 32,767 bytes of a string."""
    names = [f"t{number}" for number in range(topic_count)]
    value = "1" + " " * padding
    async with running_controller(config_constraints=rules, metadata_version=30, topic=names) as peer:
        for name in names:
            assert await alter_configs(peer, TOPIC, name, ("retention.ms", value, SET)) == ErrorCode.NONE
        for validate_only in (True, False):
            code, text = await upgrade(peer, level=31, validate_only=validate_only)
            assert code == ErrorCode.INVALID_UPDATE_VERSION
            assert all(f"topic {name}, dynamic retention.ms=1" in text for name in names)
            assert text.endswith(" … (the controller's log has all of it)")


async def test_dynamic_configs_of_a_log_are_audited(rules: Path) -> None:
    """C5: the audit covers records that bypassed validation, and downgrades too."""
    async with running_controller(config_constraints=rules, metadata_version=31) as peer:
        record = ConfigRecord(resource_type=BROKER, resource_name="", name="num.io.threads", value="0")
        await peer.controller.append(PendingBatch.data(record))
        code, text = await upgrade(peer, level=30, upgrade_type=UpgradeType.SAFE_DOWNGRADE)
        assert code == ErrorCode.INVALID_UPDATE_VERSION
        assert "num.io.threads=0" in text


async def test_nothing_is_audited_without_constraints() -> None:
    async with running_controller(metadata_version=30, cluster_id=CLUSTER_ID, static_configs=True) as peer:
        assert (
            await send_registration(peer, build_reporting_registration(1, ("num.io.threads", "abc"))) == ErrorCode.NONE
        )
        assert (await upgrade(peer, level=33)).code == ErrorCode.NONE


@pytest.mark.extended
def test_config_definitions_are_not_imported_without_constraints() -> None:
    """Most nodes need no config definitions, whether they accept or reject a change of metadata.version."""
    program = """
import sys, trio
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.controller_harness import running_controller
from tests.support.mocks.feature_requests import update_features

async def main():
    async with running_controller(metadata_version=30) as peer:
        for level, code in ((31, ErrorCode.NONE), (99, ErrorCode.INVALID_UPDATE_VERSION)):
            assert await update_features(peer, ("metadata.version", level)) == code

trio.run(main)
packages = ("kafkaproto.config", "kafkaproto.kraft.controller_rules.configs.rules")
print(*[name for name in sys.modules if name.startswith(packages)])
"""
    result = subprocess.run([sys.executable, "-c", program], cwd=ROOT, capture_output=True, text=True, check=True)
    assert result.stdout.split() == []
