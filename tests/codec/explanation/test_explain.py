"""An explanation has a row for each field, and notes unusual encodings (K4 in docs/dev/requirements.md).

In the hex data, a tag section is the number of tags, followed by the tag, size and value of each.
"""

from __future__ import annotations

import math
import uuid
from pathlib import Path

import pytest

import kafkaproto
from kafkaproto import SchemaSet, UnknownTag
from kafkaproto.explanation import Kind
from kafkaproto.messages import ApiVersionsRequest, MetadataRequest, UnregisterControllerRequest
from kafkaproto.messages import metadata_request as metadata
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.codec.explanation.row_search import find_row
from tests.support.codec.definitions import build_definition, build_field, dump_definition

UNTAGGED_SAMPLE = (
    "00 0000000000000000 00000000000000000000000000000000"  # flag, half and key: zero
    "00 00 ff"  # data, batches and inner: null
    "01 00"  # plain: an empty name, and no tags
)
"""A `Sample` message up to its tag section, with every nullable field null."""
UNREGISTER_BODY = bytes.fromhex("00002706 00")
"""An UnregisterController request of five bytes: the controller id 9990, and no tags."""


@pytest.fixture
def sample(tmp_path: Path) -> SchemaSet:
    """A set with one message, `Sample`, which has every kind of field."""
    inner = [build_field("Number", "int16")]
    fields = (
        build_field("Flag", "bool"),
        build_field("Half", "float64"),
        build_field("Key", "uuid"),
        build_field("Data", "bytes", nullableVersions="0+"),
        build_field("Batches", "records", nullableVersions="0+"),
        build_field("Inner", "Inner", nullableVersions="0+", fields=inner),
        build_field("Plain", "Plain", fields=[build_field("Name", "string")]),
        build_field("Late", "string", taggedVersions="0+", tag=0),
        build_field(
            "Struct", "Tagged", taggedVersions="0+", tag=1, nullableVersions="0+", fields=[build_field("On", "bool")]
        ),
        build_field("Newer", "int8", "1+", taggedVersions="1+", tag=2),
    )
    (tmp_path / "Sample.json").write_text(dump_definition(build_definition(*fields)))
    return SchemaSet.from_path(tmp_path)


def test_row_has_position_bytes_name_type_and_value() -> None:
    data = kafkaproto.encode(ApiVersionsRequest(client_software_name="ab", client_software_version="1"), version=3)
    explanation = kafkaproto.explain(ApiVersionsRequest, version=3, data=data)
    name, version, tags = explanation.rows
    assert name.offset == 0
    assert name.length == 3
    assert name.raw == b"\x03ab"
    assert name.head == 1  # the size of the length prefix
    assert name.path == "client_software_name"
    assert name.name == "client_software_name"
    assert name.type == "compact string"
    assert name.value == "ab"
    assert name.note == ""
    assert version.offset == 3
    assert version.end == 5
    assert version.value == "1"
    assert tags.kind == Kind.TAG_COUNT
    assert tags.name == "tagged fields"
    assert tags.value == 0
    assert tags.type == "unsigned varint"


def test_every_kind_of_field_gets_a_row(sample: SchemaSet) -> None:
    data = bytes.fromhex(
        "02"  # flag: true, but not canonical
        "7ff8000000000000"  # half: NaN
        "00000000000000000000000000000001"  # key
        "00"  # data: null
        "02 ff"  # batches: one byte
        "01 0005 00"  # inner: present, with the number 5
        "0278 00"  # plain: the name "x"
        "02"  # two tags
        "00 03 036869"  # late, in three bytes: "hi"
        "01 03 01 01 00"  # struct, in three bytes: present, and on
    )
    explanation = sample.explain("Sample", version=0, data=data)
    assert explanation.fault is None, explanation
    assert find_row(explanation, "flag").note == "written back as 01"
    assert math.isnan(float(str(find_row(explanation, "half").value)))
    assert find_row(explanation, "half").to_json()["value"] == "NaN"
    assert find_row(explanation, "key").value == uuid.UUID(int=1)
    assert find_row(explanation, "data").value is None
    assert find_row(explanation, "batches").type == "compact nullable records"
    assert find_row(explanation, "batches").value == b"\xff"
    assert find_row(explanation, "inner", Kind.MARKER).value is True
    assert find_row(explanation, "inner", Kind.MARKER).type == "nullable Inner"
    assert find_row(explanation, "inner.number").depth == 1
    assert find_row(explanation, "plain", Kind.STRUCT).raw == b""
    assert find_row(explanation, "plain", Kind.STRUCT).type == "Plain"
    assert find_row(explanation, "late", Kind.TAG).name == "tag 0"
    assert find_row(explanation, "late", Kind.TAG).value == 3
    assert find_row(explanation, "struct", Kind.MARKER).value is True
    assert find_row(explanation, "struct.on").value is True


def test_nulls_are_visible(sample: SchemaSet) -> None:
    null_struct_tag = "01 01 00"
    data = bytes.fromhex(f"{UNTAGGED_SAMPLE} 01 {null_struct_tag}")
    explanation = sample.explain("Sample", version=0, data=data)
    assert explanation.fault is None
    null_rows = [line.split() for line in str(explanation).splitlines() if line.endswith(" null")]
    names = [name for _offset, _length, _raw, name, *_ in null_rows]
    assert names == ["data", "batches", "inner", "struct"]


