"""Tests the config audit, which rejects a change of metadata.version if a config is invalid at the target level.

Mock broker processes report static configs, and Kafka's tools make the changes. Covers C1, C2 and C5 of
docs/dev/requirements.md.
"""

from __future__ import annotations

import contextlib

import pytest

from kafkaproto.messages import FeatureLevelRecord
from kafkaproto.messages.base import Message
from mockcontroller import MockController, running
from mockcontroller.real_kafka.tools import Completed, KafkaTools
from tests.support.mocks.broker_process import Process, running_broker_process
from tests.support.releases import NEWEST

CANARY = "canary-8e15"
"""A secret value that must never be revealed."""


STATIC_CONFIGS_REQUEST_VERSION = 6
"""The version of BrokerRegistration that reports static configs."""

# Most constraints apply from NEW_LEVEL on. Only the limit of background.threads is stricter at OLD_LEVEL.
OLD_LEVEL = 30
NEW_LEVEL = 31
RULES = """
[[constraint]]
config = "num.io.threads"
from = 31
at_least = 8
source = "illustrative"

[[constraint]]
config = "num.network.threads"
from = 31
at_least = 3
source = "illustrative"

[[constraint]]
config = "ssl.keystore.password"
from = 31
pattern = "x+"
source = "illustrative"

[[constraint]]
resource = "topic"
config = "retention.ms"
from = 31
at_least = 1000
source = "illustrative"

[[constraint]]
config = "background.threads"
from = 7
at_most = 20
source = "illustrative"

[[constraint]]
config = "background.threads"
from = 31
at_most = 40
source = "illustrative"
"""

# The violations that block the upgrade of a cluster after `add_upgrade_violations`.
RUNNING_BROKER_VIOLATION = "broker 1, static num.io.threads=5: must be at least 8"
FENCED_BROKER_VIOLATION = "broker 2, static num.network.threads=2: must be at least 3"
STATIC_VIOLATIONS = (RUNNING_BROKER_VIOLATION, FENCED_BROKER_VIOLATION)
DYNAMIC_VIOLATION = "broker 1, dynamic num.io.threads=6: must be at least 8"
DEFAULT_VIOLATION = "the default of all brokers, dynamic num.network.threads=1: must be at least 3"
TOPIC_VIOLATION = "topic t1, dynamic retention.ms=5: must be at least 1000"


class Cluster:
    """Runs mock brokers and Kafka's tools against a mock controller that audits static configs."""

    def __init__(self, mock: MockController, tools: KafkaTools, cleanup: contextlib.ExitStack) -> None:
        self._cleanup = cleanup
        self._brokers: dict[int, Process] = {}
        self.mock = mock
        self.tools = tools
        self.connection = ("--bootstrap-controller", mock.bootstrap)

    @property
    def records(self) -> list[Message]:
        """The log, without the fencing records that an expiring broker session can write at any time."""
        return [record for record in self.mock.records if record.NAME != "BrokerRegistrationChangeRecord"]

    def start_broker(self, broker_id: int, *, static_configs: list[str]) -> None:
        """Start a mock broker, and wait until it is unfenced."""
        arguments = ["-C", self.mock.bootstrap, "--id", str(broker_id)]
        for config in static_configs:
            arguments += ["--override", config]
        process = self._cleanup.enter_context(running_broker_process(*arguments))
        self._brokers[broker_id] = process
        ready = process.ready()
        assert ready["state"] == "unfenced"
        assert ready["registration_version"] == STATIC_CONFIGS_REQUEST_VERSION

    def stop_broker(self, broker_id: int) -> None:
        """Stop a broker, which stays registered."""
        exit_code, _ = self._brokers.pop(broker_id).end()
        assert exit_code == 0

    def unregister_broker(self, broker_id: int) -> None:
        result = self.tools.cluster("unregister", *self.connection, "--id", str(broker_id))
        assert result.returncode == 0, result.stderr

    def alter_configs(self, *arguments: str) -> None:
        result = self.tools.configs(*self.connection, "--alter", *arguments)
        assert result.returncode == 0, result.stderr

    def change_level(self, command: str, level: int, *options: str) -> Completed:
        return self.tools.features(*self.connection, command, "--feature", f"metadata.version={level}", *options)

    def assert_rejected(self, command: str, level: int, *violations: str) -> None:
        """Check that the change and its dry run report exactly these violations, and write nothing."""
        before = self.records
        for options in (("--dry-run",), ()):
            result = self.change_level(command, level, *options)
            output = result.stdout + result.stderr
            assert result.returncode == 1, output
            missing = [violation for violation in violations if violation not in output]
            assert missing == [], output
            assert output.count(": must ") == len(violations), output
            assert CANARY not in output
        assert self.records == before

    def assert_accepted(self, command: str, level: int) -> None:
        """Change metadata.version, after a dry run, and check that the new level is written."""
        result = self.change_level(command, level, "--dry-run")
        assert result.returncode == 0, result.stdout + result.stderr
        before = len(self.records)
        result = self.change_level(command, level)
        assert result.returncode == 0, result.stdout + result.stderr
        (record,) = [record for record in self.records[before:] if isinstance(record, FeatureLevelRecord)]
        assert record.name == "metadata.version"
        assert record.feature_level == level


