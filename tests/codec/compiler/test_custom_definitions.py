"""Tests the compiler on unusual message definitions: deep nesting, tiny frames and clashing names.

Each definition has the non-flexible version 0 and the flexible version 1.

Covers K1, K3 of docs/dev/requirements.md.
"""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from kafkaproto import DecodeError, SchemaSet
from kafkaproto.codec import Codec
from kafkaproto.layout.resolve import resolve
from kafkaproto.messages.classes import class_of

SAMPLE_API_KEY = 901
NESTING_DEPTH = 25
"""Python compiles at most about 20 nested loops in one function."""
CLASHING_NAMES = (
    "Data", "O", "D", "Size", "New", "Len", "Type", "Zip", "Map", "Range", "Repeat", "Tuple", "Bool", "Message",
    "Parts", "AddParts", "Tags", "Tagged", "Malformed", "Refused", "Utf8", "Blob", "Sequence", "Varints", "Packs",
    "NText", "RawText", "Frame", "FrameLength", "Header", "ClientId", "CorrelationId", "Count", "Item", "Unknown",
    "Class",
)  # fmt: skip
"""Field names whose Python attributes could collide with keywords, builtins or names in the generated source."""
CORRELATION_ID = 5


def build_definition(fields: list[dict[str, object]], **overrides: object) -> dict[str, object]:
    return {
        "name": "SampleRequest",
        "type": "request",
        "apiKey": SAMPLE_API_KEY,
        "validVersions": "0-1",
        "flexibleVersions": "1+",
        "fields": fields,
        **overrides,
    }


def write_and_load_definition(directory: Path, sample: dict[str, object]) -> SchemaSet:
    (directory / "SampleRequest.json").write_text(json.dumps(sample), encoding="utf-8")
    return SchemaSet.from_path(directory)


def build_deep_definition() -> dict[str, object]:
    fields: list[dict[str, object]] = [{"name": "Id", "type": "int32", "versions": "0+"}]
    for depth in range(NESTING_DEPTH):
        fields = [
            {"name": f"Items{depth}", "type": f"[]Level{depth}", "versions": "0+", "fields": fields},
            {"name": "Note", "type": "string", "versions": "0+"},
        ]
    return build_definition(fields)


def build_deep_message(message_class):
    """Build a message of the deep definition, with one item at each level."""
    message = message_class()
    parent = message
    for depth in reversed(range(NESTING_DEPTH)):
        parent.note = f"level {depth}"
        child = message_class.STRUCTS[f"Level{depth}"]()
        setattr(parent, f"items{depth}", [child])
        parent = child
    parent.id = 7
    return message


def test_layout_too_deep_to_compile_still_round_trips_and_locates_errors(tmp_path: Path) -> None:
    schemas = write_and_load_definition(tmp_path, build_deep_definition())
    message = build_deep_message(schemas.message("SampleRequest"))
    for version in (0, 1):
        data = schemas.encode(message, version)
        assert schemas.decode("SampleRequest", version, data) == message
        frame = schemas.encode_request(message, version, correlation_id=CORRELATION_ID, client_id="me")
        request = schemas.decode_request(frame)
        assert request.body == message
        assert request.correlation_id == CORRELATION_ID
        assert request.client_id == "me"
        with pytest.raises(DecodeError, match="at offset"):
            schemas.decode("SampleRequest", version, data[:-3])


@pytest.mark.parametrize(
    ("kinds", "values"),
    [
        (["[]int32"], {"field0": [1, 2, 3]}),
        (["string"], {}),
        (["[]int64", "int32"], {}),
        (["bool", "uuid"], {}),
        ([], {}),
        (["bytes"], {}),
    ],
    ids=str,
)
def test_single_segment_frame_equals_the_frame_encoded_in_parts(
    tmp_path: Path, kinds: list[str], values: dict[str, object]
) -> None:
    """A single-segment frame is packed in one call, so its length is computed before its bytes exist."""
    fields: list[dict[str, object]] = [
        {"name": f"Field{index}", "type": kind, "versions": "0+"} for index, kind in enumerate(kinds)
    ]
    (tmp_path / "SampleResponse.json").write_text(
        json.dumps(build_definition(fields, name="SampleResponse", type="response")), encoding="utf-8"
    )
    schemas = write_and_load_definition(tmp_path, build_definition(fields))
    for version in (0, 1):
        request = schemas.message("SampleRequest")(**values)
        response = schemas.message("SampleResponse")(**values)
        request_frame = schemas.encode_request(request, version, correlation_id=CORRELATION_ID, client_id="é")
        assert request_frame == schemas._encode_request_in_parts(
            request, version, correlation_id=CORRELATION_ID, client_id="é"
        )
        assert schemas._frame_writers[type(request), version](request, CORRELATION_ID, "é", {}) == request_frame

        response_frame = schemas.encode_response(response, version, correlation_id=CORRELATION_ID)
        assert response_frame == schemas._encode_response_in_parts(response, version, correlation_id=CORRELATION_ID)
        assert schemas._frame_writers[type(response), version](response, CORRELATION_ID, {}) == response_frame
        assert schemas.decode_request(request_frame).body == request
        assert schemas.decode_response(response_frame, SAMPLE_API_KEY, version).body == response


def build_clashing_definition() -> dict[str, object]:
    """Use the clashing names for plain fields, for arrays of structs with three fields, and for tagged fields."""
    kinds = ("int32", "string", "[]int32", "[]string", "uuid", "bool", "bytes")
    fields: list[dict[str, object]] = [
        {"name": name, "type": kinds[index % len(kinds)], "versions": "0+"} for index, name in enumerate(CLASHING_NAMES)
    ]
    fields += [
        {"name": f"{name}s", "type": f"[]{name}", "versions": "0+", "fields": fields[index : index + 3]}
        for index, name in enumerate(CLASHING_NAMES[:-3])
    ]
    fields += [
        {
            "name": f"Tagged{name}",
            "type": kinds[index % len(kinds)],
            "versions": "1+",
            "taggedVersions": "1+",
            "tag": index,
        }
        for index, name in enumerate(CLASHING_NAMES)
    ]
    return build_definition(fields)


def test_names_of_fields_do_not_clash_with_the_names_in_the_source(tmp_path: Path) -> None:
    schemas = write_and_load_definition(tmp_path, build_clashing_definition())
    message_class = schemas.message("SampleRequest")
    message = message_class()
    attributes = {spec.name: spec.attribute for spec in message_class.schema().root.fields}
    for name, struct in message_class.STRUCTS.items():
        if name != "SampleRequest":
            setattr(message, attributes[f"{name}s"], [struct(), struct()])

    for version in (0, 1):
        codec = Codec(resolve(message_class.schema(), version), class_of(message_class.schema()))
        data = codec.reference.encode(message)
        assert codec.compiled_write(message) == data
        assert codec.read(data, 0) == (message, len(data))
        frame = schemas.encode_request(message, version, correlation_id=CORRELATION_ID, client_id="me")
        assert schemas._cache_request_reader(frame)(frame).body == message
        writer = schemas._frame_writers[message_class, version]
        assert writer(message, CORRELATION_ID, "me", {}) == frame
