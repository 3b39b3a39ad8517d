"""Tests that reads share a connection without waiting for each other, and that other requests have it alone.

``broker`` responds to DescribeConfigs and IncrementalAlterConfigs only when the test lets it.
"""

import pytest
import trio
from trio.testing import wait_all_tasks_blocked

from kafkaproto.client import Address, ConnectionLostError, NodeUnreachableError
from kafkaproto.messages import (
    DescribeConfigsRequest,
    DescribeConfigsResponse,
    ListGroupsResponse,
    SaslAuthenticateResponse,
)
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.list_groups_response import ListedGroup
from kafkaproto.protocol.api_keys import ApiKey
from tests.client.admin.held_node import hold_responses
from tests.support.client.scripted_cluster import BROKER_ADDRESS, LOGIN
from tests.support.client.scripted_configs import echo_resource_names, make_alter_handler

REQUEST_TIMEOUT_S = 30


class Caller:
    """Starts the calls of a client without retries, and collects their results by topic."""

    def __init__(self, nursery, admin):
        self.results = {}
        self._nursery = nursery
        self._admin = admin
        self._scopes = {}

    async def describe(self, *topics):
        async def read_name(topic):
            (entry,) = await self._admin.describe_configs(topic)
            return entry.value

        for topic in topics:
            await self._start(topic, read_name)

    async def alter(self, topic):
        await self._start(topic, lambda topic: self._admin.alter_configs(topic, {"retention.ms": 1}))

    async def request(self, topic):
        request = DescribeConfigsRequest(resources=[DescribeConfigsResource(resource_name=topic)])
        await self._start(topic, lambda _: self._admin.request(request, DescribeConfigsResponse))

    async def cancel(self, topic):
        self._scopes[topic].cancel()
        await wait_all_tasks_blocked()

    async def _start(self, topic, call):
        async def run():
            with self._scopes.setdefault(topic, trio.CancelScope()):
                try:
                    self.results[topic] = await call(topic)
                except ConnectionLostError as error:
                    self.results[topic] = error

        self._nursery.start_soon(run)
        await wait_all_tasks_blocked()


@pytest.fixture
def broker(cluster):
    cluster.script(BROKER_ADDRESS, ApiKey.DESCRIBE_CONFIGS, echo_resource_names)
    cluster.script(BROKER_ADDRESS, ApiKey.INCREMENTAL_ALTER_CONFIGS, make_alter_handler())
    cluster.script(BROKER_ADDRESS, ApiKey.SASL_AUTHENTICATE, SaslAuthenticateResponse(session_lifetime_ms=100_000))
    return hold_responses(cluster, BROKER_ADDRESS)


@pytest.fixture
async def caller(nursery, cluster, broker):
    return Caller(nursery, cluster.make_client(BROKER_ADDRESS, login=LOGIN))


async def test_reads_are_sent_before_the_first_response_and_each_gets_its_own(caller, broker):
    await caller.describe("a", "b", "c")
    assert broker.arrived == ["a", "b", "c"]
    assert caller.results == {}
    await broker.respond(3)
    assert caller.results == {"a": "a", "b": "b", "c": "c"}
    assert broker.connections == 1


@pytest.mark.parametrize("send", [Caller.alter, Caller.request])
async def test_write_or_raw_request_has_the_connection_alone(caller, broker, send):
    await caller.describe("before")
    await send(caller, "alone")
    await caller.describe("after")
    assert broker.arrived == ["before"]
    await broker.respond()
    assert broker.arrived == ["before", "alone"]
    await broker.respond()
    assert broker.arrived == ["before", "alone", "after"]


async def test_reauthentication_waits_for_the_reads_in_flight(caller, broker, autojump_clock):
    await caller.describe("first")
    await broker.respond()
    await trio.sleep(80)
    await caller.describe("before")
    await trio.sleep(5)
    await caller.describe("after")
    assert broker.arrived == ["first", "before"]

    await broker.respond(2)
    assert caller.results["after"] == "after"
    assert broker.keys()[-3:] == [ApiKey.SASL_HANDSHAKE, ApiKey.SASL_AUTHENTICATE, ApiKey.DESCRIBE_CONFIGS]
    assert broker.connections == 1


async def test_cancelled_read_within_the_queue_leaves_the_connection_usable(caller, broker):
    await caller.describe("a", "cancelled", "c")
    await caller.cancel("cancelled")
    await broker.respond(3)
    await caller.describe("d")
    await broker.respond()
    assert caller.results == {"a": "a", "c": "c", "d": "d"}
    assert broker.connections == 1


async def test_write_after_a_cancelled_last_read_takes_a_new_connection(caller, broker):
    await caller.describe("a", "cancelled")
    await caller.alter("changed")
    await caller.cancel("cancelled")
    await broker.respond(3)
    assert caller.results == {"a": "a", "changed": None}
    assert broker.arrived == ["a", "cancelled", "changed"]
    assert broker.connections == 2


async def test_cancelled_first_read_closes_the_connection_and_the_others_restart_without_a_retry(caller, broker):
    await caller.describe("cancelled", "b", "c")
    await caller.cancel("cancelled")
    assert sorted(broker.arrived) == ["b", "b", "c", "c", "cancelled"]
    await broker.respond(5)
    assert caller.results == {"b": "b", "c": "c"}
    assert broker.connections == 2


async def test_request_timeout_of_a_queued_read_begins_at_its_turn(caller, broker, autojump_clock):
    await caller.describe("a", "b")
    await trio.sleep(REQUEST_TIMEOUT_S - 10)
    await broker.respond()
    await trio.sleep(REQUEST_TIMEOUT_S - 1)
    assert caller.results == {"a": "a"}
    await trio.sleep(2)
    assert caller.results["b"].reason == "timed out"


async def test_list_groups_asks_all_brokers_before_any_responds(nursery, cluster):
    other_id, other_address = 5, Address("other-broker.invalid", 9092)
    cluster.brokers[other_id] = other_address
    cluster.add_node(other_id, other_address)
    brokers = []
    for address, group_ids in {BROKER_ADDRESS: ["c", "moving"], other_address: ["moving", "a"]}.items():
        groups = [ListedGroup(group_id=group_id) for group_id in group_ids]
        cluster.script(address, ApiKey.LIST_GROUPS, ListGroupsResponse(groups=groups))
        brokers.append(hold_responses(cluster, address))

    async def respond_once_all_are_asked():
        await wait_all_tasks_blocked()
        assert [broker.arrived for broker in brokers] == [["ListGroupsRequest"]] * 2
        for broker in brokers:
            await broker.respond()

    nursery.start_soon(respond_once_all_are_asked)
    assert await cluster.make_client(BROKER_ADDRESS).list_groups() == ["a", "c", "moving"]


@pytest.mark.parametrize("first_call", ["read", "request"])
async def test_request_that_waits_for_an_earlier_one_fails_unsent_at_its_deadline(
    cluster, broker, nursery, autojump_clock, first_call
):
    connection = await cluster.open_connection(BROKER_ADDRESS)
    request = DescribeConfigsRequest(resources=[DescribeConfigsResource(resource_name="orders")])
    nursery.start_soon(getattr(connection, first_call), request, DescribeConfigsResponse)
    await trio.sleep(1)
    with pytest.raises(NodeUnreachableError, match="earlier requests got no response in time"):
        await connection.request(request, DescribeConfigsResponse, deadline=3)
    assert trio.current_time() == 3
    assert not connection.closed
