"""Tests the mock's config validation with Kafka's `kafka-configs` and `kafka-features` (C4, C5)."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest

from kafkaproto.messages import ConfigRecord, FeatureLevelRecord
from mockcontroller import MockController
from mockcontroller.metadata.configs import Configs, Resource
from mockcontroller.real_kafka.tools import Completed
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockController

NODE_ID = "3000"
BROKER_RESOURCE = 4
CANARY = "canary-9c02"
RULES = """
[[constraint]]
resource = "broker"
config = "num.io.threads"
from = 7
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
config = "background.threads"
from = 7
at_most = 20
source = "illustrative"

[[constraint]]
resource = "broker"
config = "background.threads"
from = 31
at_most = 40
source = "illustrative"

[[constraint]]
resource = "broker"
config = "log.cleaner.threads"
from = 31
at_least = 2
source = "illustrative"
"""

AlterConfigs = Callable[..., Completed]
DEFAULT_ENTITY = ("--entity-default",)
NODE_ENTITY = ("--entity-name", NODE_ID)


@pytest.fixture
def rules(tmp_path: Path) -> Path:
    file = tmp_path / "rules.toml"
    file.write_text(RULES)
    return file


@pytest.fixture(params=[("4.4.0", NODE_ENTITY), ("4.4.0", DEFAULT_ENTITY), ("4.2.1", DEFAULT_ENTITY)], ids=str)
def target(request: pytest.FixtureRequest) -> tuple[str, tuple[str, ...]]:
    """The tool's release and the entity to alter. 4.2.1 gets only the default, as it contacts a named node directly."""
    return request.param


@pytest.fixture
def alter(kafka_tools: GetKafkaTools, target: tuple[str, tuple[str, ...]]) -> AlterConfigs:
    version, entity = target
    tools = kafka_tools(version)

    def run(mock: MockController, *arguments: str) -> Completed:
        return tools.configs(
            "--bootstrap-controller", mock.bootstrap, "--alter", "--entity-type", "brokers", *entity, *arguments
        )

    return run


def replay_configs(mock: MockController, target: tuple[str, tuple[str, ...]]) -> dict[str, str]:
    """Return the target's configs according to the mock's log."""
    configs = Configs()
    for record in mock.records:
        if isinstance(record, ConfigRecord):
            configs.set_value(record)
    _, entity = target
    resource_name = NODE_ID if entity == NODE_ENTITY else ""
    return dict(configs.get(Resource(BROKER_RESOURCE, resource_name), {}))


def test_value_valid_at_the_finalized_level_can_be_set_and_deleted(
    make_mock_controller: MakeMockController, rules: Path, alter: AlterConfigs, target: tuple[str, tuple[str, ...]]
) -> None:
    mock = make_mock_controller(config_constraints=rules)
    result = alter(mock, "--add-config", "num.io.threads=8")
    assert result.returncode == 0, result.stderr
    assert replay_configs(mock, target)["num.io.threads"] == "8"

    result = alter(mock, "--delete-config", "num.io.threads")
    assert result.returncode == 0, result.stderr
    assert "num.io.threads" not in replay_configs(mock, target)


def test_invalid_value_is_rejected_without_revealing_secrets(
    make_mock_controller: MakeMockController, rules: Path, alter: AlterConfigs
) -> None:
    """C4, C8: nothing is written, and the INVALID_CONFIG error omits a secret from the same request."""
    mock = make_mock_controller(config_constraints=rules)
    record_count = len(mock.records)
    result = alter(mock, "--add-config", f"num.io.threads=5,ssl.key.password={CANARY}")
    assert result.returncode == 1
    assert "InvalidConfigurationException" in result.stderr
    assert "num.io.threads=5" in result.stderr
    # Only the exception is checked, because the tool also echoes its command line.
    exception = next(line for line in result.stderr.splitlines() if "InvalidConfigurationException" in line)
    assert CANARY not in exception
    assert len(mock.records) == record_count


