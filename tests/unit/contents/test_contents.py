"""K4: what fields hold as mere bytes is opened, and stays as secret as it is (C8)."""

from __future__ import annotations

import uuid

import pytest

from kafkaproto import Explanation, Message, SchemaSet
from kafkaproto.constants import METADATA_TOPIC_ID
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
from kafkaproto.protocol.prefixes import encode_coordinator_key, encode_metadata_record, encode_versioned
from kafkaproto.records import Compression, Header, Record, encode_batch
from kafkaproto.records.entries import control_batch, metadata_batch
from tests.unit.config.canary import CANARY, leaks
from tests.unit.contents.rows import all_rows

BUNDLED = SchemaSet.bundled()


def view(message: Message, version: int) -> Explanation:
    return expand_nested(BUNDLED, BUNDLED.explain(type(message), version, BUNDLED.encode(message, version)))


def produced(records: bytes, topic: str = "orders") -> Explanation:
    data = TopicProduceData(name=topic, partition_data=[PartitionProduceData(records=records)])
    return view(ProduceRequest(topic_data=[data]), 9)


def fetched(records: bytes, topic_id: uuid.UUID = METADATA_TOPIC_ID) -> Explanation:
    data = FetchableTopicResponse(topic_id=topic_id, partitions=[PartitionData(records=records)])
    return view(FetchResponse(responses=[data]), 17)


def values(explanation: Explanation, name: str) -> list[object]:
    """The values of all rows with this name, wherever they are."""
    return [row.value for row in all_rows(explanation.rows) if row.name == name]


def messages(explanation: Explanation) -> list[tuple[str, object]]:
    return [(row.name, row.value) for row in all_rows(explanation.rows) if row.kind is Kind.MESSAGE]


@pytest.mark.parametrize("compression", Compression)
def test_records_of_topics_are_shown(compression: Compression) -> None:
    records = [
        Record(b"hello", key=b"k", headers=[Header("h", b"v")], offset=5),
        Record(b"\xff", offset=6),
        Record(offset=7),
    ]
    shown = produced(encode_batch(records, base_offset=5, compression=compression))
    assert values(shown, "value") == ["hello", "v", b"\xff", None]
    assert values(shown, "key") == ["k", "h", None, None]
    assert [row.value for row in all_rows(shown.rows) if row.kind is Kind.RECORD] == [5, 6, 7]
    packed = [row.name for row in all_rows(shown.rows) if row.kind is Kind.COMPRESSED]
    assert packed == ([] if compression is Compression.NONE else [compression.name.lower()])


def test_offsets_go_on_counting_inside() -> None:
    """Each row has the bytes that stand at its offset, however deep it is."""
    subscription = encode_versioned(BUNDLED, ConsumerProtocolSubscription(topics=["orders"]), 1)
    key = encode_coordinator_key(BUNDLED, GroupMetadataKey(group="g"))
    group = GroupMetadataValue(protocol_type="consumer", members=[MemberMetadata(subscription=subscription)])
    value = encode_versioned(BUNDLED, group, 3)
    shown = produced(encode_batch([Record(value, key=key)]), "__consumer_offsets")
    assert messages(shown) == [("GroupMetadataKey", 0), ("GroupMetadataValue", 3), ("ConsumerProtocolSubscription", 1)]
    rows = list(all_rows(shown.rows))
    assert len(rows) > 50
    assert [row for row in rows if shown.data[row.offset : row.end] != row.raw] == []


@pytest.mark.parametrize(
    ("topic", "key", "value"),
    [
        ("__consumer_offsets", OffsetCommitKey(group="g", topic="t"), OffsetCommitValue(offset=7)),
        ("__transaction_state", TransactionLogKey(transactional_id="x"), TransactionLogValue(producer_id=7)),
    ],
)
def test_records_of_coordinators(topic: str, key: Message, value: Message) -> None:
    """Also where only the topic's id is known, and not in other topics."""
    batch = encode_batch([Record(encode_versioned(BUNDLED, value, 1), key=encode_coordinator_key(BUNDLED, key))])
    expected = [(key.NAME, 0), (value.NAME, 1)]
    assert messages(produced(batch, topic)) == expected
    assert messages(fetched(batch, uuid.UUID(int=5))) == expected
    assert messages(produced(batch, "orders")) == []


def test_records_of_the_metadata_log_are_shown_without_their_secrets() -> None:
    records = [
        TopicRecord(name="orders"),
        ConfigRecord(resource_type=4, name="ssl.key.password", value="hunter2"),
        ConfigRecord(resource_type=4, name="num.io.threads", value="9"),
    ]
    batch = metadata_batch([(one, 0) for one in records], base_offset=0, leader_epoch=1, timestamp=0)
    shown = fetched(batch)
    assert [name for name, _ in messages(shown)] == ["TopicRecord", "ConfigRecord", "ConfigRecord"]
    text = plain_text(shown, full=True)
    assert '"orders"' in text
    assert '"9"' in text
    assert "hunter2" not in text
    assert b"hunter2".hex(" ") not in text
    assert b"hunter2".hex() not in str(shown.to_json())
    assert shown.hidden == 1
    assert "hunter2" in plain_text(shown, show_secrets=True)


