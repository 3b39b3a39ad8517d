"""The option ``--topic NAME:PARTITIONS`` creates topics when the cluster starts."""

from __future__ import annotations

import pytest

from kafkaproto.common.command_options import OptionError
from kafkaproto.messages import (
    TopicRecord,
)
from mockcontroller.options.node import NodeConfig
from tests.mock.handlers.topic_lifecycle import list_partition_records
from tests.support.mocks.controller_harness import running_controller


async def test_topic_option_creates_partitions_without_replicas() -> None:
    async with running_controller(topic=["t:3", "u"]) as peer:
        partitions = list_partition_records(peer)

    assert [partition.partition_id for partition in partitions] == [0, 1, 2, 0]
    assert all(partition.replicas == [] for partition in partitions)
    assert all(partition.leader == -1 for partition in partitions)


async def test_topic_option_does_not_create_topics_again_after_an_election() -> None:
    async with running_controller(topic=["t:3", "u"]) as peer:
        peer.controller.resign()
        await peer.controller.lead()

        assert [record.name for record in peer.records if isinstance(record, TopicRecord)] == ["t", "u"]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"topic": ["a b"]}, "--topic a b"),
        ({"topic": ["t:0"]}, "--topic t:0"),
        ({"topic": ["t", "t:2"]}, "duplicate"),
        ({"config_validation": "maybe"}, "--config-validation maybe"),
        ({"config_constraints": "/nowhere/rules.toml"}, "--config-constraints /nowhere"),
        ({"config_constraints": "x.toml", "config_validation": "off"}, "--config-constraints"),
    ],
)
def test_invalid_topic_or_config_option_raises_option_error(options: dict[str, object], message: str) -> None:
    with pytest.raises(OptionError, match=message):
        NodeConfig.of(**options)