@pytest.mark.parametrize("options", [{"behaviour": "vanilla"}, {"config_validation": "off"}], ids=str)
def test_invalid_value_is_written_when_validation_is_off(
    make_mock_controller: MakeMockController,
    alter: AlterConfigs,
    target: tuple[str, tuple[str, ...]],
    options: dict[str, str],
) -> None:
    """C4: a vanilla controller does not validate broker configs."""
    mock = make_mock_controller(**options)  # type: ignore[arg-type]
    result = alter(mock, "--add-config", "log.cleaner.threads=abc")
    assert result.returncode == 0, result.stderr
    assert replay_configs(mock, target)["log.cleaner.threads"] == "abc"


def test_altering_an_unregistered_node_is_rejected(
    make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    result = kafka_tools("4.4.0").configs(
        "--bootstrap-controller",
        make_mock_controller().bootstrap,
        "--alter",
        "--entity-type",
        "brokers",
        "--entity-name",
        "7",
        "--add-config",
        "log.cleaner.threads=2",
    )
    assert result.returncode == 1
    assert "BrokerIdNotRegisteredException" in result.stderr


def test_describe_prints_values_but_hides_secrets(
    make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    """C8: the key password has a listener prefix, because a running node ignores it otherwise."""
    secret = "listener.name.controller.ssl.key.password"
    mock = make_mock_controller()
    tools = kafka_tools("4.4.0")
    target_options = ("--bootstrap-controller", mock.bootstrap, "--entity-type", "brokers", *NODE_ENTITY)
    result = tools.configs(*target_options, "--alter", "--add-config", f"num.io.threads=9,{secret}={CANARY}")
    assert result.returncode == 0, result.stderr
    result = tools.configs(*target_options, "--describe")
    assert result.returncode == 0, result.stderr
    assert "num.io.threads=9 sensitive=false" in result.stdout
    assert f"{secret}=null sensitive=true" in result.stdout
    assert CANARY not in result.stdout + result.stderr


class LevelChange(NamedTuple):
    """A change of metadata.version that ``violations`` block until ``fixes`` replace them."""

    command: str
    initial_level: int
    target_level: int
    violations: tuple[str, ...]
    fixes: tuple[str, ...]
    valid_configs: tuple[str, ...] = ()
    tool_version: str = "4.4.0"


LEVEL_CHANGES = {
    "upgrade with two violations": LevelChange(
        "upgrade",
        initial_level=30,
        target_level=31,
        violations=("num.io.threads=5", "log.cleaner.threads=1"),
        fixes=("num.io.threads=8", "log.cleaner.threads=2"),
    ),
    "downgrade": LevelChange(
        "downgrade",
        initial_level=31,
        target_level=30,
        violations=("background.threads=30",),
        fixes=("background.threads=20",),
        valid_configs=("num.io.threads=9",),
    ),
    "upgrade with an older tool": LevelChange(
        "upgrade",
        initial_level=29,
        target_level=31,
        violations=("num.io.threads=5",),
        fixes=("num.io.threads=8",),
        tool_version="4.2.1",
    ),
}


@pytest.mark.parametrize("change", LEVEL_CHANGES.values(), ids=list(LEVEL_CHANGES))
def test_metadata_version_change_is_rejected_until_violations_are_fixed(
    make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools, rules: Path, change: LevelChange
) -> None:
    """C5: the error lists every violation."""
    mock = make_mock_controller(config_constraints=rules, metadata_version=change.initial_level)
    tools = kafka_tools(change.tool_version)

    def configure(*changes: str) -> None:
        options = ("--bootstrap-controller", mock.bootstrap, "--entity-type", "brokers", *DEFAULT_ENTITY)
        result = tools.configs(*options, "--alter", "--add-config", ",".join(changes))
        assert result.returncode == 0, result.stderr

    def change_level(*options: str) -> Completed:
        feature = f"metadata.version={change.target_level}"
        return tools.features("--bootstrap-controller", mock.bootstrap, change.command, "--feature", feature, *options)

    configure(*change.violations, *change.valid_configs)
    record_count = len(mock.records)
    for options in (("--dry-run",), ()):
        result = change_level(*options)
        assert result.returncode == 1
        for violation in change.violations:
            assert violation in result.stdout + result.stderr
    assert len(mock.records) == record_count

    configure(*change.fixes)
    result = change_level()
    assert result.returncode == 0, result.stdout + result.stderr
    finalized = mock.records[-1]
    assert isinstance(finalized, FeatureLevelRecord)
    assert finalized.name == "metadata.version"
    assert finalized.feature_level == change.target_level
