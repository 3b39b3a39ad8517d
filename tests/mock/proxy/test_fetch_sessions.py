"""Tests when the proxy keeps a client out of a fetch session. A test acts as both the client and the broker."""

import pytest

from kafkaproto.messages import FetchRequest, FetchResponse
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.removed_versions import schemas_for
from tests.mock.proxy.harness import CODEC, run_proxy

VERSION = 12
SESSION_ID = 77
TOPICS = [FetchTopic(topic="orders", partitions=[FetchPartition(fetch_offset=5)])]
RESPONSE = CODEC.encode_response(FetchResponse(), VERSION, correlation_id=0)
PARTITION_ERROR = "Fetch error=NOT_LEADER_OR_FOLLOWER"


@pytest.fixture
async def proxy():
    async with run_proxy() as harness:
        yield harness


@pytest.fixture
async def link(proxy):
    async with proxy.connect() as connected:
        yield connected


def build_fetch(epoch, topics=TOPICS):
    request = FetchRequest(session_id=SESSION_ID, session_epoch=epoch, topics=topics)
    return CODEC.encode_request(request, VERSION, client_id="billing")


async def fetch_without_broker(link, request):
    await link.client.send(request)
    return CODEC.decode_response(await link.client.read(), ApiKey.FETCH, VERSION).body


@pytest.mark.parametrize(
    "fault",
    [
        PARTITION_ERROR,
        "error=OFFSET_OUT_OF_RANGE",
        "Fetch error=UNKNOWN_SERVER_ERROR item=orders",
        'Fetch hold where={"topics": [{"topic": "orders"}]}',
        'Fetch edit={"responses": []}',
    ],
)
async def test_no_session_opens_before_a_fault_that_needs_partitions(proxy, link, fault):
    proxy.mock.fault(f"{fault} skip=1 optional")

    await link.client.send(build_fetch(epoch=0))

    assert await link.broker.read() == build_fetch(epoch=-1)


async def test_an_open_session_ends_and_the_fault_hits_the_full_fetch_that_follows(proxy, link):
    fault = proxy.mock.fault(PARTITION_ERROR)

    response = await fetch_without_broker(link, build_fetch(epoch=3, topics=[]))
    assert response == FetchResponse(error_code=ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
    assert fault.hits == 0

    response = await fetch_without_broker(link, build_fetch(epoch=0))
    assert response.responses[0].partitions[0].error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
    assert (response.error_code, response.session_id) == (ErrorCode.NONE, 0)


async def test_the_other_partitions_of_a_failed_fetch_open_no_session(proxy, link):
    proxy.mock.fault(f"{PARTITION_ERROR} item=refunds")
    refunds = FetchTopic(topic="refunds", partitions=[FetchPartition()])

    await link.client.send(build_fetch(epoch=0, topics=[*TOPICS, refunds]))

    remainder = CODEC.decode_request(await link.broker.read()).body
    assert (remainder.session_epoch, remainder.topics) == (-1, TOPICS)


async def test_sessions_open_again_after_the_last_hit(proxy, link):
    proxy.mock.fault(PARTITION_ERROR)
    await fetch_without_broker(link, build_fetch(epoch=0))

    await link.exchange(build_fetch(epoch=0), RESPONSE)
    await link.exchange(build_fetch(epoch=1, topics=[]), RESPONSE)


@pytest.mark.parametrize(
    "fault",
    [
        "Fetch drop=after",
        "Fetch hold",
        "Fetch error=INVALID_FETCH_SESSION_EPOCH",
        'Fetch edit={"sessionId": 0}',
        f"{PARTITION_ERROR} client_id=shipping",
        f"{PARTITION_ERROR} node=3000",
        "Produce error=NOT_LEADER_OR_FOLLOWER item=orders",
    ],
)
async def test_other_faults_leave_a_session_alone(proxy, link, fault):
    proxy.mock.fault(f"{fault} skip=2 optional")

    await link.exchange(build_fetch(epoch=0), RESPONSE)
    await link.exchange(build_fetch(epoch=1, topics=[]), RESPONSE)


@pytest.mark.parametrize("version", [3, 6, VERSION])
async def test_a_fetch_that_wants_no_session_passes_unchanged(proxy, link, version):
    proxy.mock.fault(f"{PARTITION_ERROR} skip=1 optional")
    codec = schemas_for(CODEC, ApiKey.FETCH, version)
    request = codec.encode_request(codec.request(ApiKey.FETCH)(), version)

    await link.exchange(request, codec.encode_response(codec.response(ApiKey.FETCH)(), version, correlation_id=0))
