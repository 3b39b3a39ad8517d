"""Tests the pytest fixtures ``real_broker`` and ``real_controller``, without starting Java."""

from __future__ import annotations

import pytest
import trio

from mockcontroller import MockController
from mockcontroller.real_kafka import process
from mockcontroller.real_kafka.quorum_member import JoiningNode
from mockcontroller.testing.plugin import GetKafkaTools, StartRealNode
from tests.support.releases import DEFAULT


@pytest.fixture(autouse=True)
def _without_java(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(process, "KafkaTools", lambda version: None)


@pytest.fixture
def kafka_tools() -> GetKafkaTools:
    """Override the plugin's fixture, so that no Kafka distribution is needed."""
    return lambda version: None  # type: ignore[return-value]


@pytest.fixture(autouse=True)
def _not_started(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(JoiningNode, "start", lambda node: node)


def test_fixtures_give_each_node_its_own_id(
    mock_controller: MockController, real_broker: StartRealNode, real_controller: StartRealNode
) -> None:
    """By default brokers are numbered from 1, controllers from 3101, and the version is the default mock's."""
    nodes = [real_broker(mock_controller), real_broker(mock_controller, "4.2.1"), real_controller(mock_controller)]
    assert [(node.role, node.node_id, node.version) for node in nodes] == [
        ("broker", 1, DEFAULT),
        ("broker", 2, "4.2.1"),
        ("controller", 3101, DEFAULT),
    ]


def test_fixture_accepts_node_id_0(mock_controller: MockController, real_broker: StartRealNode) -> None:
    assert real_broker(mock_controller, node_id=0).node_id == 0


async def test_fixture_is_awaited_in_trio(
    nursery: trio.Nursery, mock_controller: MockController, real_broker: StartRealNode
) -> None:
    node = await real_broker(mock_controller, node_id=4)
    assert node.node_id == 4
