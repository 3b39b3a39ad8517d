"""Tests headers, record prefixes and removed APIs against the bytes of Kafka 4.4.0 (`corpus/frames.jsonl.gz`)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable

import pytest

import kafkaproto
from kafkaproto.messages import RequestHeader, ResponseHeader
from kafkaproto.protocol import prefixes
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from tests.support.coordinator_keys import encode_coordinator_key
from tests.support.recordings.corpora import Row, canonicalize, check_rows, load_rows

ROWS_BY_KIND = {
    "request-header": 309,
    "response-header": 309,
    "metadata-record": 38,
    "coordinator-value": 34,
    "coordinator-key": 25,
    "control-record-key": 7,
    "version-prefixed": 5,
    "removed-api": 4,
}
BUNDLED = kafkaproto.SchemaSet.bundled()


def test_corpus_is_complete() -> None:
    assert Counter(row["kind"] for row in load_rows("frames")) == ROWS_BY_KIND


def check_request_header(row: Row) -> None:
    key = row["api_key"]
    version = row["version"]
    header = RequestHeader(
        request_api_key=key,
        request_api_version=version,
        correlation_id=row["correlation_id"],
        client_id=row["client_id"],
    )
    data = bytes.fromhex(row["hex"])
    assert BUNDLED.request_header_version(key, version) == row["header_version"]
    assert kafkaproto.decode(RequestHeader, row["header_version"], data) == header
    assert kafkaproto.encode(header, row["header_version"]) == data
    request_class = BUNDLED.request(key)
    assert request_class.schema().name == f"{row['name']}Request"
    frame = kafkaproto.encode_request(
        request_class(), version, correlation_id=row["correlation_id"], client_id=row["client_id"]
    )
    assert frame == with_length(data + kafkaproto.encode(request_class(), version))
    decoded = kafkaproto.decode_request(frame)
    assert decoded.header == header
    assert decoded.header_version == row["header_version"]
    assert decoded.trailing == 0
    assert decoded.body == request_class()


def check_response_header(row: Row) -> None:
    key = row["api_key"]
    version = row["version"]
    data = bytes.fromhex(row["hex"])
    header = ResponseHeader(correlation_id=row["correlation_id"])
    assert BUNDLED.response_header_version(key, version) == row["header_version"]
    assert kafkaproto.decode(ResponseHeader, row["header_version"], data) == header
    assert kafkaproto.encode(header, row["header_version"]) == data
    response_class = BUNDLED.response(key)
    assert response_class.schema().name == f"{row['name']}Response"
    frame = kafkaproto.encode_response(response_class(), version, correlation_id=row["correlation_id"])
    assert frame == with_length(data + kafkaproto.encode(response_class(), version))
    decoded = kafkaproto.decode_response(frame, key, version)
    assert decoded.header == header
    assert decoded.header_version == row["header_version"]
    assert decoded.trailing == 0
    assert decoded.body == response_class()


def check_removed_api(row: Row) -> None:
    request_class = BUNDLED.request(row["api_key"])
    assert request_class.schema().name == f"{row['name']}Request"
    assert not request_class.schema().valid_versions
    assert not BUNDLED.response(row["api_key"]).schema().valid_versions
    for version in range(-1, 5):
        with pytest.raises(kafkaproto.UnsupportedVersionError):
            kafkaproto.encode(request_class(), version)
        with pytest.raises(kafkaproto.UnsupportedVersionError):
            kafkaproto.decode(request_class, version, b"")
    with pytest.raises(kafkaproto.UnknownMessageError, match="no versions left"):
        BUNDLED.request_header_version(row["api_key"], version=0)

    api_key = row["api_key"].to_bytes(2, "big")
    rest_of_header = bytes(8)  # version 0, correlation id 0 and an empty client id
    with pytest.raises(kafkaproto.DecodeError) as caught:
        kafkaproto.decode_request(with_length(api_key + rest_of_header))
    assert caught.value.path == "header.request_api_version"
    assert caught.value.offset == LENGTH_BYTES + len(api_key)


def check_metadata_record(row: Row) -> None:
    data = bytes.fromhex(row["hex"])
    record = kafkaproto.from_json(row["name"], row["version"], row["value"])
    assert BUNDLED.record(row["api_key"]) is type(record)
    assert prefixes.encode_metadata_record(BUNDLED, record, row["version"]) == data
    decoded = prefixes.decode_metadata_record(BUNDLED, data)
    assert decoded == prefixes.Prefixed(record, row["version"])
    assert canonicalize(kafkaproto.to_json(decoded.message, decoded.version)) == canonicalize(row["value"])


def check_coordinator_key(row: Row) -> None:
    data = bytes.fromhex(row["hex"])
    key = kafkaproto.from_json(row["name"], version=0, value=row["value"])
    assert encode_coordinator_key(BUNDLED, key) == data
    assert prefixes.coordinator_key_type(data) == row["api_key"]
    decoded = prefixes.decode_coordinator_key(BUNDLED, BUNDLED.message(row["name"]), data)
    assert decoded == prefixes.Prefixed(key, version=0)
    assert canonicalize(kafkaproto.to_json(decoded.message, version=0)) == canonicalize(row["value"])


def check_versioned(row: Row) -> None:
    data = bytes.fromhex(row["hex"])
    value = kafkaproto.from_json(row["name"], row["version"], row["value"])
    assert prefixes.encode_versioned(BUNDLED, value, row["version"]) == data
    decoded = prefixes.decode_versioned(BUNDLED, BUNDLED.message(row["name"]), data)
    assert decoded == prefixes.Prefixed(value, row["version"])
    assert canonicalize(kafkaproto.to_json(decoded.message, row["version"])) == canonicalize(row["value"])


def check_control_record_key(row: Row) -> None:
    data = bytes.fromhex(row["hex"])
    kind = prefixes.ControlRecordType[row["name"]]
    key = prefixes.decode_control_record_key(data)
    assert key.type == row["type"]
    assert key.kind == kind
    assert key.version == 0
    assert prefixes.encode_control_record_key(prefixes.ControlRecordKey(kind)) == data


@pytest.mark.parametrize(
    ("kind", "check_row"),
    [
        ("request-header", check_request_header),
        ("response-header", check_response_header),
        ("metadata-record", check_metadata_record),
        ("coordinator-value", check_versioned),
        ("coordinator-key", check_coordinator_key),
        ("control-record-key", check_control_record_key),
        ("version-prefixed", check_versioned),
        ("removed-api", check_removed_api),
    ],
)
def test_encoding_and_decoding_match_kafka(kind: str, check_row: Callable[[Row], None]) -> None:
    rows_of_kind = [row for row in load_rows("frames") if row["kind"] == kind]
    assert len(rows_of_kind) == ROWS_BY_KIND[kind]
    check_rows(rows_of_kind, check_row)
