"""Tests how the proxy forwards frames and injects faults between a client and a broker.

A test acts as both the client and the broker, at the two ends of a ``link`` through the proxy. ``read`` returns the
next frame, or ``None`` once the proxy has closed the connection.
"""

import struct

import pytest
import trio
import trio.testing

from kafkaproto import messages
from kafkaproto.messages.produce_request import PartitionProduceData, TopicProduceData
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from kafkaproto.removed_versions import removed_schemas
from mockcontroller.embedded.handle import FaultFailedError
from mockcontroller.options.api_names import api_keys
from tests.mock.proxy.harness import (
    BROKER_ID,
    CODEC,
    HEARTBEAT_VERSION,
    Peer,
    build_heartbeat,
    build_heartbeat_response,
    run_proxy,
)
from tests.support.mocks.requests import build_request

PRODUCE_VERSION = 9
TLS_HANDSHAKE_HEADER = b"\x16\x03\x01\x02\x00"
API_VERSION_AT = LENGTH_BYTES + 2  # In a request, the version follows the length and the API key.


@pytest.fixture
async def proxy():
    async with run_proxy() as harness:
        yield harness


@pytest.fixture
async def link(proxy):
    async with proxy.connect() as connected:
        yield connected


@pytest.fixture
def manual_clock(autojump_clock):
    """A clock that jumps only on request, as tests with real sockets need."""
    autojump_clock.autojump_threshold = float("inf")
    return autojump_clock


def build_produce(*topics, acks):
    partitions = [PartitionProduceData(index=0, records=b"record batch")]
    topic_data = [TopicProduceData(name=name, partition_data=partitions) for name in topics]
    return CODEC.encode_request(messages.ProduceRequest(acks=acks, topic_data=topic_data), PRODUCE_VERSION)


def add_trailing_bytes(frame):
    return with_length(frame[LENGTH_BYTES:] + b"ignored by the codec")


async def read_response(link, api_key, version, codec=CODEC):
    frame = await link.client.read()
    return codec.decode_response(frame, api_key, version).body


async def test_frames_pass_with_their_original_bytes(proxy, link):
    await link.exchange(
        add_trailing_bytes(build_heartbeat()),
        add_trailing_bytes(build_heartbeat_response(error_code=ErrorCode.REBALANCE_IN_PROGRESS)),
    )
    (request,) = proxy.received
    assert request.api == "Heartbeat"
    assert request.node_id == BROKER_ID
    assert request.listener == "broker"
    assert request.completion.outcome == "REBALANCE_IN_PROGRESS"


async def test_injected_response_keeps_its_place_among_pipelined_requests(proxy, link):
    proxy.mock.fault("Heartbeat skip=1 error=NOT_COORDINATOR")
    await link.client.send(b"".join(map(build_heartbeat, (1, 2, 3))))
    for correlation_id in (1, 3):
        assert await link.broker.read() == build_heartbeat(correlation_id)
        await link.broker.send(build_heartbeat_response(correlation_id))
    responses = [await link.client.read() for _ in range(3)]
    assert responses == [
        build_heartbeat_response(correlation_id=1),
        build_heartbeat_response(correlation_id=2, error_code=ErrorCode.NOT_COORDINATOR),
        build_heartbeat_response(correlation_id=3),
    ]


async def test_pending_response_does_not_stall_another_client(proxy, link):
    await link.client.send(build_heartbeat())
    assert await link.broker.read() == build_heartbeat()
    async with proxy.connect() as other:
        await other.exchange(build_heartbeat(), build_heartbeat_response())


async def test_held_request_reaches_the_broker_after_its_client_has_gone(proxy, link):
    fault = proxy.mock.fault("Heartbeat hold")
    await link.client.send(build_heartbeat())
    await fault.wait()
    await link.client.stream.aclose()
    fault.release()
    assert await link.broker.read() == build_heartbeat()


async def test_acks_0_gets_no_response_and_does_not_block_the_next_request(link):
    await link.client.send(build_produce("orders", acks=0))
    assert await link.broker.read() == build_produce("orders", acks=0)
    await link.exchange(build_heartbeat(), build_heartbeat_response())


async def test_acks_0_requests_are_forwarded_although_the_client_closes_at_once(link):
    await link.client.send(build_produce("orders", acks=0) * 3)
    await link.client.stream.aclose()
    for _ in range(3):
        assert await link.broker.read() == build_produce("orders", acks=0)
    assert await link.broker.read() is None


