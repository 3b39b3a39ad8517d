"""Tests that an explanation covers every byte, notes unusual encodings, and stops where decoding fails (K4)."""

from __future__ import annotations

import base64
import json
import math
import uuid
from collections.abc import Iterator
from pathlib import Path

import pytest

import kafkaproto
from kafkaproto import Explanation, SchemaSet, UnknownTag
from kafkaproto.explanation import Kind, Row
from kafkaproto.explanation.text import lines, plain_text
from kafkaproto.messages import ApiVersionsRequest, MetadataRequest, MetadataResponse, UnregisterControllerRequest
from kafkaproto.messages import metadata_request as metadata
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from kafkaproto.schema.model import MessageKind
from tests.golden.corpora import format_failures, format_row, load_rows
from tests.unit.codec.samples import build_definition, build_field, catch_decode_error, dump_definition

MAX_VARINT_BYTES = 5
UNTAGGED_SAMPLE = "00 0000000000000000 00000000000000000000000000000000 00 00 ff 0100"
"""A `Sample` message up to its tag section, with every nullable field null."""


def find_row(explanation: Explanation, path: str, kind: Kind = Kind.FIELD) -> Row:
    (match,) = (row for row in explanation.rows if row.path == path and row.kind is kind)
    return match


def find_gaps(explanation: Explanation) -> Iterator[str]:
    """Describe each place where the rows and the rest do not cover the data exactly once and in order."""
    end = 0
    for row in explanation.rows:
        if row.offset != end:
            yield f"{row.path} at {row.offset}, not {end}"
        end = row.end
    if b"".join(row.raw for row in explanation.rows) + explanation.rest != explanation.data:
        yield "the rows and the rest are not the data"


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


def find_wrong_values(explanation: Explanation, schema_name: str, expected: dict) -> Iterator[str]:
    """Describe each top-level field whose value differs from Kafka's JSON form."""
    schema = SchemaSet.bundled().schema(schema_name)
    json_names = {spec.attribute: spec.json_name for spec in schema.root.fields}
    for row in explanation.rows:
        json_name = json_names.get(row.name)
        if row.kind is Kind.FIELD and row.depth == 0 and json_name in expected:
            value = row.to_json(show_secrets=True)["value"]
            if value != expected[json_name]:
                yield f"{row.name} is {value!r}"


@pytest.mark.extended
def test_every_recorded_message_is_explained_completely_with_kafkas_values() -> None:
    failures = []
    for row in load_rows("messages"):
        data = bytes.fromhex(row["hex"])
        explanation = kafkaproto.explain(row["schema"], row["version"], data)
        problems = list(find_gaps(explanation))
        if explanation.fault is not None or explanation.rest:
            problems.append(f"{explanation.fault}, {len(explanation.rest)} bytes left over")
        problems += find_wrong_values(explanation, row["schema"], row["value"])
        if problems:
            failures.append(f"{'; '.join(problems)}\n  {format_row(row)}")
    assert not failures, format_failures(failures)


def find_error_differences(explanation: Explanation, schema_name: str, version: int) -> Iterator[str]:
    """Describe how the explanation's fault differs from the result of decoding the same data."""
    fault = explanation.fault
    try:
        kafkaproto.decode(schema_name, version, explanation.data)
    except kafkaproto.DecodeError as error:
        if fault is None or (fault.path, fault.offset, fault.reason) != (error.path, error.offset, error.reason):
            yield f"explained as {fault}, decoded: {error}"
        # A tag whose size can't be read has no row, so the error may be one varint after the last row.
        if not explanation.end <= error.offset <= explanation.end + MAX_VARINT_BYTES:
            yield f"the rows end at {explanation.end}, the fault is at {error.offset}"
    else:
        if fault is not None:
            yield str(fault)


def check_views_are_printable(explanation: Explanation) -> None:
    """Check that the JSON view can be serialized, and that the text view has no control characters."""
    json.dumps(explanation.to_json())
    assert all(line.isprintable() for line in str(explanation).split("\n")), explanation.data.hex()


@pytest.mark.extended
def test_every_mutated_message_gets_a_printable_explanation_that_agrees_with_decoding() -> None:
    failures = []
    for row in load_rows("mutated"):
        data = bytes.fromhex(row["hex"])
        explanation = kafkaproto.explain(row["schema"], row["version"], data)
        problems = list(find_gaps(explanation))
        problems += find_error_differences(explanation, row["schema"], row["version"])
        check_views_are_printable(explanation)
        if problems:
            failures.append(f"{'; '.join(problems)}\n  {format_row(row)}")
    assert not failures, format_failures(failures)


