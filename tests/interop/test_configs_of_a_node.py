"""Compares the configs that the mock and a real 4.4.0 controller describe: value, source, type, synonyms (F1, C8)."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any

import pytest

from kafkaproto.messages import DescribeConfigsRequest, IncrementalAlterConfigsRequest
from kafkaproto.messages.base import Message
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import MockController
from mockcontroller.testing.plugin import MakeMockController

from .feature_requests import open_client
from .real_kafka import CLUSTER_ID, RealController, wait_until

SET_OPERATION = 0
# Config resource types.
BROKER = 4
METRICS = 16
GROUP = 32

NODE_ID = "3000"
IGNORED_CONFIGS = {
    "log.dirs": "where the data are; the mock has them in memory",
    "controller.quorum.election.timeout.ms": "given to the real node, so that it starts at once",
}
"""The only configs whose entries may differ, and why."""

CHANGES: Mapping[tuple[int, str], Mapping[str, str]] = {
    (BROKER, ""): {
        "background.threads": " 12 ",
        "foo": "1",
        "listener.name.controller.max.connections": "5000",
        "log.cleaner.threads": "abc",
        "log.cleanup.policy": "compact,compact",
        "log.retention.minutes": "60",
        "log.retention.ms": "3000",
        "log.roll.ms": "77",
        "log.segment.bytes": "2000000",
        "node.id": "8",
        "ssl.key.password": "x",
    },
    (BROKER, NODE_ID): {
        "bar": "1",
        "listener.name.controller.ssl.key.password": "x",
        "log.cleaner.threads": "2",
        "log.segment.bytes": "3000000",
    },
    (METRICS, "s"): {"interval.ms": " 200 ", "match": "client_id = x", "metrics": "a , b,a"},
    (GROUP, "g"): {"share.isolation.level": "read_committed", "streams.num.warmup.replicas": "3"},
}


def send_request(node: RealController | MockController, request: Message, version: int) -> dict[str, Any]:
    with open_client(node.host, node.port) as client:
        return client.request(request, version)


def describe_configs(
    node: RealController | MockController, resource_type: int, name: str, *, synonyms: bool
) -> dict[str, Any]:
    """Return the entries by name, with the port masked and without `IGNORED_CONFIGS`."""
    resource = DescribeConfigsResource(resource_type=resource_type, resource_name=name, configuration_keys=None)
    response = send_request(node, DescribeConfigsRequest(resources=[resource], include_synonyms=synonyms), version=4)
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


@pytest.mark.parametrize("quorum", ["dynamic", "static"])
def test_described_configs_match_real_controller(
    make_real_controller: Callable[..., RealController], make_mock_controller: MakeMockController, quorum: str
) -> None:
    """Compares them at startup and after the same changes, some of which a running node cannot apply."""
    real = make_real_controller("4.4.0", node_id=3000, quorum=quorum)
    mock = make_mock_controller(behaviour="vanilla", cluster_id=CLUSTER_ID, quorum=quorum)
    _assert_same_configs(real, mock, [(BROKER, NODE_ID), (BROKER, ""), (METRICS, "s"), (GROUP, "g")])

    resources = []
    for (resource_type, name), values in CHANGES.items():
        configs = [
            AlterableConfig(name=key, value=value, config_operation=SET_OPERATION) for key, value in values.items()
        ]
        resources.append(AlterConfigsResource(resource_type=resource_type, resource_name=name, configs=configs))
    for node in (real, mock):
        response = send_request(node, IncrementalAlterConfigsRequest(resources=resources), version=1)
        assert [result["errorCode"] for result in response["responses"]] == [ErrorCode.NONE] * len(CHANGES)

    # A real node publishes a change shortly after it responds.
    wait_until(lambda: "bar" in describe_configs(real, BROKER, NODE_ID, synonyms=False), "the changes are published")
    _assert_same_configs(real, mock, list(CHANGES))


def _assert_same_configs(real: RealController, mock: MockController, resources: list[tuple[int, str]]) -> None:
    for resource_type, name in resources:
        for synonyms in (True, False):
            expected = describe_configs(real, resource_type, name, synonyms=synonyms)
            actual = describe_configs(mock, resource_type, name, synonyms=synonyms)
            assert actual == expected
