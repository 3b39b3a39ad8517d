"""Faults on the requests that a broker forwards in an Envelope.

`build_envelope` wraps a request of ``User:alice`` with the client id ``c``. The Envelope itself is sent without
authentication to node 3000, which leads at the start. A fault triggers once unless it has ``times``.
"""

import pytest
import trio

from kafkaproto import SchemaSet
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning_cluster
from tests.mock.faults.sample_requests import connect
from tests.mock.faults.topic_creation import CREATE_TOPICS_VERSION, build_creation, decode_inner_response
from tests.mock.handlers.envelopes import build_envelope

CODEC = SchemaSet.bundled()


@pytest.fixture
async def cluster():
    async with arunning_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", broker_listen="127.0.0.1:0") as running_cluster:
        yield running_cluster


def encode_envelope(*names, **fields):
    return CODEC.encode_request(
        build_envelope(build_creation(*names), CREATE_TOPICS_VERSION, **fields), version=0, client_id="broker"
    )


async def send_envelope(cluster, *names, **fields):
    """Return the Envelope's response, or ``None`` if the connection was closed."""
    async with connect(cluster, "controller") as client:
        await client.send(encode_envelope(*names, **fields))
        frame = await client.receive()
    return CODEC.decode_response(frame, ApiKey.ENVELOPE, version=0).body if frame else None


async def create_topics(cluster, *names):
    response = decode_inner_response(await send_envelope(cluster, *names))
    return {topic.name: topic.error_code for topic in response.topics}


def list_topics(cluster):
    return [record.name for record in cluster.records if record.NAME == "TopicRecord"]


async def test_an_error_rejects_the_request_inside_the_envelope(cluster):
    cluster.fault("CreateTopics error=POLICY_VIOLATION")
    assert await create_topics(cluster, "a") == {"a": ErrorCode.POLICY_VIOLATION}
    assert list_topics(cluster) == []
    assert await create_topics(cluster, "a") == {"a": ErrorCode.NONE}


async def test_one_item_fails_and_the_others_are_created(cluster):
    cluster.fault("CreateTopics item=b error=POLICY_VIOLATION")
    assert await create_topics(cluster, "a", "b") == {"a": ErrorCode.NONE, "b": ErrorCode.POLICY_VIOLATION}
    assert list_topics(cluster) == ["a"]


async def test_an_edit_changes_the_inner_response(cluster):
    cluster.fault("CreateTopics", edit={"topics": {"errorCode": ErrorCode.REQUEST_TIMED_OUT.value}})
    assert await create_topics(cluster, "a") == {"a": ErrorCode.REQUEST_TIMED_OUT}
    assert list_topics(cluster) == ["a"]


@pytest.mark.parametrize(
    "selector", ["principal=User:alice", "client_id=c", f"version={CREATE_TOPICS_VERSION}", 'where={"timeoutMs": 1000}']
)
async def test_selectors_see_the_client_and_not_the_broker(cluster, selector):
    cluster.fault(f"{selector} error=POLICY_VIOLATION")
    assert await create_topics(cluster, "a") == {"a": ErrorCode.POLICY_VIOLATION}


@pytest.mark.parametrize("action", ["error=NOT_CONTROLLER", "commit=fail", "elect"])
async def test_a_lost_leadership_is_reported_to_the_broker(cluster, action):
    cluster.fault(f"CreateTopics {action}")
    envelope = await send_envelope(cluster, "a")
    assert envelope.error_code == ErrorCode.NOT_CONTROLLER
    assert envelope.response_data is None
    assert list_topics(cluster) == []


@pytest.mark.parametrize(("when", "topics"), [("before", []), ("after", ["a"])])
async def test_a_drop_closes_the_connection_of_the_broker(cluster, when, topics):
    cluster.fault("CreateTopics", drop=when)
    assert await send_envelope(cluster, "a") is None
    assert list_topics(cluster) == topics


async def test_a_truncated_response_arrives_in_an_intact_envelope(cluster):
    # Once the topic exists, each further creation gets the same response.
    await create_topics(cluster, "a")
    whole = await send_envelope(cluster, "a")
    cluster.fault("CreateTopics truncate=3")
    assert (await send_envelope(cluster, "a")).response_data == whole.response_data[:-3]


async def test_throttling_one_client_does_not_mute_the_broker(cluster):
    cluster.fault("CreateTopics throttle_time_ms=3600000")
    frames = []
    async with connect(cluster, "controller") as client:
        for name in "ab":
            await client.send(encode_envelope(name))
            frames.append(await client.receive())
    envelopes = [CODEC.decode_response(frame, ApiKey.ENVELOPE, version=0).body for frame in frames]
    assert [decode_inner_response(envelope).throttle_time_ms for envelope in envelopes] == [3_600_000, 0]


async def test_a_held_request_is_handled_after_its_release(cluster):
    fault = cluster.fault("CreateTopics hold")
    async with trio.open_nursery() as nursery:
        nursery.start_soon(create_topics, cluster, "a")
        await fault.wait()
        assert list_topics(cluster) == []
        fault.release()
    assert list_topics(cluster) == ["a"]


async def test_a_fault_without_an_api_counts_an_envelope_once(cluster):
    cluster.fault("skip=1 error=REQUEST_TIMED_OUT")
    envelopes = [await send_envelope(cluster, name) for name in "abc"]
    assert [envelope.error_code for envelope in envelopes] == [
        ErrorCode.NONE,
        ErrorCode.REQUEST_TIMED_OUT,
        ErrorCode.NONE,
    ]


async def test_a_request_that_the_mock_forwards_itself_triggers_once(cluster):
    fault = cluster.fault("CreateTopics throttle_time_ms=1 times=always")
    await cluster.elect(3001)
    async with connect(cluster, "broker") as client:
        await client.send(CODEC.encode_request(build_creation("a"), CREATE_TOPICS_VERSION))
        await client.receive()
    assert fault.hits == 1
    assert list_topics(cluster) == ["a"]


async def test_an_invalid_envelope_triggers_no_fault_of_its_content(cluster):
    fault = cluster.fault("CreateTopics error=POLICY_VIOLATION optional")
    envelope = await send_envelope(cluster, "a", request_principal=b"")
    assert envelope.error_code == ErrorCode.PRINCIPAL_DESERIALIZATION_FAILURE
    assert fault.hits == 0


async def test_an_envelope_without_permission_triggers_no_fault_of_its_content():
    async with arunning_cluster(nodes="3000=4.4", authorizer="standard") as cluster:
        fault = cluster.fault("CreateTopics error=POLICY_VIOLATION optional")
        assert (await send_envelope(cluster, "a")).error_code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
        assert fault.hits == 0


async def test_the_history_shows_a_forwarded_request_with_its_own_principal(cluster):
    await send_envelope(cluster, "a")
    principals = [(request.api, request.principal) for request in cluster.received]
    assert principals == [("Envelope", "User:ANONYMOUS"), ("CreateTopics", "User:alice")]