def test_what_is_no_metadata_is_hidden_in_the_metadata_log() -> None:
    shown = fetched(encode_batch([Record(b"\x01\x7fhunter2")]))
    assert "hunter2" not in plain_text(shown, full=True)
    assert "no metadata record has the key 127" in plain_text(shown)


def test_control_records() -> None:
    shown = fetched(control_batch([LeaderChangeMessage(leader_id=3000)], base_offset=0, leader_epoch=1, timestamp=0))
    assert messages(shown) == [("LEADER_CHANGE", 0), ("LeaderChangeMessage", 0)]
    assert values(shown, "leader_id") == [3000]


def test_a_batch_that_is_cut_short_keeps_what_comes_before() -> None:
    """As Fetch leaves it at the end of an answer."""
    batch = encode_batch([Record(b"hello")])
    shown = produced(batch + batch[:40])
    assert values(shown, "value") == ["hello"]
    assert f"a batch of {len(batch)} bytes, but only 40 are left" in plain_text(shown)
    assert shown.fault is None


@pytest.mark.parametrize("damage", range(61, 75))
def test_damaged_records_are_no_error(damage: int) -> None:
    batch = bytearray(encode_batch([Record(b"hello", key=b"key", headers=[Header("h", b"v")])]))
    batch[damage % len(batch)] ^= 0xFF
    assert "the bytes have" in plain_text(produced(bytes(batch)))


def test_what_consumers_tell_each_other() -> None:
    subscription = encode_versioned(BUNDLED, ConsumerProtocolSubscription(topics=["orders"]), 3)
    protocol = JoinGroupRequestProtocol(name="range", metadata=subscription)
    assert messages(view(JoinGroupRequest(protocol_type="consumer", protocols=[protocol]), 9)) == [
        ("ConsumerProtocolSubscription", 3)
    ]
    assert messages(view(JoinGroupRequest(protocol_type="connect", protocols=[protocol]), 9)) == []
    assignment = SyncGroupRequestAssignment(assignment=encode_versioned(BUNDLED, ConsumerProtocolAssignment(), 0))
    assert messages(view(SyncGroupRequest(assignments=[assignment]), 3)) == [("ConsumerProtocolAssignment", 0)]
    assignment.assignment = b"\x00\x01other"
    assert messages(view(SyncGroupRequest(assignments=[assignment]), 3)) == []


def test_what_brokers_hand_on_for_clients() -> None:
    """The answer in an Envelope is known by the request in the one before."""
    request = BUNDLED.encode_request(UnregisterControllerRequest(controller_id=9990), 0)[4:]
    answer = BUNDLED.encode_response(UnregisterControllerResponse(error_code=136), 0, correlation_id=1)[4:]
    asked = view(EnvelopeRequest(request_data=request), 0)
    assert values(asked, "controller_id") == [9990]
    data = BUNDLED.encode(EnvelopeResponse(response_data=answer), 0)
    came = BUNDLED.explain("EnvelopeResponse", 0, data)
    assert values(expand_nested(BUNDLED, came), "error_code") == [0]
    assert values(expand_nested(BUNDLED, came, request=asked), "error_code") == [136, 0]


@pytest.mark.parametrize("compression", [Compression.NONE, Compression.GZIP])
@pytest.mark.extended
def test_no_damage_brings_out_a_secret(compression: Compression) -> None:
    """C8: a configured password is in no view, whichever bit of the batch around it is another."""
    records = [ConfigRecord(resource_type=4, name=name, value=CANARY) for name in ("ssl.key.password", "my.own")]
    values = [Record(encode_metadata_record(BUNDLED, one, 0), offset=at) for at, one in enumerate(records)]
    batch = encode_batch(values, compression=compression)
    kind = batch.find(b"\x01\x04\x00", 61) + 1
    assert leaks(str(fetched(batch).to_json(show_secrets=True)))
    for at in range(kind + 1 if kind else len(batch)):
        for bit in range(8):
            damaged = bytes([*batch[:at], batch[at] ^ 1 << bit, *batch[at + 1 :]])
            shown = fetched(damaged)
            # Another type would make another record of it.
            assert at == kind or not leaks(f"{plain_text(shown, full=True)} {shown.to_json()}"), (at, bit)
            if b"\x1f\x8b" in batch:
                assert batch[61:].hex() not in str(shown.to_json())
