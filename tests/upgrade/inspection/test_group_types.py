"""Tests the listing of groups at the broker 4, which has the preview of the consumer protocol."""

from unittest.mock import AsyncMock, Mock

import pytest
import trio
from trio.testing import MockClock

from kafkaproto.client import ClientError
from kafkaproto.messages import ListGroupsResponse
from kafkaproto.messages.list_groups_response import ListedGroup
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade.facts.roles import DIRECTORIES_DENIED
from kafkaupgrade.inspection.group_types import add_group_types
from tests.support.upgrade.clusters import build_cluster, configure
from tests.upgrade.situations import change_broker

LOADING = ListGroupsResponse(error_code=ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)


def build_response(**types):
    return ListGroupsResponse(groups=[ListedGroup(group_id=name, group_type=text) for name, text in types.items()])


def list_types(responses, target="4.1", **broker_fields):
    preview = {"group.coordinator.rebalance.protocols": "classic,consumer"}
    facts = configure(build_cluster("3.9", brokers=(4,)), 4, preview)
    facts = change_broker(facts, 4, address=Address("b4", 9092), **broker_fields)
    discovery = Mock(connect=AsyncMock(return_value=Mock(read=AsyncMock(side_effect=responses))))
    return trio.run(add_group_types, facts, discovery, target, clock=MockClock(autojump_threshold=0)).group_types


def test_listing_waits_for_a_coordinator_that_loads():
    assert list_types([LOADING, ClientError("reset"), build_response(a="Consumer", b="classic")]) == {"a": "consumer"}


@pytest.mark.parametrize(
    ("responses", "options", "reason"),
    [
        ([LOADING] * 200, {}, "COORDINATOR_LOAD_IN_PROGRESS"),
        ([build_response(a="")], {}, "does not list their types"),
        ([], {"failed_directories": DIRECTORIES_DENIED}, "DESCRIBE permission"),
        ([], {"target": None}, "no running broker was asked"),
    ],
)
def test_groups_are_unknown_without_a_complete_list(responses, options, reason):
    assert reason in list_types(responses, **options).reason
