"""Tests the config audit with mock broker processes that report static configs, and Kafka's tools (C1, C2, C5, C7)."""

from __future__ import annotations

import contextlib
import io
import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from kafkaproto.messages import FeatureLevelRecord
from kafkaproto.messages.base import Message
from kafkaproto.tools.inspect import dump_log
from mockcontroller import MockController, MockOptions, running
from mockcontroller.real_kafka.tools import Completed, KafkaTools
from mockcontroller.testing.plugin import GetKafkaTools
from tests.unit.mock_broker.process import Process, running_broker_process

from .conftest import NEWEST

CANARY = "canary-8e15"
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

StartBroker = Callable[..., Process]


def build_options(rules: Path) -> MockOptions:
    return {
        "static_configs": True,
        "config_constraints": rules,
        "metadata_version": 30,
        "topic": "t1:1",
    }


class Cluster:
    """Runs Kafka's tools against a mock controller that audits static configs."""

    def __init__(self, mock: MockController, tools: KafkaTools) -> None:
        self.mock = mock
        self.tools = tools
        self.connection = ("--bootstrap-controller", mock.bootstrap)

    @property
    def records(self) -> list[Message]:
        """The log, without the fencing records that an expiring broker session can write at any time."""
        return [record for record in self.mock.records if record.NAME != "BrokerRegistrationChangeRecord"]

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
        result = self.change_level(command, level, "--dry-run")
        assert result.returncode == 0, result.stdout + result.stderr
        before = len(self.records)
        result = self.change_level(command, level)
        assert result.returncode == 0, result.stdout + result.stderr
        (record,) = [record for record in self.records[before:] if isinstance(record, FeatureLevelRecord)]
        assert record.name == "metadata.version"
        assert record.feature_level == level


def stop_broker(process: Process) -> None:
    exit_code, _ = process.end()
    assert exit_code == 0


@pytest.fixture
def start_broker() -> Iterator[StartBroker]:
    """Starts mock brokers, and waits until they are ready; they are gone at the end."""
    with contextlib.ExitStack() as processes:

        def make(mock: MockController, broker_id: int, *overrides: str) -> Process:
            arguments = []
            for override in overrides:
                arguments += ["--override", override]
            process = processes.enter_context(
                running_broker_process("-C", mock.bootstrap, "--id", str(broker_id), *arguments)
            )
            ready = process.ready()
            assert ready["state"] == "unfenced"
            assert ready["registration_version"] == 6
            return process

        yield make


def check_downgrade_is_blocked_until_fixed(cluster, start_broker, *, mock, broker):
    """A downgrade is audited against the lower level's constraints. ``broker`` runs with background.threads=30."""
    cluster.alter_configs("--broker-defaults", "--add-config", "background.threads=25")
    static_1 = "broker 1, static background.threads=30: must be at most 20"
    default = "the default of all brokers, dynamic background.threads=25: must be at most 20"
    cluster.assert_rejected("downgrade", 30, static_1, default)
    cluster.alter_configs("--broker-defaults", "--delete-config", "background.threads")
    cluster.assert_rejected("downgrade", 30, static_1)
    stop_broker(broker)
    cluster.assert_rejected("downgrade", 30, static_1)
    start_broker(mock, 1, "background.threads=20")
    cluster.assert_accepted("downgrade", 30)


def test_upgrade_and_downgrade_are_blocked_until_every_violation_is_fixed(
    kafka_tools: GetKafkaTools, start_broker: StartBroker, tmp_path: Path
) -> None:
    rules = tmp_path / "rules.toml"
    rules.write_text(RULES)
    with running(**build_options(rules)) as mock:
        cluster = Cluster(mock, kafka_tools(NEWEST))

        # Violations of a running broker, a fenced broker, the cluster default and a topic are all reported.
        first = start_broker(mock, 1, "num.io.threads=5", f"ssl.keystore.password={CANARY}")
        second = start_broker(mock, 2, "num.network.threads=2")
        stop_broker(second)
        cluster.alter_configs("--broker", "1", "--add-config", "num.io.threads=6")
        cluster.alter_configs("--broker-defaults", "--add-config", "num.network.threads=1")
        cluster.alter_configs("--topic", "t1", "--add-config", "retention.ms=5")
        static_1 = "broker 1, static num.io.threads=5: must be at least 8"
        static_2 = "broker 2, static num.network.threads=2: must be at least 3"
        dynamic_1 = "broker 1, dynamic num.io.threads=6: must be at least 8"
        default = "the default of all brokers, dynamic num.network.threads=1: must be at least 3"
        topic = "topic t1, dynamic retention.ms=5: must be at least 1000"
        cluster.assert_rejected("upgrade", 31, static_1, static_2, dynamic_1, default, topic)

        # Fix the dynamic configs.
        cluster.alter_configs("--broker", "1", "--add-config", "num.io.threads=8")
        cluster.alter_configs("--topic", "t1", "--delete-config", "retention.ms")
        cluster.assert_rejected("upgrade", 31, static_1, static_2, default)
        cluster.alter_configs("--broker-defaults", "--delete-config", "num.network.threads")
        cluster.assert_rejected("upgrade", 31, static_1, static_2)

        # Restart broker 1 with a valid config, and unregister broker 2.
        stop_broker(first)
        first = start_broker(mock, 1, "num.io.threads=8", "background.threads=30")
        cluster.assert_rejected("upgrade", 31, static_2)
        result = cluster.tools.cluster("unregister", *cluster.connection, "--id", "2")
        assert result.returncode == 0, result.stderr
        cluster.assert_accepted("upgrade", 31)

        check_downgrade_is_blocked_until_fixed(cluster, start_broker, mock=mock, broker=first)