async def test_error_with_acks_0_closes_the_connection(proxy, link):
    proxy.mock.fault("Produce error=NOT_LEADER_OR_FOLLOWER")
    await link.client.send(build_produce("orders", acks=0))
    assert await link.client.read() is None
    assert await link.broker.read() is None


async def test_item_error_with_acks_0_forwards_the_other_items_and_closes(proxy, link):
    proxy.mock.fault("Produce item=a error=NOT_LEADER_OR_FOLLOWER")
    await link.client.send(build_produce("a", "b", acks=0))
    assert await link.broker.read() == build_produce("b", acks=0)
    assert await link.client.read() is None


@pytest.mark.parametrize("action", ['edit={"throttleTimeMs":1}', "corrupt=1", "truncate=1"])
async def test_altering_the_response_of_acks_0_fails_the_fault(proxy, link, action):
    proxy.mock.fault(f"Produce {action}")
    await link.client.send(build_produce("orders", acks=0))
    await link.broker.read()
    await link.exchange(build_heartbeat(), build_heartbeat_response())
    with pytest.raises(FaultFailedError, match="acks=0 has none"):
        proxy.mock.check_faults()


async def test_drop_before_keeps_the_request_from_the_broker(proxy, link):
    proxy.mock.fault("Heartbeat drop=before")
    await link.client.send(build_heartbeat())
    assert await link.client.read() is None
    assert await link.broker.read() is None
    assert [request.completion.outcome for request in proxy.received] == [None]


@pytest.mark.parametrize(
    ("drop", "delivered_share"),
    [
        pytest.param("after", 0, id="nothing is delivered"),
        pytest.param("within", 0.5, id="half is delivered"),
    ],
)
async def test_dropped_response_was_handled_by_the_broker(proxy, link, drop, delivered_share):
    proxy.mock.fault("Heartbeat", drop=drop)
    await link.client.send(build_heartbeat())
    assert await link.broker.read() == build_heartbeat()
    response = build_heartbeat_response()
    await link.broker.send(response)
    delivered = b"".join([data async for data in link.client.stream])
    assert delivered == response[: int(len(response) * delivered_share)]


async def test_throttled_connection_is_muted_for_the_reported_time(proxy, link, manual_clock):
    proxy.mock.fault("Heartbeat throttle_time_ms=5000")
    await link.client.send(build_heartbeat(correlation_id=1) + build_heartbeat(correlation_id=2))
    await link.broker.read()
    await link.broker.send(build_heartbeat_response(correlation_id=1))
    response = await read_response(link, ApiKey.HEARTBEAT, HEARTBEAT_VERSION)
    assert response.throttle_time_ms == 5000

    await trio.testing.wait_all_tasks_blocked()
    assert len(proxy.received) == 1
    manual_clock.jump(seconds=5)
    assert await link.broker.read() == build_heartbeat(correlation_id=2)


async def test_client_is_disconnected_when_the_broker_closes_between_requests(link):
    await link.exchange(build_heartbeat(), build_heartbeat_response())
    await link.broker.stream.aclose()
    assert await link.client.read() is None


async def test_last_response_of_a_closing_broker_reaches_the_client(link):
    await link.client.send(build_heartbeat(correlation_id=1) + build_heartbeat(correlation_id=2))
    await link.broker.read()
    await link.broker.send(build_heartbeat_response(correlation_id=1))
    await link.broker.stream.send_eof()
    assert await link.client.read() == build_heartbeat_response(correlation_id=1)
    assert await link.client.read() is None


async def test_client_is_disconnected_if_the_broker_accepts_no_connection(proxy):
    await proxy.broker_listener.aclose()
    async with await trio.open_tcp_stream(*proxy.address) as stream:
        assert await Peer(stream).read() is None


@pytest.mark.parametrize(
    "payload",
    [b"", b"\x00", b"\x7f\x00\x00\x00", build_heartbeat()[LENGTH_BYTES:-3]],
    ids=["empty", "truncated header", "unknown API key", "truncated body"],
)
async def test_broker_decides_about_an_unreadable_request(proxy, link, payload, caplog):
    await link.exchange(with_length(payload), with_length(b"the broker's response"))
    assert proxy.received == []
    assert "an unreadable request is forwarded" in caplog.text


async def test_tls_is_named_and_never_reaches_the_broker(link, caplog):
    await link.client.send(TLS_HANDSHAKE_HEADER)
    assert await link.client.read() is None
    assert await link.broker.read() is None
    assert "it looks like TLS" in caplog.text


