"""Tests that injected leader errors name the current leader where Kafka does (KIP-951)."""

import uuid

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning_cluster
from mockcontroller.exchange.requests import Client, Reply, RequestContext
from mockcontroller.faults.injector import FaultInjector
from tests.mock.faults.raw_exchange import CODEC
from tests.support.mocks.requests import build_request

NOT_LEADER = "NOT_LEADER_OR_FOLLOWER"
FENCED = "FENCED_LEADER_EPOCH"
LEADER_ID = 1


class OtherBroker:
    """Stands for the broker that does not lead. Its responses are empty."""

    node_id = 2
    schema_set = CODEC

    def answer(self, context):
        return Reply(CODEC.response(context.request.api_key)(), context.request.api_version)


@pytest.fixture
async def mock():
    override = [
        "listeners=A://127.0.0.1:0,B://127.0.0.1:0",
        "advertised.listeners=B://localhost:0",
        "listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT,CONTROLLER:PLAINTEXT",
    ]
    async with arunning_cluster(nodes="1=4.4/broker-rack=east,2=4.4", topic="t:2", override=override) as cluster:
        yield cluster


async def send(mock, api, version, *, proxied=True, topic_id=None):
    """Request both partitions at listener B. Return their results, and the response's endpoints."""
    topic_id = topic_id or mock.cluster.state.committed.topics.id_of("t")
    if api == "Produce":
        topic = {"name": "t", "topic_id": topic_id, "partition_data": [{"index": 0}, {"index": 1}]}
        body = build_request(api, acks=1, topic_data=[topic])
    else:
        key = "partition" if api == "Fetch" else "partition_index"
        body = build_request(api, topics=[{"topic_id": topic_id, "partitions": [{key: 0}, {key: 1}]}])
    request = CODEC.decode_request(CODEC.encode_request(body, version))
    context = RequestContext(request, Client("peer", "127.0.0.1", "B", kind="broker", proxied=proxied))
    reply = await FaultInjector(OtherBroker(), mock.cluster.faults, mock.cluster).answer(context)
    field = "partition_responses" if api == "Produce" else "partitions"
    results = [result for topic in reply.body.responses for result in getattr(topic, field)]
    return results, reply.body.node_endpoints


def assert_leader_is_named(mock, results, endpoints):
    epoch = mock.cluster.state.committed.topics.find("t").partitions[0].leader_epoch
    leaders = [(result.current_leader.leader_id, result.current_leader.leader_epoch) for result in results]
    assert leaders == [(LEADER_ID, epoch)] * 2
    port = mock.cluster.listeners[LEADER_ID][-1].listen.port
    (endpoint,) = endpoints
    assert (endpoint.node_id, endpoint.host, endpoint.port, endpoint.rack) == (LEADER_ID, "localhost", port, "east")


@pytest.mark.parametrize(
    ("api", "version", "error"),
    [
        ("Produce", 10, NOT_LEADER),
        ("Produce", 13, NOT_LEADER),
        ("Fetch", 16, NOT_LEADER),
        ("Fetch", 17, FENCED),
        ("ShareFetch", 1, NOT_LEADER),
        ("ShareFetch", 1, FENCED),
        ("ShareAcknowledge", 1, NOT_LEADER),
        ("ShareAcknowledge", 1, FENCED),
    ],
)
async def test_proxy_names_the_leader_at_the_listener_of_the_client(mock, api, version, error):
    mock.fault(api, error=error)
    results, endpoints = await send(mock, api, version)
    assert_leader_is_named(mock, results, endpoints)


@pytest.mark.parametrize(
    ("api", "version", "error", "topic_id"),
    [
        ("Produce", 9, NOT_LEADER, None),
        ("Produce", 10, FENCED, None),
        ("Fetch", 15, NOT_LEADER, None),
        ("Fetch", 16, "UNKNOWN_LEADER_EPOCH", None),
        pytest.param("Fetch", 16, NOT_LEADER, uuid.UUID(int=99), id="unknown topic"),
    ],
)
async def test_proxy_names_no_leader_where_kafka_names_none(mock, api, version, error, topic_id):
    mock.fault(api, error=error)
    results, endpoints = await send(mock, api, version, topic_id=topic_id)
    assert [(result.error_code, result.current_leader.leader_id) for result in results] == [(ErrorCode[error], -1)] * 2
    assert endpoints == []


@pytest.mark.parametrize("selector", ["", "item=t"])
async def test_mock_broker_names_the_leader_of_failed_partitions(mock, selector):
    mock.fault(f"Fetch error={NOT_LEADER} {selector}")
    results, endpoints = await send(mock, "Fetch", version=16, proxied=False)
    assert_leader_is_named(mock, results, endpoints)
