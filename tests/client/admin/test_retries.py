"""Tests when a call is retried, and what its error says about the earlier attempts.

A node returns its scripted responses in turn, and repeats the last. CLOSE closes the connection instead of responding,
and SILENCE never responds. ``make_client`` disables retries unless they are given.
"""

from functools import partial
from uuid import UUID

import pytest
import trio

from kafkaproto.client import AdminError, AuthenticationError, ConnectionLostError, DeadlineError, ErrorCode, NewTopic
from kafkaproto.messages import (
    CreateTopicsRequest,
    CreateTopicsResponse,
    DescribeClusterResponse,
    PartitionRecord,
    SaslHandshakeResponse,
    TopicRecord,
    UnregisterBrokerRequest,
    UnregisterBrokerResponse,
)
from kafkaproto.messages.create_topics_response import CreatableTopicResult
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted import CLOSE, CLUSTER_ID, SILENCE
from tests.support.client.scripted_cluster import (
    BROKER_ADDRESS,
    BROKER_ID,
    DENIED,
    FOLLOWER,
    LEADER,
    LEADER_ID,
    UNREACHABLE,
)

API_TIMEOUT_MS = 60_000
NOT_CONTROLLER = UnregisterBrokerResponse(error_code=ErrorCode.NOT_CONTROLLER)
REJECTION = UnregisterBrokerResponse(error_code=DENIED)


async def send_change(admin):
    await admin.request(UnregisterBrokerRequest(broker_id=BROKER_ID), UnregisterBrokerResponse)


def build_creation_response(code):
    return CreateTopicsResponse(topics=[CreatableTopicResult(name="orders", error_code=code)])


async def test_backoff_doubles_up_to_its_maximum_and_ends_before_the_deadline(cluster, autojump_clock):
    attempt_times = []

    def reject(request):
        attempt_times.append(trio.current_time())
        return NOT_CONTROLLER

    cluster.script(LEADER, ApiKey.UNREGISTER_BROKER, reject)
    admin = cluster.make_client(
        LEADER, retries=10, retry_backoff_ms=5_000, retry_backoff_max_ms=15_000, default_api_timeout_ms=API_TIMEOUT_MS
    )
    with pytest.raises(DeadlineError, match="gave up after 60 s"):
        await send_change(admin)
    assert attempt_times == [0, 5, 15, 30, 45]
    assert trio.current_time() == attempt_times[-1]


async def test_silent_node_holds_a_call_until_the_api_timeout(cluster, autojump_clock):
    cluster.script(LEADER, ApiKey.UNREGISTER_BROKER, SILENCE)
    with pytest.raises(DeadlineError):
        await send_change(cluster.make_client(LEADER, retries=10, default_api_timeout_ms=45_000))
    assert trio.current_time() == pytest.approx(45)


@pytest.mark.parametrize(
    ("first_response", "outcome_unknown", "after_lost_connection"),
    [(REJECTION, False, False), (NOT_CONTROLLER, True, False), (CLOSE, True, True)],
    ids=["rejected", "resigned", "lost"],
)
async def test_final_error_describes_the_first_attempt(
    cluster, autojump_clock, first_response, outcome_unknown, after_lost_connection
):
    """A leader that resigned, or whose response was lost, may have applied the change before the retry failed."""
    cluster.script(LEADER, ApiKey.UNREGISTER_BROKER, first_response, REJECTION)
    with pytest.raises(AdminError) as raised:
        await send_change(cluster.make_client(LEADER, retries=1))
    assert raised.value.outcome_unknown is outcome_unknown
    assert raised.value.after_lost_connection is after_lost_connection


@pytest.mark.parametrize(
    ("first_response", "after_lost_connection"),
    [(build_creation_response(ErrorCode.NOT_CONTROLLER), False), (CLOSE, True)],
    ids=["resigned", "lost"],
)
async def test_error_of_an_item_describes_the_first_attempt(
    cluster, autojump_clock, first_response, after_lost_connection
):
    cluster.script(LEADER, ApiKey.CREATE_TOPICS, first_response, build_creation_response(DENIED))
    errors = await cluster.make_client(LEADER, retries=1).create_topics("orders")
    assert errors["orders"].outcome_unknown
    assert errors["orders"].after_lost_connection is after_lost_connection