def test_broker_that_reports_no_static_configs_is_not_audited(
    kafka_tools: GetKafkaTools, start_broker: StartBroker, tmp_path: Path
) -> None:
    """C5: the other brokers are still audited."""
    rules = tmp_path / "rules.toml"
    rules.write_text(RULES)
    with running(**build_options(rules)) as mock:
        cluster = Cluster(mock, kafka_tools(NEWEST))
        old_broker_options = ("-C", mock.bootstrap, "--id", "4", "--max-version", "4", "--override", "num.io.threads=1")
        with running_broker_process(*old_broker_options) as process:
            assert process.ready()["static_configs"] is None
            start_broker(mock, 5, "num.io.threads=7")
            cluster.assert_rejected("upgrade", 31, "broker 5, static num.io.threads=7: must be at least 8")
            result = cluster.tools.cluster("unregister", *cluster.connection, "--id", "5")
            assert result.returncode == 0, result.stderr
            cluster.assert_accepted("upgrade", 31)


def dump_records(directory: Path) -> list[dict[str, Any]]:
    """Return the records of a log as our ``kafka-dump-log`` prints them."""
    logs = sorted(str(path) for path in directory.rglob("__cluster_metadata-0/*.log"))
    with contextlib.redirect_stdout(io.StringIO()) as out:
        assert dump_log.main(["--cluster-metadata-decoder", "--files", ",".join(logs)]) == 0
    records: list[dict[str, Any]] = []
    for line in out.getvalue().splitlines():
        _, separator, payload = line.partition("payload: ")
        if separator:
            records.append(json.loads(payload))
    return records


def read_reported_configs(tmp_path: Path, name: str, extra_lines: str) -> dict[str, str | None]:
    """Start a broker with the required settings and ``extra_lines``, and return its static configs from the log."""
    directory = tmp_path / name
    directory.mkdir()
    file = directory / "server.properties"
    with running(static_configs=True, data_dir=directory / "data") as mock:
        file.write_text(
            "process.roles=broker\nnode.id=1\ncontroller.listener.names=CONTROLLER\n"
            f"controller.quorum.bootstrap.servers=127.0.0.1:9093\n{extra_lines}"
        )
        with running_broker_process("--config", str(file), "-C", mock.bootstrap) as process:
            ready = process.ready()
            assert process.end() == (0, "")
    (record,) = (record for record in dump_records(directory) if record["type"] == "REGISTER_BROKER_RECORD")
    assert record["version"] == 5
    configs = {config["name"]: config["value"] for config in record["data"]["staticConfigs"]}
    assert len(configs) == len(record["data"]["staticConfigs"]) == ready["static_configs"]
    return configs


def test_broker_reports_defaults_and_overrides_but_no_secret_values(tmp_path: Path) -> None:
    """C7: configs that are internal or have no value are omitted."""
    plain = read_reported_configs(tmp_path, "plain", extra_lines="")
    changed = read_reported_configs(tmp_path, "changed", "log.segment.bytes=20000000\n")
    secret = read_reported_configs(tmp_path, "secret", f"ssl.key.password={CANARY}\nacme={CANARY}\n")

    assert plain["log.segment.bytes"] == "1073741824"
    assert changed == plain | {"log.segment.bytes": "20000000"}
    assert secret == plain | {"ssl.key.password": None}
    # Null is reserved for secrets.
    assert None not in plain.values()
    assert not {"broker.rack", "ssl.key.password", "log.retention.ms"} & plain.keys()
    facts = json.loads((Path(__file__).parents[2] / "schemas/releases/configs-4.4.0.json").read_text())["broker"]
    internal = {config["name"] for config in facts if config["internal"]}
    assert len(internal) > 10
    assert not internal & plain.keys()
