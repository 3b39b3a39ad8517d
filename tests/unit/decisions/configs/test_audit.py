"""Tests the config audit when metadata.version changes (C5, C8), and the wire format of the draft KIP (C1, C2)."""

from __future__ import annotations

import logging
import subprocess
import sys
from contextlib import asynccontextmanager
from pathlib import Path
from typing import NamedTuple

import pytest

from kafkaproto.constants import UpgradeType
from kafkaproto.messages import BrokerRegistrationChangeRecord, ConfigRecord
from kafkaproto.messages import static_configs as overlay
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.sets import SchemaSet
from mockcontroller.metadata.brokers import BrokerRegistration
from mockcontroller.metadata.image import Image
from mockcontroller.metadata.log import PendingBatch
from tests.unit.controller.harness import Peer, running_controller
from tests.unit.decisions.configs.reporting_brokers import build_reporting_registration
from tests.unit.handlers.broker_requests import CLUSTER_ID, build_broker_registration
from tests.unit.handlers.config_requests import BROKER, CANARY, SET, TOPIC, alter_configs
from tests.unit.handlers.feature_requests import build_feature_update, send_feature_update

ROOT = Path(__file__).parents[3]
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
UNFENCE = -1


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


def get_last_record(peer: Peer):
    last_batch = list(peer.controller.log)[-1]
    return last_batch.records[-1]


async def register(peer: Peer, body: overlay.BrokerRegistrationRequest, version: int = 6) -> int:
    response = await peer.send(overlay.BrokerRegistrationResponse, body, version)
    return response.error_code


VIOLATIONS = (
    "broker 1, static num.io.threads=3: must be at least 8",
    "broker 2, static num.io.threads=5",
    "the default of all brokers, dynamic num.io.threads=6",
    "ssl.key.password=[hidden]",
    "topic t, dynamic retention.ms=7",
)


@asynccontextmanager
async def running_with_violations(rules: Path):
    """Run a controller at level 30 whose configs would have the ``VIOLATIONS`` from level 31."""
    async with running_controller(
        static_configs=True, config_constraints=rules, metadata_version=30, cluster_id=CLUSTER_ID, topic="t"
    ) as peer:
        few_threads = ("num.io.threads", "5")
        secret = ("ssl.key.password", None)
        # An existing violation does not prevent a registration.
        assert await register(peer, build_reporting_registration(1, ("num.io.threads", "3"), secret)) == ErrorCode.NONE
        assert await register(peer, build_reporting_registration(2, few_threads)) == ErrorCode.NONE
        assert await register(peer, build_reporting_registration(3)) == ErrorCode.NONE
        assert await alter_configs(peer, BROKER, "1", ("num.io.threads", "9", SET)) == ErrorCode.NONE
        invalid_defaults = [("num.io.threads", "6", SET), ("ssl.key.password", CANARY, SET)]
        assert await alter_configs(peer, BROKER, "", *invalid_defaults) == ErrorCode.NONE
        assert await alter_configs(peer, TOPIC, "t", ("retention.ms", "7", SET)) == ErrorCode.NONE

        yield peer


