"""What the requests and responses at the proxies add to a ledger."""

from functools import partial

import pytest

from everyfault.application.model.transfers import WriteState
from everyfault.application.observe.traffic import Traffic
from kafkaproto import messages
from kafkaproto.kraft.metadata.topics import Topics
from kafkaproto.messages import (
    fetch_response,
    offset_commit_request,
    offset_commit_response,
    produce_request,
    produce_response,
    share_acknowledge_request,
    share_acknowledge_response,
)
from kafkaproto.protocol.frames import Request
from kafkaproto.records import Record, encode_batch
from mockcontroller.exchange.requests import Client, FaultyResponse, Reply, RequestContext
from tests.everyfault.application.runs import TOPIC_ID


@pytest.fixture
def traffic():
    topics = Topics()
    topics.add_topic(messages.TopicRecord(name="orders", topic_id=TOPIC_ID))
    traffic = Traffic(lambda: topics)
    traffic.begin_attempt()
    return traffic


def send(traffic, body):
    """Return the function that takes the reply."""
    return traffic.observe(RequestContext(Request(messages.RequestHeader(), 1, body), Client("peer", "host")))


def encode_records(count, **options):
    return encode_batch([Record(b"v", offset=offset) for offset in range(count)], **options)


def send_records(traffic, count=1, **options):
    return send_batch(traffic, encode_records(count, **options))


def send_values(traffic, values, **options):
    records = [Record(value.encode(), offset=offset) for offset, value in enumerate(values)]
    return send_batch(traffic, encode_batch(records, **options))


def send_batch(traffic, data):
    partition = produce_request.PartitionProduceData(records=data)
    topic = produce_request.TopicProduceData(topic_id=TOPIC_ID, partition_data=[partition])
    return send(traffic, messages.ProduceRequest(acks=-1, topic_data=[topic]))


def build_acknowledgement(error_code=0):
    partition = produce_response.PartitionProduceResponse(error_code=error_code, base_offset=5)
    topic = produce_response.TopicProduceResponse(topic_id=TOPIC_ID, partition_responses=[partition])
    return Reply(messages.ProduceResponse(responses=[topic]), 13)


def test_write_is_acknowledged_only_if_a_response_without_an_error_reaches_its_process(traffic):
    dropped = FaultyResponse(build_acknowledgement().body, 13, reason="a fault")
    for reply in (build_acknowledgement(), build_acknowledgement(error_code=6), dropped, None):
        send_records(traffic)(reply)
    respond_late = send_records(traffic)
    traffic.end_attempt()
    traffic.begin_attempt()
    respond_late(build_acknowledgement())

    assert [batch.state for batch in traffic.sent] == [WriteState.ACKNOWLEDGED, *[WriteState.UNACKNOWLEDGED] * 4]
    assert (traffic.sent[0].topic, traffic.sent[0].topic_id, traffic.sent[0].base_offset) == ("orders", TOPIC_ID, 5)


@pytest.mark.parametrize("failure", [build_acknowledgement(error_code=6), None], ids=["error", "no response"])
@pytest.mark.parametrize(
    ("later_batches", "has_failed"),
    [([], True), (["c"], True), (["a"], True), (["ab"], False), (["a", "b"], False), (["abc"], False)],
)
def test_write_has_failed_until_retries_of_all_its_records_are_acknowledged(
    traffic, failure, later_batches, has_failed
):
    for _ in range(2):
        send_values(traffic, "ab", producer_id=9, producer_epoch=0)(failure)

    for values in later_batches:
        send_values(traffic, values, producer_id=9, producer_epoch=1)(build_acknowledgement())

    assert bool(traffic.activity.unacknowledged) == has_failed


def test_retry_counts_although_the_first_write_ends_after_it(traffic):
    respond_late = send_values(traffic, "a")

    send_values(traffic, "a")(build_acknowledgement())
    respond_late(None)

    assert not traffic.activity.unacknowledged


def test_earlier_write_of_the_same_record_is_no_retry(traffic):
    respond_to_first, respond_to_second = send_values(traffic, "a"), send_values(traffic, "a")

    respond_to_first(build_acknowledgement())
    respond_to_second(build_acknowledgement(error_code=6))

    assert traffic.activity.unacknowledged


