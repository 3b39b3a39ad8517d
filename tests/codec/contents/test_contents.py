"""Tests that explanations expand the records and messages nested in bytes fields, and hide their secrets.

Covers K4, C8 of docs/dev/requirements.md.

An *explanation* is the table that ``kafkaproto explain`` prints. Each *row* has the offset, bytes and value of one
field, or of a structural element such as an array's count.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterable, Iterator

import pytest

from kafkaproto import Explanation, Message, SchemaSet
from kafkaproto.common.constants import METADATA_TOPIC_ID, ConfigResourceType
from kafkaproto.contents import expand_nested
from kafkaproto.explanation.rows import Kind
from kafkaproto.explanation.text import plain_text
from kafkaproto.messages import (
    ConfigRecord,
    ConsumerProtocolAssignment,
    ConsumerProtocolSubscription,
    EnvelopeRequest,
    EnvelopeResponse,
    FetchResponse,
    GroupMetadataKey,
    GroupMetadataValue,
    JoinGroupRequest,
    LeaderChangeMessage,
    OffsetCommitKey,
    OffsetCommitValue,
    ProduceRequest,
    SyncGroupRequest,
    TopicRecord,
    TransactionLogKey,
    TransactionLogValue,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.fetch_response import FetchableTopicResponse, PartitionData
from kafkaproto.messages.group_metadata_value import MemberMetadata
from kafkaproto.messages.join_group_request import JoinGroupRequestProtocol
from kafkaproto.messages.produce_request import PartitionProduceData, TopicProduceData
from kafkaproto.messages.sync_group_request import SyncGroupRequestAssignment
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.protocol.prefixes import encode_metadata_record, encode_versioned
from kafkaproto.records import Compression, Header, Record, encode_batch
from kafkaproto.records.entries import control_batch, metadata_batch
from tests.codec.contents.rows import walk_rows
from tests.support.codec.canary import CANARY, leaks
from tests.support.codec.record_samples import RECORDS_AT
from tests.support.coordinator_keys import encode_coordinator_key

BUNDLED = SchemaSet.bundled()


def explain(message: Message, version: int) -> Explanation:
    return expand_nested(BUNDLED, BUNDLED.explain(type(message), version, BUNDLED.encode(message, version)))


def explain_produce(records: bytes, topic: str = "orders") -> Explanation:
    data = TopicProduceData(name=topic, partition_data=[PartitionProduceData(records=records)])
    return explain(ProduceRequest(topic_data=[data]), version=9)


def explain_fetch(records: bytes, topic_id: uuid.UUID = METADATA_TOPIC_ID) -> Explanation:
    data = FetchableTopicResponse(topic_id=topic_id, partitions=[PartitionData(records=records)])
    return explain(FetchResponse(responses=[data]), version=17)


def list_values(explanation: Explanation, name: str) -> list[object]:
    """Return the values of all rows with this name, at any depth."""
    return [row.value for row in walk_rows(explanation.rows) if row.name == name]


def list_messages(explanation: Explanation) -> list[tuple[str, object]]:
    """Return the name and version of each nested message."""
    return [(row.name, row.value) for row in walk_rows(explanation.rows) if row.kind is Kind.MESSAGE]


@pytest.mark.parametrize(
    ("compression", "expected_names"),
    [
        (Compression.NONE, []),
        (Compression.GZIP, ["gzip"]),
        (Compression.SNAPPY, ["snappy"]),
        (Compression.LZ4, ["lz4"]),
        (Compression.ZSTD, ["zstd"]),
    ],
)
def test_records_of_topics_are_shown_with_their_compression(
    compression: Compression, expected_names: list[str]
) -> None:
    records = [
        Record(b"hello", key=b"k", headers=[Header("h", b"v")], offset=5),
        Record(b"\xff", offset=6),
        Record(offset=7),
    ]
    explanation = explain_produce(encode_batch(records, base_offset=5, compression=compression))
    # The header of the first record also has a key row and a value row.
    assert list_values(explanation, "value") == ["hello", "v", b"\xff", None]
    assert list_values(explanation, "key") == ["k", "h", None, None]
    assert [row.value for row in walk_rows(explanation.rows) if row.kind is Kind.RECORD] == [5, 6, 7]
    compression_names = [row.name for row in walk_rows(explanation.rows) if row.kind is Kind.COMPRESSED]
    assert compression_names == expected_names


def test_offsets_of_nested_rows_refer_to_the_outer_data() -> None:
    subscription = encode_versioned(BUNDLED, ConsumerProtocolSubscription(topics=["orders"]), version=1)
    key = encode_coordinator_key(BUNDLED, GroupMetadataKey(group="g"))
    group = GroupMetadataValue(protocol_type="consumer", members=[MemberMetadata(subscription=subscription)])
    value = encode_versioned(BUNDLED, group, version=3)
    explanation = explain_produce(encode_batch([Record(value, key=key)]), "__consumer_offsets")
    assert list_messages(explanation) == [
        ("GroupMetadataKey", 0),
        ("GroupMetadataValue", 3),
        ("ConsumerProtocolSubscription", 1),
    ]
    rows = list(walk_rows(explanation.rows))
    assert len(rows) > 50, "the rows must include the fields of the nested messages"
    assert [row for row in rows if explanation.data[row.offset : row.end] != row.raw] == []


@pytest.mark.parametrize(
    ("topic", "key", "value"),
    [
        ("__consumer_offsets", OffsetCommitKey(group="g", topic="t"), OffsetCommitValue(offset=7)),
        ("__transaction_state", TransactionLogKey(transactional_id="x"), TransactionLogValue(producer_id=7)),
    ],
)
def test_coordinator_records_are_decoded_unless_the_topic_has_another_name(
    topic: str, key: Message, value: Message
) -> None:
    batch = encode_batch(
        [Record(encode_versioned(BUNDLED, value, version=1), key=encode_coordinator_key(BUNDLED, key))]
    )
    expected = [(key.NAME, 0), (value.NAME, 1)]
    assert list_messages(explain_produce(batch, topic)) == expected
    unknown_topic_id = uuid.UUID(int=5)  # A Fetch response gives no topic name.
    assert list_messages(explain_fetch(batch, unknown_topic_id)) == expected
    assert list_messages(explain_produce(batch, "orders")) == []


def test_records_of_the_metadata_log_are_shown_without_their_secrets() -> None:
    records = [
        TopicRecord(name="orders"),
        ConfigRecord(resource_type=ConfigResourceType.BROKER, name="ssl.key.password", value="hunter2"),
        ConfigRecord(resource_type=ConfigResourceType.BROKER, name="num.io.threads", value="9"),
    ]
    record_version = 0
    batch = metadata_batch([(record, record_version) for record in records], base_offset=0, leader_epoch=1, timestamp=0)
    explanation = explain_fetch(batch)
    assert [name for name, _ in list_messages(explanation)] == ["TopicRecord", "ConfigRecord", "ConfigRecord"]
    text = plain_text(explanation, full=True)
    assert '"orders"' in text
    assert '"9"' in text
    assert "hunter2" not in text
    assert b"hunter2".hex(" ") not in text
    assert b"hunter2".hex() not in str(explanation.to_json())
    assert explanation.hidden == 1
    assert "hunter2" in plain_text(explanation, show_secrets=True)


def test_undecodable_record_of_the_metadata_log_is_hidden() -> None:
    frame_version = 1
    unknown_type = 127
    explanation = explain_fetch(encode_batch([Record(bytes([frame_version, unknown_type]) + b"hunter2")]))
    assert "hunter2" not in plain_text(explanation, full=True)
    assert f"no metadata record has the key {unknown_type}" in plain_text(explanation)


def test_control_records_are_decoded() -> None:
    explanation = explain_fetch(
        control_batch([LeaderChangeMessage(leader_id=3000)], base_offset=0, leader_epoch=1, timestamp=0)
    )
    assert list_messages(explanation) == [("LEADER_CHANGE", 0), ("LeaderChangeMessage", 0)]
    assert list_values(explanation, "leader_id") == [3000]


def test_truncated_last_batch_does_not_affect_earlier_batches() -> None:
    """A Fetch response may end with a partial batch."""
    batch = encode_batch([Record(b"hello")])
    explanation = explain_fetch(batch + batch[:40])
    assert list_values(explanation, "value") == ["hello"]
    assert f"a batch of {len(batch)} bytes, but only 40 are left" in plain_text(explanation)
    assert explanation.fault is None


def test_any_corrupt_byte_of_a_record_is_explained_with_the_actual_checksum() -> None:
    batch = encode_batch([Record(b"hello", key=b"key", headers=[Header("h", b"v")])])
    checksum_note = "the bytes have"
    for position in range(RECORDS_AT, len(batch)):
        damaged = bytearray(batch)
        damaged[position] ^= 0xFF
        assert checksum_note in plain_text(explain_produce(bytes(damaged))), position


def test_subscription_is_decoded_only_for_the_consumer_protocol() -> None:
    subscription = encode_versioned(BUNDLED, ConsumerProtocolSubscription(topics=["orders"]), version=3)
    protocol = JoinGroupRequestProtocol(name="range", metadata=subscription)
    consumer_join = explain(JoinGroupRequest(protocol_type="consumer", protocols=[protocol]), version=9)
    assert list_messages(consumer_join) == [("ConsumerProtocolSubscription", 3)]
    assert list_messages(explain(JoinGroupRequest(protocol_type="connect", protocols=[protocol]), version=9)) == []


def test_assignment_is_decoded_only_if_valid() -> None:
    assignment = SyncGroupRequestAssignment(
        assignment=encode_versioned(BUNDLED, ConsumerProtocolAssignment(), version=0)
    )
    explanation = explain(SyncGroupRequest(assignments=[assignment]), version=3)
    assert list_messages(explanation) == [("ConsumerProtocolAssignment", 0)]
    assignment.assignment = b"\x00\x01other"
    assert list_messages(explain(SyncGroupRequest(assignments=[assignment]), version=3)) == []


def test_envelope_response_is_decoded_with_the_help_of_its_request() -> None:
    request = BUNDLED.encode_request(UnregisterControllerRequest(controller_id=9990), version=0)[LENGTH_BYTES:]
    rejection = UnregisterControllerResponse(error_code=ErrorCode.CONTROLLER_ID_NOT_REGISTERED)
    response = BUNDLED.encode_response(rejection, version=0, correlation_id=1)[LENGTH_BYTES:]
    explained_request = explain(EnvelopeRequest(request_data=request), version=0)
    assert list_values(explained_request, "controller_id") == [9990]

    data = BUNDLED.encode(EnvelopeResponse(response_data=response), version=0)
    explained_response = BUNDLED.explain("EnvelopeResponse", version=0, data=data)
    without_request = expand_nested(BUNDLED, explained_response)
    assert list_values(without_request, "error_code") == [ErrorCode.NONE]

    with_request = expand_nested(BUNDLED, explained_response, request=explained_request)
    nested_error, envelope_error = list_values(with_request, "error_code")
    assert nested_error == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
    assert envelope_error == ErrorCode.NONE


def build_batch_with_secrets(compression: Compression) -> bytes:
    records = [
        ConfigRecord(resource_type=ConfigResourceType.BROKER, name=name, value=CANARY)
        for name in ("ssl.key.password", "my.own")
    ]
    values = [
        Record(encode_metadata_record(BUNDLED, record, version=0), offset=offset)
        for offset, record in enumerate(records)
    ]
    return encode_batch(values, compression=compression)


def explain_bit_flips(batch: bytes, positions: Iterable[int]) -> Iterator[Explanation]:
    """Yield an explanation for each bit of the bytes at these positions, with only that bit flipped."""
    for position in positions:
        for bit in range(8):
            damaged = bytearray(batch)
            damaged[position] ^= 1 << bit
            yield explain_fetch(bytes(damaged))


def find_record_type(batch: bytes) -> int:
    """Return the position of the type of the first ConfigRecord in an uncompressed batch."""
    config_record_prefix = b"\x01\x04\x00"  # frame version, type, version
    return batch.index(config_record_prefix, RECORDS_AT) + 1


@pytest.mark.extended
def test_no_flipped_bit_before_the_record_type_reveals_a_secret() -> None:
    batch = build_batch_with_secrets(Compression.NONE)
    assert leaks(str(explain_fetch(batch).to_json(show_secrets=True)))
    for explanation in explain_bit_flips(batch, range(find_record_type(batch))):
        assert not leaks(f"{plain_text(explanation, full=True)} {explanation.to_json()}")


@pytest.mark.extended
def test_flipped_bit_in_the_record_type_raises_no_exception() -> None:
    """With another type the record is no longer a ConfigRecord, so its value need not be hidden."""
    batch = build_batch_with_secrets(Compression.NONE)
    for explanation in explain_bit_flips(batch, [find_record_type(batch)]):
        explanation.to_json()


@pytest.mark.extended
def test_no_flipped_bit_reveals_a_compressed_secret() -> None:
    batch = build_batch_with_secrets(Compression.GZIP)
    assert leaks(str(explain_fetch(batch).to_json(show_secrets=True)))
    for explanation in explain_bit_flips(batch, range(len(batch))):
        json_view = str(explanation.to_json())
        assert not leaks(f"{plain_text(explanation, full=True)} {json_view}")
        assert batch[RECORDS_AT:].hex() not in json_view