async def test_failing_predicate_closes_only_its_connection(proxy, link):
    def failing_predicate(request):
        raise ZeroDivisionError

    fault = proxy.mock.fault("Heartbeat hold optional", where=failing_predicate)
    await link.client.send(build_heartbeat())
    assert await link.client.read() is None
    fault.remove()
    async with proxy.connect() as other:
        await other.exchange(build_heartbeat(), build_heartbeat_response())


async def test_unknown_api_versions_version_is_recorded_and_rejected_by_the_broker(proxy, link):
    unknown_version = 99
    frame = bytearray(CODEC.encode_request(messages.ApiVersionsRequest(), version=3))
    struct.pack_into(">h", frame, API_VERSION_AT, unknown_version)
    rejection = CODEC.encode_response(
        messages.ApiVersionsResponse(error_code=ErrorCode.UNSUPPORTED_VERSION), version=0, correlation_id=0
    )
    await link.exchange(bytes(frame), rejection)

    (request,) = proxy.received
    assert request.api_version == unknown_version
    assert request.completion.outcome == "UNSUPPORTED_VERSION"


async def test_version_that_kafka_4_removed_triggers_faults(proxy, link):
    codec = removed_schemas()
    fields = {"acks": 1, "timeoutMs": 1, "topicData": [{"name": "a", "partitionData": [{"index": 0, "records": ""}]}]}
    proxy.mock.fault("Produce error=NOT_LEADER_OR_FOLLOWER", where={"acks": 1})
    version = 2
    request = codec.from_json("ProduceRequest", version, fields)
    await link.client.send(codec.encode_request(request, version))
    response = await read_response(link, ApiKey.PRODUCE, version, codec)
    assert errors_of(response) == [ErrorCode.NOT_LEADER_OR_FOLLOWER]


async def test_only_a_client_that_awaits_no_response_is_idle(manual_clock):
    async with run_proxy(idle_timeout=10) as proxy, proxy.connect() as idle, proxy.connect() as polling:
        await polling.client.send(build_heartbeat())
        await polling.broker.read()
        await trio.testing.wait_all_tasks_blocked()
        manual_clock.jump(seconds=11)
        assert await idle.client.read() is None
        await polling.broker.send(build_heartbeat_response())
        assert await polling.client.read() == build_heartbeat_response()


async def test_silent_connection_is_evicted_at_the_connection_limit():
    async with run_proxy(max_connections=1) as proxy, proxy.connect() as silent, proxy.connect() as active:
        await active.exchange(build_heartbeat(), build_heartbeat_response())
        assert await silent.client.read() is None


@pytest.mark.parametrize(
    ("api", "version", "error", "without_items", "with_items"),
    [
        ("Metadata", 9, "INVALID_REQUEST", {"topics": None}, {"topics": [{"name": "a"}]}),
        ("Fetch", 12, "OFFSET_OUT_OF_RANGE", {"topics": []}, {"topics": [{"topic": "a", "partitions": [{}]}]}),
        (
            "OffsetFetch",
            7,
            "UNSTABLE_OFFSET_COMMIT",
            {"topics": None},
            {"topics": [{"name": "a", "partition_indexes": [0]}]},
        ),
    ],
)
async def test_error_waits_for_a_request_that_can_carry_it(proxy, link, api, version, error, without_items, with_items):
    """These errors belong to a topic or partition, so a request without such items cannot carry them."""
    key = api_keys()[api]
    fault = proxy.mock.fault(api, error=error)
    response = CODEC.encode_response(CODEC.response(key)(), version, correlation_id=0)
    await link.exchange(CODEC.encode_request(build_request(api, **without_items), version), response)
    assert fault.hits == 0

    await link.client.send(CODEC.encode_request(build_request(api, **with_items), version))
    injected = await read_response(link, key, version)
    assert errors_of(injected) == [ErrorCode[error]]


async def test_failed_partition_ends_the_long_poll(proxy, link):
    proxy.mock.fault("Fetch item=a error=NOT_LEADER_OR_FOLLOWER")
    topics = [{"topic": name, "partitions": [{}]} for name in "ab"]
    await link.client.send(CODEC.encode_request(build_request("Fetch", topics=topics, max_wait_ms=30_000), version=12))
    remainder = CODEC.decode_request(await link.broker.read()).body
    assert [topic.topic for topic in remainder.topics] == ["b"]
    assert remainder.max_wait_ms == 0