def test_undecodable_write_is_retried_only_by_the_same_bytes(traffic):
    send_batch(traffic, b"first")(None)

    send_batch(traffic, b"second")(build_acknowledgement())
    assert traffic.activity.unacknowledged

    send_batch(traffic, b"first")(build_acknowledgement())
    assert not traffic.activity.unacknowledged


def test_transactional_write_is_acknowledged_by_the_commit_of_its_own_transaction(traffic):
    success, fenced = (Reply(messages.EndTxnResponse(error_code=code), 4) for code in (0, 90))
    for epoch, committed, reply in [(0, True, fenced), (1, False, None), (1, True, success)]:
        send_records(traffic, transactional=True, producer_id=9, producer_epoch=epoch)(build_acknowledgement())
        send(traffic, messages.EndTxnRequest(producer_id=9, producer_epoch=epoch, committed=committed))(reply)

    assert [batch.state for batch in traffic.sent] == [*[WriteState.UNCOMMITTED] * 2, WriteState.ACKNOWLEDGED]


@pytest.mark.parametrize(
    ("acknowledged_count", "offset", "error_code", "expected"),
    [(2, 2, 0, False), (2, 3, 0, True), (2, 3, 25, False), (9, 4, 0, False), (9, 5, 0, True)],
)
def test_commit_is_early_beyond_the_acknowledged_or_at_the_last_record(
    traffic, acknowledged_count, offset, error_code, expected
):
    partition = fetch_response.PartitionData(records=encode_records(5))
    fetched = fetch_response.FetchableTopicResponse(topic="orders", partitions=[partition])
    send(traffic, messages.FetchRequest())(Reply(messages.FetchResponse(responses=[fetched]), 12))
    send_records(traffic, acknowledged_count)(build_acknowledgement())

    commit = offset_commit_request.OffsetCommitRequestPartition(committed_offset=offset)
    requested = offset_commit_request.OffsetCommitRequestTopic(name="orders", partitions=[commit])
    result = offset_commit_response.OffsetCommitResponsePartition(error_code=error_code)
    results = offset_commit_response.OffsetCommitResponseTopic(name="orders", partitions=[result])
    respond = send(traffic, messages.OffsetCommitRequest(topics=[requested]))
    respond(Reply(messages.OffsetCommitResponse(topics=[results]), 9))

    assert traffic.has_early_commit == expected


@pytest.mark.parametrize(
    ("types", "error_code", "offsets"), [([1], 0, {4, 5, 6}), ([1, 2, 3], 0, {4, 6}), ([1], 6, set())]
)
@pytest.mark.parametrize("build_reply", [Reply, partial(FaultyResponse, reason="a fault")], ids=["sent", "dropped"])
def test_share_consumer_finishes_a_record_by_accepting_or_rejecting_it(
    traffic, build_reply, types, error_code, offsets
):
    batch = share_acknowledge_request.AcknowledgementBatch(first_offset=4, last_offset=6, acknowledge_types=types)
    partition = share_acknowledge_request.AcknowledgePartition(acknowledgement_batches=[batch])
    requested = share_acknowledge_request.AcknowledgeTopic(topic_id=TOPIC_ID, partitions=[partition])
    result = share_acknowledge_response.PartitionData(error_code=error_code)
    results = share_acknowledge_response.ShareAcknowledgeTopicResponse(topic_id=TOPIC_ID, partitions=[result])

    respond = send(traffic, messages.ShareAcknowledgeRequest(topics=[requested]))
    respond(build_reply(messages.ShareAcknowledgeResponse(responses=[results]), 1))

    assert traffic.share_acknowledged["orders", 0] == offsets


def test_share_lock_is_known_from_a_dropped_response(traffic):
    response = messages.ShareFetchResponse(acquisition_lock_timeout_ms=30_000)

    send(traffic, messages.ShareFetchRequest())(FaultyResponse(response, 1, reason="a fault"))

    assert traffic.share_lock_s == 30