def test_row_has_position_bytes_name_type_and_value() -> None:
    explanation = kafkaproto.explain(ApiVersionsRequest, version=3, data=bytes.fromhex("036162 02 31 00"))
    name, version, tags = explanation.rows
    assert name.offset == 0
    assert name.length == 3
    assert name.raw == b"\x03ab"
    assert name.head == 1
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
        "02 7ff8000000000000 00000000000000000000000000000001 00 02ff"  # flag, half, key, data, batches
        "01 0005 00"  # inner, there
        "0278 00"  # plain
        "02 00 03 036869 01 03 01 01 00"  # tags: late, struct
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
    data = bytes.fromhex(f"{UNTAGGED_SAMPLE} 01 01 01 00")
    explanation = sample.explain("Sample", version=0, data=data)
    assert explanation.fault is None
    null_rows = [line.split() for line in str(explanation).splitlines() if line.endswith(" null")]
    names = [name for _offset, _length, _raw, name, *_ in null_rows]
    assert names == ["data", "batches", "inner", "struct"]


def test_null_array_is_distinguished_from_an_empty_one() -> None:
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
    assert tag.head == 2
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
        ("01 00 04 036869", "but its value takes 3"),
        ("02 00 02 0268 00 02 0269", "this tag again; the last one counts; tags are not ascending"),
    ],
)
def test_non_canonical_known_tag_gets_a_note(sample: SchemaSet, tags: str, note: str) -> None:
    explanation = sample.explain("Sample", version=0, data=bytes.fromhex(f"{UNTAGGED_SAMPLE} {tags}"))
    assert explanation.fault is None, explanation
    assert [row.note for row in explanation.rows if row.kind is Kind.TAG][-1] == note


def test_tag_of_another_version_is_an_error(sample: SchemaSet) -> None:
    data = bytes.fromhex(f"{UNTAGGED_SAMPLE} 01 02 01 07")
    explanation = sample.explain("Sample", version=0, data=data)
    assert explanation.fault is not None
    assert explanation.fault.reason == "tag 2, which only other versions have"
    assert explanation.rest == data[-3:]
    assert sample.explain("Sample", version=1, data=data).fault is None


def test_invalid_utf8_and_overlong_length_get_notes() -> None:
    explanation = kafkaproto.explain(ApiVersionsRequest, version=3, data=bytes.fromhex("03 ff61 8200 31 00"))
    name, version, _ = explanation.rows
    assert name.value == "�a"
    assert name.note == "not UTF-8: what is malformed reads as U+FFFD"
    assert version.note == "the length is written back as 02"


def test_non_canonical_null_length_gets_a_note() -> None:
    explanation = kafkaproto.explain("MetadataRequest", version=1, data=bytes.fromhex("fffffffe"))
    assert explanation.rows[0].value is None
    assert explanation.rows[0].note == "written back as ff ff ff ff"


def test_long_value_is_abbreviated_except_in_the_full_view() -> None:
    data = kafkaproto.encode(ApiVersionsRequest(client_software_name="n" * 100, client_software_version="1"), version=3)
    explanation = kafkaproto.explain(ApiVersionsRequest, version=3, data=data)
    assert f'"{"n" * 40}" … (100 characters)' in str(explanation)
    assert f'"{"n" * 100}"' not in str(explanation)
    assert f'"{"n" * 100}"' in plain_text(explanation, full=True)
    assert "6e " * 99 in plain_text(explanation, full=True)


def test_control_characters_are_escaped() -> None:
    name = '\x1b[2J"\n\u202e\x9b'
    data = kafkaproto.encode(ApiVersionsRequest(client_software_name=name, client_software_version="1"), version=3)
    view = str(kafkaproto.explain(ApiVersionsRequest, version=3, data=data))
    assert all(line.isprintable() for line in view.split("\n"))
    assert r'"\x1b[2J\"\n\u202e\x9b"' in view


def test_long_trailing_data_is_abbreviated() -> None:
    view = str(kafkaproto.explain(UnregisterControllerRequest, version=0, data=bytes(5) + bytes(1000)))
    assert "broken at offset 5: the message: 1000 bytes left over" in view
    assert "… 936 more" in view


