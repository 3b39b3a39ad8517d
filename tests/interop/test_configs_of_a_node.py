"""Compares the configs that the mock and a real 4.4.0 controller describe: value, source, type and synonyms.

Covers F1 and C8 of docs/dev/requirements.md.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

import pytest

from kafkaproto.common.constants import ConfigOperation, ConfigResourceType
from kafkaproto.messages import DescribeConfigsRequest, IncrementalAlterConfigsRequest
from kafkaproto.messages.base import Message
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import MockController
from mockcontroller.testing.plugin import MakeMockController
from tests.support.real_kafka.feature_requests import open_client
from tests.support.real_kafka.nodes import CLUSTER_ID, RealController, wait_until
from tests.support.releases import NEWEST


class Resource(NamedTuple):
    type: ConfigResourceType
    name: str


NODE_ID = 3000
"""The mock's default id, which the real controller is given too."""
THIS_NODE = Resource(ConfigResourceType.BROKER, name=str(NODE_ID))
CLUSTER_DEFAULT = Resource(ConfigResourceType.BROKER, name="")
SUBSCRIPTION = Resource(ConfigResourceType.CLIENT_METRICS, name="s")
GROUP = Resource(ConfigResourceType.GROUP, name="g")

IGNORED_CONFIGS = {
    "log.dirs": "where the data are; the mock has them in memory",
    "controller.quorum.election.timeout.ms": "given to the real node, so that it starts at once",
}
"""The only configs whose entries may differ, and why."""

CHANGES: Mapping[Resource, Mapping[str, str]] = {
    CLUSTER_DEFAULT: {
        "background.threads": " 12 ",  # Surrounding spaces.
        "foo": "1",  # An undefined config.
        "listener.name.controller.max.connections": "5000",  # A listener's override.
        "log.cleaner.threads": "abc",  # An invalid value.
        "log.cleanup.policy": "compact,compact",  # A duplicate in a list.
        "log.retention.minutes": "60",  # A synonym of the next config.
        "log.retention.ms": "3000",
        "log.roll.ms": "77",  # Its synonym, log.roll.hours, keeps its default.
        "log.segment.bytes": "2000000",  # Overridden for the node.
        "node.id": "8",  # A read-only config.
        "ssl.key.password": "x",  # A secret without a listener prefix.
    },
    THIS_NODE: {
        "bar": "1",  # An undefined config.
        "listener.name.controller.ssl.key.password": "x",  # A secret with a listener prefix.
        "log.cleaner.threads": "2",  # Overrides an invalid default.
        "log.segment.bytes": "3000000",  # Overrides a valid default.
    },
    SUBSCRIPTION: {"interval.ms": " 200 ", "match": "client_id = x", "metrics": "a , b,a"},  # Spaces and duplicates.
    GROUP: {"share.isolation.level": "read_committed", "streams.num.warmup.replicas": "3"},  # Ordinary values.
}


def send_request(node: RealController | MockController, request: Message, version: int) -> dict[str, Any]:
    with open_client(node.host, node.port) as client:
        return client.request(request, version)


def describe_configs(node: RealController | MockController, resource: Resource, *, synonyms: bool) -> dict[str, Any]:
    """Return the entries by name, with the port masked and without `IGNORED_CONFIGS`."""
    query = DescribeConfigsResource(
        resource_type=resource.type.value, resource_name=resource.name, configuration_keys=None
    )
    response = send_request(node, DescribeConfigsRequest(resources=[query], include_synonyms=synonyms), version=4)
    (result,) = response["results"]
    assert result["errorCode"] == ErrorCode.NONE
    port = re.compile(rf":{node.port}\b")
    configs = _mask_port(result["configs"], port)
    return {config["name"]: config for config in configs if config["name"] not in IGNORED_CONFIGS}


def _mask_port(value: Any, port: re.Pattern[str]) -> Any:
    if isinstance(value, dict):
        return {key: _mask_port(item, port) for key, item in value.items()}
    if isinstance(value, list):
        return [_mask_port(item, port) for item in value]
    return port.sub(":PORT", value) if isinstance(value, str) else value


def apply_changes(node: RealController | MockController) -> None:
    """Set all of CHANGES in one request, which must succeed."""
    resources = []
    for resource, values in CHANGES.items():
        configs = [
            AlterableConfig(name=name, value=value, config_operation=ConfigOperation.SET.value)
            for name, value in values.items()
        ]
        resources.append(
            AlterConfigsResource(resource_type=resource.type.value, resource_name=resource.name, configs=configs)
        )
    response = send_request(node, IncrementalAlterConfigsRequest(resources=resources), version=1)
    assert [result["errorCode"] for result in response["responses"]] == [ErrorCode.NONE] * len(CHANGES)


def has_published_changes(real: RealController) -> bool:
    """Return whether the node describes the undefined config that only CHANGES sets."""
    return "bar" in describe_configs(real, THIS_NODE, synonyms=False)


def assert_same_configs(real: RealController, mock: MockController) -> None:
    for resource in CHANGES:
        for synonyms in (True, False):
            expected = describe_configs(real, resource, synonyms=synonyms)
            assert describe_configs(mock, resource, synonyms=synonyms) == expected


@pytest.mark.parametrize("quorum", ["dynamic", "static"])
def test_described_configs_match_real_controller_before_and_after_changes(
    make_real_controller: Callable[..., RealController], make_mock_controller: MakeMockController, quorum: str
) -> None:
    real = make_real_controller(NEWEST, node_id=NODE_ID, quorum=quorum)
    mock = make_mock_controller(behaviour="vanilla", cluster_id=CLUSTER_ID, quorum=quorum)
    assert_same_configs(real, mock)

    apply_changes(real)
    apply_changes(mock)
    # A real node publishes a change shortly after it responds.
    wait_until(lambda: has_published_changes(real), "the changes are published")
    assert_same_configs(real, mock)
