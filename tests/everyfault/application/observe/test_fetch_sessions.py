"""What the traffic of a run shows about a consumer in a fetch session, whose requests omit unchanged partitions."""

import pytest

from everyfault.application.observe.traffic import Traffic
from kafkaproto import messages
from kafkaproto.kraft.metadata.topics import Topics
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic, ForgottenTopic
from kafkaproto.messages.fetch_response import FetchableTopicResponse, PartitionData
from kafkaproto.protocol.frames import Request
from kafkaproto.records import Record, encode_batch
from mockcontroller.exchange.requests import Client, Reply, RequestContext

SESSION_ID = 77


@pytest.fixture
def traffic():
    traffic = Traffic(Topics)
    traffic.begin_attempt()
    return traffic


def fetch(traffic, epoch, offsets, *, session_id=SESSION_ID, forgotten=(), records=b"", peer="first"):
    """Pass a Fetch of the topic orders, and its response with ``records`` in partition 0."""
    partitions = [FetchPartition(partition=index, fetch_offset=offset) for index, offset in offsets.items()]
    request = messages.FetchRequest(
        session_id=session_id if epoch else 0,
        session_epoch=epoch,
        topics=[FetchTopic(topic="orders", partitions=partitions)] if partitions else [],
        forgotten_topics_data=[ForgottenTopic(topic="orders", partitions=list(forgotten))],
    )
    results = [FetchableTopicResponse(topic="orders", partitions=[PartitionData(records=records)])]
    respond = traffic.observe(RequestContext(Request(messages.RequestHeader(), 1, request), Client(peer, "host")))
    respond(Reply(messages.FetchResponse(session_id=session_id, responses=results), 12))


def encode_records(count):
    return encode_batch([Record(b"v", offset=offset) for offset in range(count)])


def test_delivery_starts_at_the_offset_that_its_own_session_last_named(traffic):
    fetch(traffic, 0, {0: 1})
    fetch(traffic, 1, {0: 3})
    fetch(traffic, 0, {0: 2}, session_id=SESSION_ID + 1)

    fetch(traffic, 2, {}, records=encode_records(5))

    assert [each.offsets for each in traffic.fetches] == [range(3, 5)]


def test_session_keeps_its_partitions_on_a_new_connection_except_the_forgotten_ones(traffic):
    fetch(traffic, 0, {0: 4, 1: 6})

    fetch(traffic, 1, {2: 8}, forgotten=[1], peer="second")

    assert traffic.positions.start_offsets == {
        ("orders", 0): {"first": 4, "second": 4},
        ("orders", 1): {"first": 6},
        ("orders", 2): {"second": 8},
    }


def test_consumer_that_discards_a_response_is_still_at_its_old_offset(traffic):
    fetch(traffic, 0, {0: 0}, records=encode_records(5))

    fetch(traffic, 1, {})

    assert traffic.positions.fetch_offsets == {("orders", 0): 0}