def test_null_array_is_distinguished_from_an_empty_one() -> None:
    """The first byte is the number of topics plus one, or zero for null."""
    null = kafkaproto.explain(MetadataRequest, version=9, data=bytes.fromhex("00 00000000"))
    empty = kafkaproto.explain(MetadataRequest, version=9, data=bytes.fromhex("01 00000000"))
    assert find_row(null, "topics", Kind.COUNT).value is None
    assert find_row(empty, "topics", Kind.COUNT).value == 0
    assert "null" in str(null)
    assert "0 elements" in str(empty)


def test_unknown_tag_is_shown_inside_its_struct() -> None:
    message = MetadataRequest(topics=[metadata.MetadataRequestTopic(name="t")])
    message.topics[0].unknown_tagged_fields = [UnknownTag(tag=9, data=b"\x01\x02")]  # type: ignore[index]
    explanation = kafkaproto.explain(MetadataRequest, version=12, data=kafkaproto.encode(message, version=12))
    tag = find_row(explanation, "topics[0]", Kind.UNKNOWN_TAG)
    assert tag.name == "tag 9"
    assert tag.value == b"\x01\x02"
    assert tag.raw == b"\x09\x02\x01\x02"
    assert tag.head == 2  # the tag and the size
    assert tag.depth == 2


@pytest.mark.parametrize(
    ("tags", "note"),
    [
        pytest.param("01 05 00", "", id="canonical"),
        pytest.param("01 8500 00", "written back as 05 00", id="overlong varint"),
        pytest.param("02 05 00 05 00", "tags are not ascending", id="repeated"),
        pytest.param("02 06 00 05 00", "tags are not ascending", id="descending"),
    ],
)
def test_non_canonical_unknown_tag_gets_a_note(tags: str, note: str) -> None:
    explanation = kafkaproto.explain(UnregisterControllerRequest, version=0, data=bytes.fromhex(f"00000001 {tags}"))
    assert explanation.fault is None
    assert explanation.rows[-1].note == note


@pytest.mark.parametrize(
    ("tags", "note"),
    [
        pytest.param("01 00 04 036869", "but its value takes 3", id="size 4 for three bytes"),
        pytest.param(
            "02 00 02 0268 00 02 0269", "this tag again; the last one counts; tags are not ascending", id="tag 0 twice"
        ),
    ],
)
def test_non_canonical_known_tag_gets_a_note(sample: SchemaSet, tags: str, note: str) -> None:
    explanation = sample.explain("Sample", version=0, data=bytes.fromhex(f"{UNTAGGED_SAMPLE} {tags}"))
    assert explanation.fault is None, explanation
    assert [row.note for row in explanation.rows if row.kind is Kind.TAG][-1] == note


def test_tag_of_another_version_is_an_error(sample: SchemaSet) -> None:
    newer_tag = "02 01 07"  # Tag 2 exists from version 1.
    data = bytes.fromhex(f"{UNTAGGED_SAMPLE} 01 {newer_tag}")
    explanation = sample.explain("Sample", version=0, data=data)
    assert explanation.fault is not None
    assert explanation.fault.reason == "tag 2, which only other versions have"
    assert explanation.rest == bytes.fromhex(newer_tag)
    assert sample.explain("Sample", version=1, data=data).fault is None


def test_invalid_utf8_and_overlong_length_get_notes() -> None:
    invalid_name = "03 ff61"
    overlong_version = "8200 31"  # The varint 2 takes two bytes.
    data = bytes.fromhex(f"{invalid_name} {overlong_version} 00")
    explanation = kafkaproto.explain(ApiVersionsRequest, version=3, data=data)
    name, version, _ = explanation.rows
    assert name.value == "�a"
    assert name.note == "not UTF-8: what is malformed reads as U+FFFD"
    assert version.note == "the length is written back as 02"


def test_non_canonical_null_length_gets_a_note() -> None:
    """The number of topics is -2, where Kafka writes -1 for null."""
    explanation = kafkaproto.explain("MetadataRequest", version=1, data=bytes.fromhex("fffffffe"))
    assert explanation.rows[0].value is None
    assert explanation.rows[0].note == "written back as ff ff ff ff"


@pytest.mark.parametrize(
    ("code", "note"),
    [(ErrorCode.CONTROLLER_ID_NOT_REGISTERED.value, "CONTROLLER_ID_NOT_REGISTERED"), (0x7000, "")],
    ids=["known", "unknown"],
)
def test_error_code_is_annotated_with_its_name_only_if_it_is_known(code: int, note: str) -> None:
    data = bytes.fromhex(f"00000000 {code:04x} 00 00")  # throttle time, error code, null message, no tags
    explanation = kafkaproto.explain("UnregisterControllerResponse", version=0, data=data)
    assert find_row(explanation, "error_code").note == note


def test_unknown_message_or_version_raises() -> None:
    with pytest.raises(kafkaproto.UnsupportedVersionError):
        kafkaproto.explain("MetadataRequest", version=99, data=b"")
    with pytest.raises(kafkaproto.UnknownMessageError):
        kafkaproto.explain("MetadatRequest", version=1, data=b"")
    with pytest.raises(kafkaproto.UnknownMessageError):
        kafkaproto.explain_response(b"", api_key=999, version=0)
    with pytest.raises(kafkaproto.UnsupportedVersionError):
        kafkaproto.explain_response(b"", ApiKey.METADATA, version=99)


@pytest.mark.parametrize("kind", [bytes, bytearray, memoryview])
def test_any_bytes_like_input_is_accepted(kind: type) -> None:
    assert kafkaproto.explain(UnregisterControllerRequest, version=0, data=kind(UNREGISTER_BODY)).fault is None
