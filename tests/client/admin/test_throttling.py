"""Tests that the client sends nothing while a node throttles it."""

import pytest
import trio

from kafkaproto.client import Address, DeadlineError, ErrorCode, ThrottledError
from kafkaproto.messages import CreateTopicsResponse, ListGroupsRequest, ListGroupsResponse, MetadataResponse
from kafkaproto.messages.create_topics_response import CreatableTopicResult
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted_cluster import BROKER_ADDRESS, LEADER

QUOTA_EXCEEDED = ErrorCode.THROTTLING_QUOTA_EXCEEDED
RETRIES = 100
on_both_routes = pytest.mark.parametrize("address", [BROKER_ADDRESS, LEADER], ids=["broker", "controller"])


def build_creation(throttle_s=0, **codes):
    results = [CreatableTopicResult(name=name, error_code=code) for name, code in codes.items()]
    return CreateTopicsResponse(throttle_time_ms=1000 * throttle_s, topics=results)


def script_and_time(cluster, address, api_key, *responses):
    """Script the responses, and return a list that receives the time of each request."""
    times = []

    def respond(request):
        times.append(trio.current_time())
        return responses[min(len(times), len(responses)) - 1]

    cluster.script(address, api_key, respond)
    return times


async def list_groups(connection, deadline=float("inf")):
    await connection.request(ListGroupsRequest(), ListGroupsResponse, deadline)


@on_both_routes
async def test_retry_after_a_quota_error_waits_for_the_throttle_time(cluster, address, autojump_clock):
    # The wait is longer than request.timeout.ms, which must not count it.
    responses = build_creation(45, orders=QUOTA_EXCEEDED), build_creation(orders=0)
    times = script_and_time(cluster, address, ApiKey.CREATE_TOPICS, *responses)
    admin = cluster.make_client(address, retries=1)
    assert await admin.create_topics("orders") == {"orders": None}
    assert times == [0, 45]


@on_both_routes
async def test_throttle_time_beyond_the_deadline_reports_the_quota_and_sends_no_retry(cluster, address, autojump_clock):
    times = script_and_time(cluster, address, ApiKey.CREATE_TOPICS, build_creation(90, orders=QUOTA_EXCEEDED))
    admin = cluster.make_client(address, retries=RETRIES)
    with pytest.raises(DeadlineError, match="THROTTLING_QUOTA_EXCEEDED") as caught:
        await admin.create_topics("orders")
    assert not caught.value.outcome_unknown
    assert caught.value.last.code == QUOTA_EXCEEDED
    await trio.sleep(90)
    assert times == [0]


async def test_topic_within_the_quota_keeps_its_result(cluster, autojump_clock):
    cluster.script(BROKER_ADDRESS, ApiKey.CREATE_TOPICS, build_creation(90, orders=0, audit=QUOTA_EXCEEDED))
    errors = await cluster.make_client(BROKER_ADDRESS, retries=RETRIES).create_topics(["orders", "audit"])
    assert errors["orders"] is None
    assert errors["audit"].last.code == QUOTA_EXCEEDED
    assert not errors["audit"].outcome_unknown


async def test_successful_call_returns_at_once_and_the_next_one_waits(cluster, autojump_clock):
    times = script_and_time(cluster, BROKER_ADDRESS, ApiKey.CREATE_TOPICS, build_creation(5, orders=0))
    admin = cluster.make_client(BROKER_ADDRESS)
    await admin.create_topics("orders")
    assert trio.current_time() == 0
    await admin.create_topics("orders")
    assert times == [0, 5]


async def test_call_goes_to_another_broker_instead_of_waiting(cluster, autojump_clock):
    other_id, other_address = 5, Address("other-broker.invalid", 9092)
    cluster.brokers[other_id] = other_address
    cluster.add_node(other_id, other_address)
    cluster.script(BROKER_ADDRESS, ApiKey.CREATE_TOPICS, build_creation(90, orders=0))
    cluster.script(other_address, ApiKey.METADATA, MetadataResponse())
    admin = cluster.make_client(BROKER_ADDRESS, other_address)
    await admin.create_topics("orders")
    assert await admin.list_topics() == []
    assert trio.current_time() == 0
    assert await cluster.count_open_connections() == 2


async def test_call_that_is_throttled_throughout_names_the_quota(cluster, autojump_clock):
    times = script_and_time(cluster, BROKER_ADDRESS, ApiKey.CREATE_TOPICS, build_creation(90, orders=0))
    admin = cluster.make_client(BROKER_ADDRESS, retries=RETRIES)
    await admin.create_topics("orders")
    with pytest.raises(DeadlineError, match="exceeds a quota, and its throttle time of 90 s") as caught:
        await admin.create_topics("audit")
    assert not caught.value.outcome_unknown
    assert times == [0]


async def test_concurrent_requests_wait_for_each_throttle_time(cluster, autojump_clock):
    times = script_and_time(cluster, BROKER_ADDRESS, ApiKey.LIST_GROUPS, ListGroupsResponse(throttle_time_ms=2000))
    connection = await cluster.open_connection(BROKER_ADDRESS)
    async with trio.open_nursery() as nursery:
        for _ in range(3):
            nursery.start_soon(list_groups, connection)
    assert times == [0, 2, 4]


async def test_waiting_request_does_not_hold_another_beyond_its_deadline(cluster, nursery, autojump_clock):
    cluster.script(BROKER_ADDRESS, ApiKey.LIST_GROUPS, ListGroupsResponse(throttle_time_ms=20_000))
    connection = await cluster.open_connection(BROKER_ADDRESS)
    await list_groups(connection)
    nursery.start_soon(list_groups, connection)
    await trio.sleep(1)
    with pytest.raises(ThrottledError):
        await list_groups(connection, deadline=3)
    assert trio.current_time() == 3
    assert not connection.closed


async def test_repeated_handshake_waits_too(cluster, autojump_clock):
    cluster.script(BROKER_ADDRESS, ApiKey.LIST_GROUPS, ListGroupsResponse(throttle_time_ms=2000))
    connection = await cluster.open_connection(BROKER_ADDRESS)
    await list_groups(connection)
    await connection.handshake()
    assert trio.current_time() == 2
