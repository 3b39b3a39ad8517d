"""Tests the compiled codec: its source, its memory bounds, and its fallback to the reference path (K1, K3, K5)."""

from __future__ import annotations

import json
import subprocess
import sys
import tracemalloc
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

import kafkaproto
from kafkaproto import DecodeError, SchemaSet, UnknownTag
from kafkaproto.codec import REFUSALS, Codec
from kafkaproto.compiler import runtime
from kafkaproto.layout.resolve import resolve
from kafkaproto.messages import (
    CreateTopicsRequest,
    FetchResponse,
    MetadataRequest,
    MetadataResponse,
    UnregisterControllerRequest,
    WriteTxnMarkersRequest,
)
from kafkaproto.messages.classes import class_of
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from tests.property.all_paths import decode_with_all, encode_with_all, get_codec

SAMPLE_API_KEY = 901

EXPECTED_SOURCE = """\
# UnregisterControllerRequest v0

def decode(data, o):
    message = new(UnregisterControllerRequest)
    message.unknown_tagged_fields = ()
    message.controller_id, tags = READ_iB(data, o)
    if tags:
        message.unknown_tagged_fields, o = unknown_tags(data, o, 5, tags)
    return message, o + 5


def encode(message):
    if type(message) is not UnregisterControllerRequest:
        raise Refused
    if message.unknown_tagged_fields is not NO_TAGS:
        raise Refused
    return PACK_ix(message.controller_id)
"""