def test_json_view_has_rows_error_and_rest() -> None:
    data = bytes.fromhex("0000270600ff")
    document = json.loads(json.dumps(kafkaproto.explain(UnregisterControllerRequest, version=0, data=data).to_json()))
    assert document["rows"][0] == {
        "offset": 0,
        "length": 4,
        "raw": "00002706",
        "head": 0,
        "path": "controller_id",
        "name": "controller_id",
        "depth": 0,
        "kind": "field",
        "type": "int32",
        "value": 9990,
        "hidden": False,
        "note": "",
        "inside": [],
    }
    assert document["fault"] == {"path": "", "offset": 5, "reason": "1 bytes left over"}
    assert document["rest"] == {"offset": 5, "length": 1, "raw": "ff", "hidden": 0}


def test_json_view_shows_bytes_as_base64() -> None:
    (row,) = kafkaproto.explain("SaslAuthenticateRequest", version=0, data=bytes.fromhex("00000002 fffe")).rows
    assert row.to_json(show_secrets=True)["value"] == base64.b64encode(b"\xff\xfe").decode()


@pytest.mark.parametrize(("code", "note"), [(136, "CONTROLLER_ID_NOT_REGISTERED"), (0x7000, "")])
def test_error_code_is_annotated_with_its_name_only_if_it_is_known(code: int, note: str) -> None:
    data = bytes.fromhex(f"00000000 {code:04x} 00 00")
    explanation = kafkaproto.explain("UnregisterControllerResponse", version=0, data=data)
    assert find_row(explanation, "error_code").note == note


@pytest.fixture
def frame() -> bytes:
    request = UnregisterControllerRequest(controller_id=9990)
    return kafkaproto.encode_request(request, version=0, correlation_id=7, client_id="me")


def test_request_frame_is_identified_by_its_header(frame: bytes) -> None:
    explanation = kafkaproto.explain_request(frame)
    assert explanation.subject == "request frame of UnregisterControllerRequest, version 0, with header version 2"
    assert find_row(explanation, "length").value == len(frame) - 4
    assert find_row(explanation, "header.request_api_key").note == "UNREGISTER_CONTROLLER"
    assert find_row(explanation, "header.client_id").type == "nullable string"
    assert find_row(explanation, "body.controller_id").value == 9990
    assert explanation.fault is None
    assert explanation.rest == b""
    assert list(find_gaps(explanation)) == []


def test_trailing_bytes_of_a_request_are_not_an_error(frame: bytes) -> None:
    payload = frame[LENGTH_BYTES:] + b"\x01\x02\x03"
    longer = with_length(payload)
    explanation = kafkaproto.explain_request(longer)
    assert explanation.fault is None
    assert explanation.rest == b"\x01\x02\x03"
    assert "after the body, from offset 22: 3 bytes" in str(explanation)
    assert kafkaproto.decode_request(longer).trailing == 3


def test_each_prefix_of_a_frame_is_explained_as_far_as_it_goes(frame: bytes) -> None:
    ends = []
    for size in range(len(frame)):
        explanation = kafkaproto.explain_request(frame[:size])
        assert explanation.fault is not None
        assert not list(find_gaps(explanation))
        ends.append(explanation.end)
    assert ends == sorted(ends)
    # No row, or the end of the API version, correlation id, client id, header and controller id.
    assert set(ends) == {0, 8, 12, 16, 17, 21}


@pytest.mark.parametrize(
    ("data", "path", "end"),
    [
        pytest.param("", "length", 0, id="empty"),
        pytest.param("0000", "length", 0, id="truncated length"),
        pytest.param("ffffffff", "length", 0, id="negative length"),
        pytest.param("00000002 005e", "header.request_api_key", 4, id="no version"),
        pytest.param("00000004 7000 0000", "header.request_api_key", 4, id="unknown API"),
        pytest.param("00000004 005e 0009", "header.request_api_version", 6, id="unknown version"),
        pytest.param("00000008 005e 0000 00000007", "header.client_id", 12, id="no client id"),
    ],
)
def test_invalid_frame_reports_the_same_error_as_decoding(data: str, path: str, end: int) -> None:
    frame = bytes.fromhex(data)
    explanation = kafkaproto.explain_request(frame)
    assert explanation.fault is not None
    assert explanation.fault.path == path
    assert explanation.end == end
    error = catch_decode_error(lambda: kafkaproto.decode_request(frame))
    assert error.path == path
    assert error.offset == explanation.fault.offset
    assert error.reason == explanation.fault.reason