@pytest.fixture
def cluster(kafka_tools, tmp_path):
    """A controller at OLD_LEVEL, with RULES and the topic t1."""
    rules = tmp_path / "rules.toml"
    rules.write_text(RULES)
    with (
        running(static_configs=True, config_constraints=rules, metadata_version=OLD_LEVEL, topic="t1:1") as mock,
        contextlib.ExitStack() as cleanup,
    ):
        yield Cluster(mock, kafka_tools(NEWEST), cleanup)


def add_upgrade_violations(cluster):
    cluster.start_broker(broker_id=1, static_configs=["num.io.threads=5", f"ssl.keystore.password={CANARY}"])
    cluster.start_broker(broker_id=2, static_configs=["num.network.threads=2"])
    cluster.stop_broker(broker_id=2)
    cluster.alter_configs("--broker", "1", "--add-config", "num.io.threads=6")
    cluster.alter_configs("--broker-defaults", "--add-config", "num.network.threads=1")
    cluster.alter_configs("--topic", "t1", "--add-config", "retention.ms=5")


def test_upgrade_is_blocked_until_every_violation_is_fixed(cluster):
    add_upgrade_violations(cluster)
    cluster.assert_rejected(
        "upgrade", NEW_LEVEL, *STATIC_VIOLATIONS, DYNAMIC_VIOLATION, DEFAULT_VIOLATION, TOPIC_VIOLATION
    )

    cluster.alter_configs("--broker", "1", "--add-config", "num.io.threads=8")
    cluster.alter_configs("--topic", "t1", "--delete-config", "retention.ms")
    cluster.assert_rejected("upgrade", NEW_LEVEL, *STATIC_VIOLATIONS, DEFAULT_VIOLATION)

    cluster.alter_configs("--broker-defaults", "--delete-config", "num.network.threads")
    cluster.assert_rejected("upgrade", NEW_LEVEL, *STATIC_VIOLATIONS)

    cluster.stop_broker(broker_id=1)
    cluster.start_broker(broker_id=1, static_configs=["num.io.threads=8", "background.threads=30"])
    cluster.assert_rejected("upgrade", NEW_LEVEL, FENCED_BROKER_VIOLATION)

    cluster.unregister_broker(broker_id=2)
    cluster.assert_accepted("upgrade", NEW_LEVEL)


def test_downgrade_is_blocked_until_the_constraints_of_the_lower_level_hold(cluster):
    """The static configs that a broker reported before an upgrade still count after it."""
    cluster.start_broker(broker_id=1, static_configs=["num.io.threads=8", "background.threads=30"])
    cluster.assert_accepted("upgrade", NEW_LEVEL)

    cluster.alter_configs("--broker-defaults", "--add-config", "background.threads=25")
    static_violation = "broker 1, static background.threads=30: must be at most 20"
    default_violation = "the default of all brokers, dynamic background.threads=25: must be at most 20"
    cluster.assert_rejected("downgrade", OLD_LEVEL, static_violation, default_violation)

    cluster.alter_configs("--broker-defaults", "--delete-config", "background.threads")
    cluster.assert_rejected("downgrade", OLD_LEVEL, static_violation)

    cluster.stop_broker(broker_id=1)
    cluster.assert_rejected("downgrade", OLD_LEVEL, static_violation)

    cluster.start_broker(broker_id=1, static_configs=["background.threads=20"])
    cluster.assert_accepted("downgrade", OLD_LEVEL)


def test_only_brokers_that_report_static_configs_are_audited(cluster):
    # BrokerRegistration v4 cannot report the invalid config.
    old_broker_options = ("--id", "4", "--max-version", "4", "--override", "num.io.threads=1")
    with running_broker_process("-C", cluster.mock.bootstrap, *old_broker_options) as old_broker:
        assert old_broker.ready()["static_configs"] is None
        cluster.start_broker(broker_id=5, static_configs=["num.io.threads=7"])
        cluster.assert_rejected("upgrade", NEW_LEVEL, "broker 5, static num.io.threads=7: must be at least 8")

        cluster.unregister_broker(broker_id=5)
        cluster.assert_accepted("upgrade", NEW_LEVEL)