def run_compiler(*arguments: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "kafkaproto.compiler", *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def test_command_prints_the_compiled_source() -> None:
    process = run_compiler("UnregisterControllerRequest", "0")
    assert process.returncode == 0
    assert process.stdout == EXPECTED_SOURCE
    assert process.stderr == ""


def test_command_compiles_a_message_of_an_overlay() -> None:
    overlay = run_compiler("DecommissionControllerRequest", "0", "--overlay", "decommission")
    assert "new(DecommissionControllerRequest)" in overlay.stdout


def test_command_rejects_an_unknown_message_or_version() -> None:
    assert run_compiler("NoSuchRequest", "0").returncode == 1
    assert "not one of its versions" in run_compiler("UnregisterControllerRequest", "9").stderr


class CountingCodec(Codec):
    """Counts the runs of the reference path."""

    runs = 0

    @property
    def reference(self) -> Any:
        type(self).runs += 1
        return get_codec(self.layout.message, self.layout.version).reference


def make_counting_codec(message_class: type[kafkaproto.Message], version: int) -> CountingCodec:
    CountingCodec.runs = 0
    return CountingCodec(resolve(message_class.schema(), version), message_class)


def test_reference_path_locates_an_error_only_on_demand() -> None:
    """K5: a server that closes the connection pays for nothing more."""
    codec = make_counting_codec(MetadataRequest, version=12)
    # Two topics are declared, but only one follows.
    with pytest.raises(DecodeError) as raised:
        codec.decode(b"\x03" + bytes(16) + b"\x02a\x00")
    error = raised.value
    assert error.brief == "not a valid MetadataRequest"
    assert error.message == "MetadataRequest"
    assert CountingCodec.runs == 0
    assert error.path == "topics[1].topic_id"
    assert error.offset == 20
    assert "at offset 20" in str(error)
    assert CountingCodec.runs == 1, "the location is cached"


def test_only_unusual_messages_are_encoded_by_the_reference_path() -> None:
    codec = make_counting_codec(MetadataRequest, version=12)
    plain = MetadataRequest(topics=[MetadataRequestTopic(name="é" * 200)])
    data = codec.encode(plain)
    assert CountingCodec.runs == 0
    tagged = MetadataRequest(topics=plain.topics, unknown_tagged_fields=[UnknownTag(tag=1, data=b"x")])
    tag_section = b"\x01\x01\x01x"  # count, tag, size, data
    assert codec.encode(tagged) == data[:-1] + tag_section
    before = CountingCodec.runs
    assert codec.encode(MetadataRequest(topics=[MetadataRequestTopic(name="\ud800")])).count(b"?") == 1
    assert CountingCodec.runs == before + 1


@pytest.mark.parametrize("length", [0, 1, 126, 127, 128, 16382, 16383, 16384, 32766, 32767])
@pytest.mark.parametrize("version", [0, 12])
def test_strings_round_trip_at_varint_length_boundaries(length: int, version: int) -> None:
    message = MetadataRequest(topics=[MetadataRequestTopic(name="a" * length)] * 2)
    data = encode_with_all(message, version)
    assert isinstance(data, bytes)
    result = decode_with_all("MetadataRequest", version, data)
    assert result == (message, len(data))


def test_oversized_string_is_rejected_in_both_directions() -> None:
    for version in (0, 12):
        message = MetadataRequest(topics=[MetadataRequestTopic(name="a" * 32768)])
        assert isinstance(encode_with_all(message, version), kafkaproto.EncodeError)
    # One topic: its id, the compact length of 32,768 bytes, its name, and the remaining fields.
    oversized = b"\x02" + bytes(16) + b"\x81\x80\x02" + b"a" * 32768 + bytes(4)
    assert decode_with_all("MetadataRequest", version=12, data=oversized) is None


@pytest.mark.parametrize(
    ("message_class", "version", "hex_data"),
    [
        pytest.param(MetadataRequest, 12, "ffffffff07", id="compact topic count"),
        pytest.param(MetadataRequest, 12, "ffffffff0f", id="negative topic count"),
        pytest.param(MetadataRequest, 0, "7fffffff", id="int32 topic count"),
        pytest.param(MetadataRequest, 12, "02" + "00" * 16 + "ffffffff07", id="string length"),
        pytest.param(
            MetadataResponse, 12, "00000000 01 01 00000000 02 0000 01" + "00" * 17 + "ffffff7f", id="partition count"
        ),
        pytest.param(FetchResponse, 12, "00" * 10 + "ffffffff07", id="topic count of a fetch"),
        pytest.param(WriteTxnMarkersRequest, 1, "c0843d", id="a million markers"),
        pytest.param(UnregisterControllerRequest, 0, "00000000 ffffffff0f", id="tagged field count"),
        pytest.param(UnregisterControllerRequest, 0, "00000000 01 01 ffffffff07", id="tagged field size"),
        pytest.param(CreateTopicsRequest, 2, "00000001 0001 61 00000000 0001 000f4241", id="assignment count"),
    ],
)
def test_declared_length_is_not_allocated(message_class: type[kafkaproto.Message], version: int, hex_data: str) -> None:
    """K5: each input is the start of a message, and ends with a huge count or length."""
    data = bytes.fromhex(hex_data) + bytes(20)
    decode_with_all(message_class.NAME, version, data)
    codec = get_codec(message_class.NAME, version)
    tracemalloc.start()
    with suppress(*REFUSALS):
        codec.read(data, 0)
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert peak < 100_000


def test_caches_keyed_by_length_are_bounded() -> None:
    texts = runtime.TextThen(shift=1, then="hB")
    numbers = runtime.Numbers(shift=0, code="i")
    packs = runtime.Packs([("i", 1), ("B", 1, "i"), ("B", 1, "i")])
    varints = runtime.Varints()
    for length in range(1, 3000):
        assert callable(texts[length])
        assert callable(numbers[length])
        assert callable(packs[length, length % 200])
        assert len(varints[length]) in (1, 2)
    assert len(texts) <= 129
    assert len(numbers) <= 128
    assert len(packs) <= 512
    assert len(varints) <= 128


def build_definition(fields: list[dict[str, Any]], **overrides: Any) -> dict[str, Any]:
    return {
        "name": "SampleRequest",
        "type": "request",
        "apiKey": SAMPLE_API_KEY,
        "validVersions": "0-1",
        "flexibleVersions": "1+",
        "fields": fields,
        **overrides,
    }


def load_definition(directory: Path, sample: dict[str, Any]) -> SchemaSet:
    (directory / "SampleRequest.json").write_text(json.dumps(sample), encoding="utf-8")
    return SchemaSet.from_path(directory)


NESTING_DEPTH = 25
"""Python compiles at most about 20 nested loops in one function."""


def build_deep_definition() -> dict[str, Any]:
    fields: list[dict[str, Any]] = [{"name": "Id", "type": "int32", "versions": "0+"}]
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
    schemas = load_definition(tmp_path, build_deep_definition())
    message = build_deep_message(schemas.message("SampleRequest"))
    for version in (0, 1):
        data = schemas.encode(message, version)
        assert schemas.decode("SampleRequest", version, data) == message
        frame = schemas.encode_request(message, version, correlation_id=5, client_id="me")
        request = schemas.decode_request(frame)
        assert request.body == message
        assert request.correlation_id == 5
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
    """The length of such a frame is worked out before its bytes are made."""
    fields: list[dict[str, Any]] = [
        {"name": f"Field{index}", "type": kind, "versions": "0+"} for index, kind in enumerate(kinds)
    ]
    (tmp_path / "SampleResponse.json").write_text(
        json.dumps(build_definition(fields, name="SampleResponse", type="response")), encoding="utf-8"
    )
    schemas = load_definition(tmp_path, build_definition(fields))
    for version in (0, 1):
        request = schemas.message("SampleRequest")(**values)
        response = schemas.message("SampleResponse")(**values)
        request_frame = schemas.encode_request(request, version, correlation_id=5, client_id="é")
        assert request_frame == schemas._encode_request_in_parts(request, version, correlation_id=5, client_id="é")
        assert schemas._frame_writers[type(request), version](request, 5, "é") == request_frame

        response_frame = schemas.encode_response(response, version, correlation_id=5)
        assert response_frame == schemas._encode_response_in_parts(response, version, correlation_id=5)
        assert schemas._frame_writers[type(response), version](response, 5) == response_frame
        assert schemas.decode_request(request_frame).body == request
        assert schemas.decode_response(response_frame, SAMPLE_API_KEY, version).body == response


CLASHING_NAMES = (
    "Data", "O", "D", "Size", "New", "Len", "Type", "Zip", "Map", "Range", "Repeat", "Tuple", "Bool", "Message",
    "Parts", "AddParts", "Tags", "Tagged", "Malformed", "Refused", "Utf8", "Blob", "Sequence", "Varints", "Packs",
    "NText", "RawText", "Frame", "FrameLength", "Header", "ClientId", "CorrelationId", "Count", "Item", "Unknown",
    "Class",
)  # fmt: skip


def build_clashing_definition() -> dict[str, Any]:
    """Use the clashing names for plain fields, for arrays of structs with three fields, and for tagged fields."""
    kinds = ("int32", "string", "[]int32", "[]string", "uuid", "bool", "bytes")
    fields: list[dict[str, Any]] = [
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
    schemas = load_definition(tmp_path, build_clashing_definition())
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
        frame = schemas.encode_request(message, version, correlation_id=5, client_id="me")
        assert schemas._cache_request_reader(frame)(frame).body == message
        writer = schemas._frame_writers[message_class, version]
        assert writer(message, 5, "me") == frame


def test_bytearray_and_memoryview_are_decoded() -> None:
    message = UnregisterControllerRequest(controller_id=5)
    kinds: tuple[Any, ...] = (bytearray, memoryview)
    for kind in kinds:
        assert kafkaproto.decode(UnregisterControllerRequest, version=0, data=kind(b"\0\0\0\5\0")) == message
        prefixed = kind(b"\1\0\0\0\5\0")
        assert kafkaproto.decode_prefix(UnregisterControllerRequest, version=0, data=prefixed, offset=1) == (message, 5)


def test_offset_that_leaves_no_complete_message_is_rejected() -> None:
    with pytest.raises(ValueError, match="offset"):
        kafkaproto.decode_prefix(UnregisterControllerRequest, version=0, data=b"\0\0\0\5\0", offset=-5)
    for offset in (3, 5, 6, 100):
        with pytest.raises(DecodeError):
            kafkaproto.decode_prefix(UnregisterControllerRequest, version=0, data=b"\0\0\0\5\0", offset=offset)