def iter_default_messages(kind: MessageKind):
    """Yield a default message and a version, for each version of each bundled schema of that kind."""
    schemas = SchemaSet.bundled()
    names = [name for name in schemas.names if schemas.schema(name).kind is kind]
    for name in names:
        for version in schemas.schema(name).valid_versions:
            yield schemas.message(name)(), version


def check_complete(explanation: Explanation) -> None:
    assert explanation.fault is None, str(explanation)
    assert explanation.rest == b"", str(explanation)
    assert list(find_gaps(explanation)) == [], str(explanation)


def test_frame_of_every_request_is_explained_completely() -> None:
    for request, version in iter_default_messages(MessageKind.REQUEST):
        frame = kafkaproto.encode_request(request, version, client_id="é")
        check_complete(kafkaproto.explain_request(frame))


def test_frame_of_every_response_is_explained_completely() -> None:
    for response, version in iter_default_messages(MessageKind.RESPONSE):
        frame = kafkaproto.encode_response(response, version, correlation_id=1)
        check_complete(kafkaproto.explain_response(frame, response.schema().api_key, version))


def test_response_frame_shows_header_and_body() -> None:
    frame = kafkaproto.encode_response(MetadataResponse(cluster_id="c"), version=12, correlation_id=-1)
    explanation = kafkaproto.explain_response(frame, ApiKey.METADATA, version=12)
    assert explanation.subject == "response frame of MetadataResponse, version 12, with header version 1"
    assert find_row(explanation, "header.correlation_id").value == -1
    assert find_row(explanation, "body.cluster_id").value == "c"
    assert explanation.fault is None
    assert explanation.rest == b""


def test_unknown_message_or_version_raises() -> None:
    with pytest.raises(kafkaproto.UnsupportedVersionError):
        kafkaproto.explain("MetadataRequest", version=99, data=b"")
    with pytest.raises(kafkaproto.UnknownMessageError):
        kafkaproto.explain("MetadatRequest", version=1, data=b"")
    with pytest.raises(kafkaproto.UnknownMessageError):
        kafkaproto.explain_response(b"", api_key=999, version=0)
    with pytest.raises(kafkaproto.UnsupportedVersionError):
        kafkaproto.explain_response(b"", ApiKey.METADATA, version=99)


def test_overlaid_set_explains_with_its_own_names() -> None:
    schemas = SchemaSet.bundled("decommission")
    explanation = schemas.explain_request(
        kafkaproto.encode_request(UnregisterControllerRequest(controller_id=1), version=0)
    )
    assert explanation.subject.startswith("request frame of DecommissionControllerRequest")


@pytest.mark.parametrize("kind", [bytes, bytearray, memoryview])
def test_any_bytes_like_input_is_accepted(kind: type) -> None:
    assert kafkaproto.explain(UnregisterControllerRequest, version=0, data=kind(b"\0\0'\x06\0")).fault is None


@pytest.fixture
def explanation_with_notes() -> Explanation:
    """A request with invalid UTF-8, non-canonical tags and trailing bytes."""
    frame = bytes.fromhex("0000001e 005e 0000 00000007 0003 6dff65 00 00002706 02 8500 01 ff 04 03 616263 dead")
    return kafkaproto.explain_request(frame)


def render_lines(explanation: Explanation, width: int) -> list[str]:
    return ["".join(span for _, span in line) for line in lines(explanation, width=width)]


def test_wide_table_has_the_bytes_column(explanation_with_notes: Explanation) -> None:
    _title, header, *_ = render_lines(explanation_with_notes, width=140)
    assert "bytes" in header


@pytest.mark.parametrize("width", [100, 80, 60, 50])
def test_narrow_table_drops_the_bytes_column(explanation_with_notes: Explanation, width: int) -> None:
    _title, header, *_ = render_lines(explanation_with_notes, width)
    assert "bytes" not in header


@pytest.mark.parametrize("width", [140, 100, 80, 60, 50])
def test_table_fits_into_the_width_with_every_name_and_note(explanation_with_notes: Explanation, width: int) -> None:
    rendered = render_lines(explanation_with_notes, width)
    _title, header, *body = rendered

    assert [line for line in (header, *body) if len(line.rstrip()) > width] == []
    without_spaces = "".join("".join(rendered).split())
    for row in explanation_with_notes.rows:
        assert row.name.replace(" ", "") in without_spaces
        assert row.note.replace(" ", "") in without_spaces