async def test_log_proves_a_lost_topic_creation_with_assignments(cluster, autojump_clock):
    topic = TopicRecord(name="orders", topic_id=UUID(int=7))
    partition = PartitionRecord(topic_id=topic.topic_id, partition_id=0, replicas=[BROKER_ID])
    already_exists = build_creation_response(ErrorCode.TOPIC_ALREADY_EXISTS)
    cluster.lose_response(
        LEADER, ApiKey.CREATE_TOPICS, change=partial(cluster.commit, topic, partition), retry_response=already_exists
    )
    errors = await cluster.make_client(LEADER, retries=1).create_topics(NewTopic("orders", assignments=[[BROKER_ID]]))
    assert errors == {"orders": None}


@pytest.mark.parametrize(
    ("api_key", "send"),
    [
        (ApiKey.CREATE_TOPICS, lambda admin: admin.create_topics("orders", validate_only=True)),
        (ApiKey.CREATE_PARTITIONS, lambda admin: admin.create_partitions({"orders": 2}, validate_only=True)),
        (ApiKey.METADATA, lambda admin: admin.describe_topics("orders")),
    ],
)
async def test_lost_response_of_a_read_or_dry_run_is_not_an_unknown_outcome(cluster, api_key, send):
    cluster.script(BROKER_ADDRESS, api_key, CLOSE)
    with pytest.raises(ConnectionLostError) as raised:
        await send(cluster.make_client(BROKER_ADDRESS))
    assert not raised.value.outcome_unknown


async def test_nested_not_controller_error_is_retried(cluster, autojump_clock):
    success = build_creation_response(ErrorCode.NONE)
    cluster.script(LEADER, ApiKey.CREATE_TOPICS, build_creation_response(ErrorCode.NOT_CONTROLLER), success)
    assert await cluster.make_client(LEADER, retries=1).request(CreateTopicsRequest(), CreateTopicsResponse) == success


async def test_retry_asks_the_next_bootstrap_node(cluster, autojump_clock):
    cluster.script(FOLLOWER, ApiKey.DESCRIBE_CLUSTER, DescribeClusterResponse(cluster_id=CLUSTER_ID, brokers=[]))
    description = await cluster.make_client(FOLLOWER, LEADER, retries=1).describe_cluster()
    assert description.controller_id == LEADER_ID


async def test_deadline_error_names_the_mapped_address(cluster):
    admin = cluster.make_client(
        LEADER,
        retries=1,
        retry_backoff_ms=API_TIMEOUT_MS,
        default_api_timeout_ms=API_TIMEOUT_MS,
        connect_to=[f"{LEADER}={UNREACHABLE}"],
    )
    with pytest.raises(DeadlineError, match=f"dialled at {UNREACHABLE}"):
        await admin.describe_cluster()


async def test_listener_that_requires_sasl_is_diagnosed_instead_of_retried(cluster, autojump_clock):
    handshake = SaslHandshakeResponse(error_code=ErrorCode.UNSUPPORTED_SASL_MECHANISM, mechanisms=["PLAIN"])
    cluster.script(LEADER, ApiKey.SASL_HANDSHAKE, handshake)
    cluster.script(LEADER, ApiKey.DESCRIBE_CLUSTER, CLOSE)
    with pytest.raises(AuthenticationError, match=r"requires SASL.*that is a bootstrap controller"):
        await cluster.make_client(LEADER, retries=1).describe_cluster()
    assert await cluster.count_open_connections() == 0


async def test_listener_that_has_served_a_request_is_not_probed_for_sasl(cluster):
    cluster.script(LEADER, ApiKey.UNREGISTER_BROKER, CLOSE)
    with pytest.raises(ConnectionLostError):
        await send_change(cluster.make_client(LEADER))
    assert cluster.list_requests(LEADER, ApiKey.SASL_HANDSHAKE) == []
