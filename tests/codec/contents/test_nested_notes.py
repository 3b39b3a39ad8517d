"""Embedded messages are read as Kafka reads them, and a malformed one has a note on its row."""

from __future__ import annotations

import pytest

from kafkaproto import Explanation, Message, SchemaSet, messages
from kafkaproto.contents import expand_nested
from kafkaproto.explanation.rows import Row
from kafkaproto.messages.consumer_group_member_metadata_value import ClassicMemberMetadata, ClassicProtocol
from kafkaproto.messages.describe_groups_response import DescribedGroup, DescribedGroupMember
from kafkaproto.messages.join_group_response import JoinGroupResponseMember
from kafkaproto.protocol.frames import LENGTH_BYTES

BUNDLED = SchemaSet.bundled()
WITHOUT_OWNED_PARTITIONS = bytes.fromhex("0001 00000001 000161 ffffffff")


def explain(message: Message, request: Explanation | None = None) -> Explanation:
    explanation = BUNDLED.explain(type(message), 0, BUNDLED.encode(message, 0))
    return expand_nested(BUNDLED, explanation, request=request)


def find_row(explanation: Explanation, data: bytes) -> Row:
    assert explanation.fault is None
    return next(row for row in explanation.rows if row.value == data)


def explain_member(field: str, data: bytes, protocol_type: str = "consumer") -> Row:
    member = DescribedGroupMember()
    setattr(member, field, data)
    group = DescribedGroup(protocol_type=protocol_type, members=[member])
    return find_row(explain(messages.DescribeGroupsResponse(groups=[group])), data)


@pytest.mark.parametrize(
    ("field", "data", "note"),
    [
        ("member_metadata", WITHOUT_OWNED_PARTITIONS, "not a valid ConsumerProtocolSubscription: owned_partitions: "),
        ("member_metadata", b"\xff\xff", "has the versions 0-3, not -1"),
        ("member_metadata", b"\x00", "ends inside the version prefix"),
        ("member_assignment", bytes(6), "not a valid ConsumerProtocolAssignment: user_data: "),
    ],
)
def test_malformed_member_data_has_a_note_only_in_a_consumer_group(field: str, data: bytes, note: str) -> None:
    assert note in explain_member(field, data).note
    assert explain_member(field, data, protocol_type="connect").note == ""
    assert explain_member(field, data, protocol_type="").note == ""


@pytest.mark.parametrize(
    ("field", "digits", "note"),
    [
        ("member_metadata", "0001 00000001 000161 ffffffff 00000000 01020304", "which Kafka ignores: 4"),
        ("member_metadata", "0004 00000001 000161 ffffffff 00000000 00000001 ffff 01", "version 4 is read as 3; "),
        ("member_assignment", "0009 00000001 000161 00000000 ffffffff", "version 9 is read as 3"),
    ],
)
def test_later_version_and_trailing_bytes_are_expanded(field: str, digits: str, note: str) -> None:
    row = explain_member(field, bytes.fromhex(digits))
    assert note in row.note
    assert "a" in [inner.value for inner in row.inside]


def test_response_takes_the_protocol_type_from_its_request() -> None:
    request = explain(messages.JoinGroupRequest(protocol_type="consumer"))
    response = messages.JoinGroupResponse(members=[JoinGroupResponseMember(metadata=WITHOUT_OWNED_PARTITIONS)])
    assert "owned_partitions" in find_row(explain(response, request), WITHOUT_OWNED_PARTITIONS).note


def test_classic_member_of_a_consumer_group_needs_no_protocol_type() -> None:
    classic = ClassicMemberMetadata(supported_protocols=[ClassicProtocol(metadata=WITHOUT_OWNED_PARTITIONS)])
    value = messages.ConsumerGroupMemberMetadataValue(classic_member_metadata=classic)
    assert "owned_partitions" in find_row(explain(value), WITHOUT_OWNED_PARTITIONS).note


def test_malformed_content_of_an_envelope_has_a_note_and_stays_hidden() -> None:
    truncated = BUNDLED.encode_request(messages.UnregisterControllerRequest(), version=0)[LENGTH_BYTES:-2]
    request = explain(messages.EnvelopeRequest(request_data=truncated, request_principal=bytes(2)))
    assert "body.controller_id" in find_row(request, truncated).note
    assert find_row(request, truncated).hidden
    assert "not a valid DefaultPrincipalData" in find_row(request, bytes(2)).note

    response = explain(messages.EnvelopeResponse(response_data=bytes(6)), request)
    assert "body.throttle_time_ms" in find_row(response, bytes(6)).note


def test_trailing_bytes_of_a_forwarded_config_request_stay_hidden() -> None:
    data = BUNDLED.encode_request(messages.AlterConfigsRequest(), version=0)[LENGTH_BYTES:] + b"hunter2"
    assert find_row(explain(messages.EnvelopeRequest(request_data=data)), data).hidden


def test_response_to_a_truncated_envelope_stays_bytes() -> None:
    request = BUNDLED.explain("EnvelopeRequest", 0, b"")
    assert find_row(explain(messages.EnvelopeResponse(response_data=bytes(6)), request), bytes(6)).inside == ()