@pytest.mark.parametrize(
    ("validate_only", "summary"),
    [(True, "[4/4] "), (False, "5 configs would be against its rules")],
    ids=["dry run", "upgrade"],
)
async def test_c5_rejected_upgrade_lists_every_violation_and_writes_nothing(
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
        assert CANARY not in caplog.text + text


async def test_c5_upgrade_succeeds_once_every_violation_is_fixed(rules: Path) -> None:
    async with running_with_violations(rules) as peer:
        assert (await upgrade(peer, level=33)).code == ErrorCode.INVALID_UPDATE_VERSION

        # Another incarnation may be rejected as a duplicate. The registered one can always update its configs.
        code = await register(peer, build_reporting_registration(1, ("num.io.threads", "8")))
        assert code in (ErrorCode.NONE, ErrorCode.DUPLICATE_BROKER_REGISTRATION)
        for broker_id in (1, 2):
            broker = peer.controller.state.committed.brokers[broker_id]
            body = build_reporting_registration(
                broker_id, ("num.io.threads", "8"), incarnation_id=broker.incarnation_id, log_dirs=list(broker.log_dirs)
            )
            assert await register(peer, body) == ErrorCode.NONE
        valid_defaults = [("num.io.threads", "8", SET), ("ssl.key.password", "xx", SET)]
        assert await alter_configs(peer, BROKER, "", *valid_defaults) == ErrorCode.NONE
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
            assert await register(peer, registration) == ErrorCode.NONE
        epoch = peer.controller.state.committed.brokers[2].epoch
        change = BrokerRegistrationChangeRecord(broker_id=2, broker_epoch=epoch, fenced=UNFENCE)
        await peer.controller.append(PendingBatch.data(change))
        assert [broker.fenced for broker in peer.controller.state.committed.brokers.values()] == [True, False]
        _, text = await upgrade(peer, level=31, validate_only=True)
        assert "broker 1, static num.io.threads=5: must be at least 8 [fenced broker]" in text
        assert "broker 2, static num.io.threads=5: must be at least 8 [broker]" in text


async def test_audit_comes_after_the_checks_of_features(rules: Path, caplog: pytest.LogCaptureFixture) -> None:
    """C5, F1: the response gives the feature error. A dry run and the log list the configs after it."""
    caplog.set_level(logging.INFO)
    options = {"release": "4.4", "metadata_version": 25, "register": ["9990=4.0"], "config_constraints": rules}
    async with running_controller(options) as peer:
        assert await alter_configs(peer, BROKER, "", ("num.io.threads", "3", SET)) == ErrorCode.NONE
        code, text = await upgrade(peer, level=29)
        assert code == ErrorCode.INVALID_UPDATE_VERSION
        assert "controller 9990 supports only level 7 to 25" in text
        assert "first of 2 obstacles" in text
        assert "num.io.threads" not in text
        assert "obstacle 2 of 2: metadata.version can't be set to level 29: the default of all brokers" in caplog.text

        _, text = await upgrade(peer, level=29, validate_only=True)
        positions = [text.index(part) for part in ("[1/2] ", "controller 9990", "[2/2] ", "num.io.threads=3")]
        assert positions == sorted(positions)


async def test_violation_blocks_only_the_change_to_the_level_of_its_rule(rules: Path) -> None:
    async with running_controller(
        release="4.4", metadata_version=25, register=["9990=4.0"], config_constraints=rules
    ) as peer:
        assert await alter_configs(peer, BROKER, "", ("num.io.threads", "3", SET)) == ErrorCode.NONE
        await peer.unregister_controller(9990)
        response = await send_feature_update(peer, build_feature_update(("group.version", 1)))
        assert response.error_code == ErrorCode.NONE
        assert (await upgrade(peer, level=25)).code == ErrorCode.NONE
        assert (await upgrade(peer, level=28)).code == ErrorCode.NONE
        assert (await upgrade(peer, level=29)).code == ErrorCode.INVALID_UPDATE_VERSION


@pytest.mark.parametrize(("topic_count", "padding"), [(4, 10_000), (2, 32_000), (60, 700)])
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


async def test_without_validation_nothing_is_audited() -> None:
    async with running_controller(metadata_version=30, cluster_id=CLUSTER_ID, static_configs=True) as peer:
        assert await register(peer, build_reporting_registration(1, ("num.io.threads", "abc"))) == ErrorCode.NONE
        assert (await upgrade(peer, level=33)).code == ErrorCode.NONE


def test_without_validation_no_definition_is_read() -> None:
    """Most nodes need no config definitions, whether they accept or reject a change of metadata.version."""
    program = """
import sys, trio
from kafkaproto.protocol.error_codes import ErrorCode
from tests.unit.controller.harness import running_controller
from tests.unit.handlers.feature_requests import update_features

async def main():
    async with running_controller(metadata_version=30) as peer:
        for level, code in ((31, ErrorCode.NONE), (99, ErrorCode.INVALID_UPDATE_VERSION)):
            assert await update_features(peer, ("metadata.version", level)) == code

trio.run(main)
packages = ("kafkaproto.config", "mockcontroller.decisions.configs.rules")
print(*[name for name in sys.modules if name.startswith(packages)])
"""
    result = subprocess.run([sys.executable, "-c", program], cwd=ROOT, capture_output=True, text=True, check=True)
    assert result.stdout.split() == []


async def test_c1_registration_v6_is_advertised_only_with_static_configs() -> None:
    for enabled, highest in ((True, 6), (False, 4)):
        async with running_controller(static_configs=enabled) as peer:
            response = await peer.api_versions()
            ranges = {api.api_key: (api.min_version, api.max_version) for api in response.api_keys}
            assert ranges[ApiKey.BROKER_REGISTRATION] == (0, highest)


REPORTED = (("num.io.threads", "8"), ("ssl.key.password", None))


@pytest.mark.parametrize(("level", "record_version", "stored"), [(29, 3, ()), (30, 5, REPORTED), (33, 5, REPORTED)])
async def test_static_configs_are_stored_from_level_30(level, record_version, stored) -> None:
    """C2: log, image and snapshot hold them."""
    async with running_controller(static_configs=True, metadata_version=level, cluster_id=CLUSTER_ID) as peer:
        assert await register(peer, build_reporting_registration(1, *REPORTED)) == ErrorCode.NONE
        record = get_last_record(peer)
        image = peer.controller.state.committed
    assert record.version == record_version
    assert record.message.NAME == "RegisterBrokerRecord"
    assert image.brokers[1].static_configs == stored

    restored = Image()
    restored.features = image.features.clone()
    for snapshot_record in image.brokers.records(level):
        restored.brokers.register(snapshot_record, 0)
    assert dict(restored.brokers) == dict(image.brokers)
    assert dict(image.clone().brokers) == dict(image.brokers)


@pytest.mark.parametrize("request_version", [4, 5])
@pytest.mark.parametrize(("level", "record_version"), [(29, 3), (30, 4), (33, 4)])
async def test_registration_of_an_older_version_clears_static_configs(level, record_version, request_version) -> None:
    async with running_controller(static_configs=True, metadata_version=level, cluster_id=CLUSTER_ID) as peer:
        first_request = build_reporting_registration(1, *REPORTED)
        assert await register(peer, first_request) == ErrorCode.NONE
        directory_id = build_broker_registration().incarnation_id  # any UUID will do
        request = build_reporting_registration(1, incarnation_id=first_request.incarnation_id, log_dirs=[directory_id])
        assert await register(peer, request, request_version) == ErrorCode.NONE
        assert peer.controller.state.committed.brokers[1].static_configs == ()
        assert get_last_record(peer).version == record_version


async def test_c1_registration_v4_works_with_and_without_static_configs() -> None:
    for enabled in (True, False):
        async with running_controller(static_configs=enabled, cluster_id=CLUSTER_ID) as peer:
            frame = SchemaSet.bundled().encode_request(
                build_broker_registration(), version=4, correlation_id=1, client_id="b"
            )
            request = peer.controller.schema_set.decode_request(frame)
            assert (await peer.reply(request.body, version=4)).outcome == "NONE"
            assert get_last_record(peer).version == 4


UUID_HEX = "0102030405060708090a0b0c0d0e0f10"

REQUEST_6 = bytes.fromhex(
    "00000001"  # broker 1
    "0263"  # cluster "c"
    + UUID_HEX  # incarnation
    + "01"  # no listener
    "01"  # no feature
    "00"  # no rack
    "00"  # not migrating
    "01"  # no log directory
    "ffffffffffffffff"  # no previous epoch
    "03"  # two static configs
    "026103313200"  # "a": "12"
    "02620000"  # "b": null
    "01"  # one tagged field
    "001102" + UUID_HEX  # tag 0, 17 bytes: one cordoned directory
)  # fmt: skip

RECORD_5 = bytes.fromhex(
    "00000001"  # broker 1
    "00"  # not migrating
    + UUID_HEX  # incarnation
    + "0000000000000007"  # epoch
    "01"  # no endpoint
    "01"  # no feature
    "00"  # no rack
    "01"  # fenced
    "00"  # not shutting down
    "03"  # three tagged fields
    "001102" + UUID_HEX  # tag 0, 17 bytes: one log directory
    + "010101"  # tag 1: cordoned, none
    "020b03"  # tag 2, 11 bytes: two static configs
    "026103313200"  # "a": "12"
    "02620000"  # "b": null
)  # fmt: skip


def test_c1_request_v6_matches_its_expected_bytes() -> None:
    request = SchemaSet.bundled("static-configs").decode("BrokerRegistrationRequest", version=6, data=REQUEST_6)
    assert isinstance(request, overlay.BrokerRegistrationRequest)
    assert [(config.name, config.value) for config in request.static_configs] == [("a", "12"), ("b", None)]
    assert [directory.hex for directory in request.cordoned_log_dirs] == [UUID_HEX]
    assert SchemaSet.bundled("static-configs").encode(request, version=6) == REQUEST_6


def test_c2_record_v5_matches_its_expected_bytes() -> None:
    record = SchemaSet.bundled("static-configs").decode("RegisterBrokerRecord", version=5, data=RECORD_5)
    assert isinstance(record, overlay.RegisterBrokerRecord)
    assert BrokerRegistration.of(record).static_configs == (("a", "12"), ("b", None))  # type: ignore[arg-type]
    assert BrokerRegistration.of(record).cordoned_log_dirs == ()  # type: ignore[arg-type]
    assert SchemaSet.bundled("static-configs").encode(record, version=5) == RECORD_5


async def test_dynamic_configs_of_a_log_are_audited(rules: Path) -> None:
    """C5: the audit covers records that bypassed validation, and downgrades too."""
    async with running_controller(config_constraints=rules, metadata_version=31) as peer:
        record = ConfigRecord(resource_type=BROKER, resource_name="", name="num.io.threads", value="0")
        await peer.controller.append(PendingBatch.data(record))
        code, text = await upgrade(peer, level=30, upgrade_type=UpgradeType.SAFE_DOWNGRADE)
        assert code == ErrorCode.INVALID_UPDATE_VERSION
        assert "num.io.threads=0" in text
