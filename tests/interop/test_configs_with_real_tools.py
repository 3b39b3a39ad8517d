"""Tests the mock's config validation with Kafka's `kafka-configs` and `kafka-features`.

Ids such as C4 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.metadata.configs import Configs, Resource
from kafkaproto.messages import ConfigRecord, FeatureLevelRecord
from mockcontroller import MockController
from mockcontroller.real_kafka.tools import Completed
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockController
from tests.support.releases import NEWEST

NODE_ID = "3000"
"""The mock's default node id."""
UNREGISTERED_NODE_ID = "7"
CANARY = "canary-9c02"
"""A secret value that must never be revealed."""

# Each constraint applies from a metadata.version on. By default the mock is at 33, so those from 31 apply.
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


class Target(NamedTuple):
    """A release of `kafka-configs`, the entity that it alters, and that entity's name in a ConfigRecord."""

    tool_version: str
    entity: tuple[str, ...]
    resource_name: str


# The tool of 4.2.1 alters only the default, since it contacts a named node directly.
TARGETS = {
    "one node": Target(NEWEST, NODE_ENTITY, resource_name=NODE_ID),
    "cluster default": Target(NEWEST, DEFAULT_ENTITY, resource_name=""),
    "cluster default with an older tool": Target("4.2.1", DEFAULT_ENTITY, resource_name=""),
}


class LevelChange(NamedTuple):
    """A change of metadata.version that ``violations`` block until ``fixes`` replace them."""

    command: str
    initial_level: int
    target_level: int
    violations: tuple[str, ...]
    fixes: tuple[str, ...]
    valid_configs: tuple[str, ...] = ()
    tool_version: str = NEWEST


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


@pytest.fixture
def rules(tmp_path: Path) -> Path:
    file = tmp_path / "rules.toml"
    file.write_text(RULES)
    return file


@pytest.fixture(params=TARGETS.values(), ids=list(TARGETS))
def target(request: pytest.FixtureRequest) -> Target:
    return request.param


@pytest.fixture
def alter(kafka_tools: GetKafkaTools, target: Target) -> AlterConfigs:
    """A function that runs `kafka-configs --alter` for the target."""
    tools = kafka_tools(target.tool_version)

    def run(mock: MockController, *arguments: str) -> Completed:
        return tools.configs(
            "--bootstrap-controller", mock.bootstrap, "--alter", "--entity-type", "brokers", *target.entity, *arguments
        )

    return run


def replay_configs(mock: MockController, target: Target) -> dict[str, str]:
    """Return the target's configs according to the mock's log."""
    configs = Configs()
    for record in mock.records:
        if isinstance(record, ConfigRecord):
            configs.set_value(record)
    return dict(configs.get(Resource(ConfigResourceType.BROKER, target.resource_name), {}))


def test_value_valid_at_the_finalized_level_can_be_set_and_deleted(
    make_mock_controller: MakeMockController, rules: Path, alter: AlterConfigs, target: Target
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
    target: Target,
    options: dict[str, str],
) -> None:
    """C4: unpatched ("vanilla") Kafka does not validate broker configs."""
    mock = make_mock_controller(**options)  # type: ignore[arg-type]
    result = alter(mock, "--add-config", "log.cleaner.threads=abc")
    assert result.returncode == 0, result.stderr
    assert replay_configs(mock, target)["log.cleaner.threads"] == "abc"


def test_altering_an_unregistered_node_is_rejected(
    make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    result = kafka_tools(NEWEST).configs(
        "--bootstrap-controller",
        make_mock_controller().bootstrap,
        "--alter",
        "--entity-type",
        "brokers",
        "--entity-name",
        UNREGISTERED_NODE_ID,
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
    tools = kafka_tools(NEWEST)
    target_options = ("--bootstrap-controller", mock.bootstrap, "--entity-type", "brokers", *NODE_ENTITY)
    result = tools.configs(*target_options, "--alter", "--add-config", f"num.io.threads=9,{secret}={CANARY}")
    assert result.returncode == 0, result.stderr
    result = tools.configs(*target_options, "--describe")
    assert result.returncode == 0, result.stderr
    assert "num.io.threads=9 sensitive=false" in result.stdout
    assert f"{secret}=null sensitive=true" in result.stdout
    assert CANARY not in result.stdout + result.stderr


def set_cluster_defaults(tools, mock: MockController, *configs: str) -> None:
    options = ("--bootstrap-controller", mock.bootstrap, "--entity-type", "brokers", *DEFAULT_ENTITY)
    result = tools.configs(*options, "--alter", "--add-config", ",".join(configs))
    assert result.returncode == 0, result.stderr


def change_level(tools, mock: MockController, change: LevelChange, *options: str) -> Completed:
    feature = f"metadata.version={change.target_level}"
    return tools.features("--bootstrap-controller", mock.bootstrap, change.command, "--feature", feature, *options)


def assert_rejected(result: Completed, violations: tuple[str, ...]) -> None:
    assert result.returncode == 1
    for violation in violations:
        assert violation in result.stdout + result.stderr


@pytest.mark.parametrize("change", LEVEL_CHANGES.values(), ids=list(LEVEL_CHANGES))
def test_metadata_version_change_is_rejected_until_violations_are_fixed(
    make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools, rules: Path, change: LevelChange
) -> None:
    """C5: the error lists every violation."""
    mock = make_mock_controller(config_constraints=rules, metadata_version=change.initial_level)
    tools = kafka_tools(change.tool_version)

    set_cluster_defaults(tools, mock, *change.violations, *change.valid_configs)
    record_count = len(mock.records)
    assert_rejected(change_level(tools, mock, change, "--dry-run"), change.violations)
    assert_rejected(change_level(tools, mock, change), change.violations)
    assert len(mock.records) == record_count

    set_cluster_defaults(tools, mock, *change.fixes)
    result = change_level(tools, mock, change)
    assert result.returncode == 0, result.stdout + result.stderr
    finalized = mock.records[-1]
    assert isinstance(finalized, FeatureLevelRecord)
    assert finalized.name == "metadata.version"
    assert finalized.feature_level == change.target_level
