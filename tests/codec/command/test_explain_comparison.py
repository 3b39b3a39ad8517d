"""``kafkaproto explain --compare`` names the first field in which another codec's bytes differ from a vector's."""

from __future__ import annotations

import io
import json
from typing import Any

import pytest

import kafkaproto
from kafkaproto import Message
from kafkaproto.messages import (
    ApiVersionsResponse,
    ConsumerProtocolSubscription,
    MetadataRequest,
    MetadataResponse,
    SaslAuthenticateRequest,
)
from kafkaproto.messages.metadata_response import MetadataResponseBroker
from kafkaproto.protocol.prefixes import encode_versioned
from kafkaproto.records import Compression, Record, encode_batch
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.support.captures.conversations import BUNDLED, encode_request, encode_response
from tests.support.codec.command_runs import FRAME, NAME, Capture, run_failing
from tests.support.codec.compression_samples import BATCHES
from tests.support.codec.traffic import build_produce_exchange

BODY = "0000270600"


def find_version(message: Message | type[Message]) -> int:
    return message.schema().valid_versions.highest


def encode(message: Message) -> bytes:
    return kafkaproto.encode(message, find_version(message))


def select(message_class: type[Message]) -> list[str]:
    return [message_class.NAME, str(find_version(message_class))]


def compare(capsys: Capture, *subject: str, expected: bytes, actual: bytes) -> dict[str, Any]:
    """Return the JSON of a comparison, after checking its exit code."""
    exit_code = main(["explain", "--json", *subject, actual.hex(), "--compare", expected.hex()])
    assert exit_code == int(expected != actual)
    document: dict[str, Any] = json.loads(capsys.readouterr().out)
    return document


def summarize(document: dict[str, Any]) -> tuple[object, ...]:
    """Return the path and both values of the difference."""
    difference = document["difference"]
    rows = (difference["expected"], difference["actual"])
    return difference["path"], *("missing" if row is None else row["value"] for row in rows)


def build_brokers(*hosts: str) -> MetadataResponse:
    return MetadataResponse(brokers=[MetadataResponseBroker(host=host) for host in hosts])


@pytest.mark.parametrize(("name", "body"), [(NAME, BODY), ("ApiVersionsRequest", "")])
def test_equal_bytes_succeed(capsys: Capture, name: str, body: str) -> None:
    assert main(["explain", name, "0", body, "--compare", body]) == 0
    assert capsys.readouterr().out.endswith("The bytes are equal.\n")


def test_text_names_the_field_with_both_values(capsys: Capture) -> None:
    assert main(["explain", NAME, "0", "0000270700", "--compare", BODY]) == 1
    assert capsys.readouterr().out.splitlines()[1:] == [
        "first difference: controller_id",
        "  expected  9990  at offset 0: 00 00 27 06",
        "  actual    9991  at offset 0: 00 00 27 07",
    ]


def test_difference_beyond_the_shown_part_of_a_value_is_located(capsys: Capture) -> None:
    expected, actual = (encode(build_brokers("x" * 100 + end)).hex() for end in "ab")
    arguments = ["explain", *select(MetadataResponse), actual, "--compare", expected]
    assert main(arguments) == 1
    assert "They differ after 101 equal bytes; --full shows them." in capsys.readouterr().out
    assert main([*arguments, "--full"]) == 1
    assert "--full" not in capsys.readouterr().out


def test_null_differs_from_an_empty_array(capsys: Capture) -> None:
    expected, actual = encode(MetadataRequest(topics=None)), encode(MetadataRequest(topics=[]))
    document = compare(capsys, *select(MetadataRequest), expected=expected, actual=actual)
    assert summarize(document) == ("topics", None, 0)
    assert not document["equalValues"]


def test_value_is_named_instead_of_the_length_of_its_frame(capsys: Capture) -> None:
    version = find_version(MetadataResponse)
    expected = encode_response(build_brokers("a", "b", "c"), version, correlation_id=1)
    actual = encode_response(build_brokers("a", "longer", "d"), version, correlation_id=1)
    document = compare(capsys, "--response-frame", "Metadata", str(version), expected=expected, actual=actual)
    assert summarize(document) == ("body.brokers[1].host", "b", "longer")


def test_record_is_named_instead_of_its_lengths_and_checksum(capsys: Capture) -> None:
    batches = [encode_batch([Record(value)], compression=Compression.GZIP) for value in (b"one", b"three")]
    expected, actual = batches
    assert summarize(compare(capsys, expected=expected, actual=actual)) == ("[0].records[0].value", "one", "three")

    expected, actual = (
        encode_request(request, version, 1) for request, _, version in map(build_produce_exchange, batches)
    )
    path, *_ = summarize(compare(capsys, expected=expected, actual=actual))
    assert path == "body.topic_data[0].partition_data[0].records[0].records[0].value"


def test_missing_tagged_field_is_named_on_either_side(capsys: Capture) -> None:
    with_tag, without_tag = encode(ApiVersionsResponse(finalized_features_epoch=7)), encode(ApiVersionsResponse())
    subject = select(ApiVersionsResponse)
    dropped = compare(capsys, *subject, expected=with_tag, actual=without_tag)
    assert summarize(dropped) == ("finalized_features_epoch", 7, "missing")
    added = compare(capsys, *subject, expected=without_tag, actual=with_tag)
    assert summarize(added) == ("finalized_features_epoch", "missing", 7)
    assert not added["equalValues"]


def test_dropped_unknown_tag_is_named(capsys: Capture) -> None:
    document = compare(capsys, NAME, "0", expected=bytes.fromhex("00002706 01 6401ff"), actual=bytes.fromhex(BODY))
    assert summarize(document) == ("tag 100 of the message", "/w==", "missing")


@pytest.mark.parametrize(
    ("name", "version", "expected", "actual", "path"),
    [
        pytest.param(NAME, "0", BODY, "00002706 8000", "tagged fields of the message", id="overlong varint"),
        pytest.param("MetadataRequest", "4", "ffffffff 01", "ffffffff ff", "allow_auto_topic_creation", id="boolean"),
        pytest.param(
            "ApiVersionsResponse",
            "3",
            "0000 01 00000000 00",
            "0000 01 00000000 01 0108ffffffffffffffff",
            "finalized_features_epoch",
            id="tagged default",
        ),
        pytest.param(NAME, "0", "00002706 02 0100 0200", "00002706 02 0200 0100", "tag 1 of the message", id="order"),
    ],
)
def test_other_encoding_of_equal_values_is_named_as_such(
    capsys: Capture, name: str, version: str, expected: str, actual: str, path: str
) -> None:
    assert main(["explain", name, version, actual, "--compare", expected]) == 1
    _, heading, *_, verdict = capsys.readouterr().out.splitlines()
    assert heading == f"first difference: {path}"
    assert verdict == "The bytes differ, but decode to equal values."


def test_other_compressed_bytes_have_equal_values(capsys: Capture) -> None:
    expected, actual = BATCHES["gzip, file name"].data, BATCHES["gzip, several members"].data
    document = compare(capsys, "--records", expected=expected, actual=actual)
    assert document["difference"]["path"] == "[0].records"
    assert document["equalValues"]


@pytest.mark.extended
def test_every_truncation_names_a_missing_field_and_the_error(capsys: Capture) -> None:
    expected = encode(build_brokers("a", "b"))
    for size in range(len(expected)):
        document = compare(capsys, *select(MetadataResponse), expected=expected, actual=expected[:size])
        assert document["difference"]["actual"] is None
        assert document["actualFault"] is not None
        assert not document["equalValues"]


def test_trailing_bytes_are_named_although_a_frame_may_have_them(capsys: Capture) -> None:
    body = bytes.fromhex(BODY)
    document = compare(capsys, NAME, "0", expected=body, actual=body + b"\0")
    assert summarize(document) == ("remaining bytes", "missing", "AA==")
    assert document["actualFault"]["reason"] == "1 bytes left over"

    frame = bytes.fromhex(FRAME)
    document = compare(capsys, expected=frame, actual=len(frame[3:]).to_bytes(4) + frame[4:] + b"\0")
    assert summarize(document) == ("remaining bytes", "missing", "AA==")


@pytest.mark.extended
def test_every_changed_byte_of_a_produce_frame_is_located(capsys: Capture) -> None:
    request, _, version = build_produce_exchange(encode_batch([Record(b"value", key=b"key")]))
    expected = encode_request(request, version, correlation_id=1)
    for position in range(len(expected)):
        actual = bytearray(expected)
        actual[position] ^= 1
        document = compare(capsys, expected=expected, actual=bytes(actual))
        assert document["difference"] is not None, position
        # Any negative length means null.
        assert not document["equalValues"] or summarize(document) == ("body.transactional_id", None, None), position


def test_prefix_of_a_stored_message_is_read_on_both_sides(capsys: Capture) -> None:
    version = find_version(ConsumerProtocolSubscription)
    expected, actual = (
        encode_versioned(BUNDLED, ConsumerProtocolSubscription(topics=[name]), version) for name in "ab"
    )
    document = compare(capsys, *select(ConsumerProtocolSubscription), expected=expected, actual=actual[:-1])
    assert summarize(document) == ("topics[0]", "a", "b")


@pytest.mark.parametrize("output_format", ["text", "json"])
@pytest.mark.parametrize("damage", ["other value", "truncated", "trailing"])
def test_secrets_are_hidden_unless_requested(capsys: Capture, output_format: str, damage: str) -> None:
    secret = b"hunter"
    expected = encode(SaslAuthenticateRequest(auth_bytes=secret + b"1"))
    actual = {"other value": expected.replace(b"1", b"2"), "truncated": expected[:-2], "trailing": expected + secret}
    arguments = ["explain", "--format", output_format, *select(SaslAuthenticateRequest), actual[damage].hex()]
    arguments += ["--compare", expected.hex()]

    assert main(arguments) == 1
    output, errors = capsys.readouterr()
    assert secret.hex() not in output.replace(" ", "")
    assert "[hidden]" in output
    assert "--show-secrets" in errors

    assert main([*arguments, "--show-secrets"]) == 1
    assert secret.hex() in capsys.readouterr().out.replace(" ", "")


def test_expected_bytes_may_come_from_stdin(capsys: Capture, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(f"{BODY}\n".encode())))
    assert main(["explain", NAME, "0", BODY, "--compare", "-"]) == 0


@pytest.mark.parametrize(
    ("code", "arguments", "text"),
    [
        (2, [BODY, "--compare", BODY], "give NAME VERSION"),
        (2, [NAME, "0", "--compare", "-"], "reads stdin"),
        (2, [FRAME, "--compare", FRAME, "--open", "1"], "cannot be used with --open"),
        (1, [NAME, "0", BODY, "--compare", "0g"], "--compare: 'g' is not a hexadecimal digit"),
    ],
)
def test_invalid_arguments_are_named(capsys: Capture, code: int, arguments: list[str], text: str) -> None:
    assert text in run_failing(capsys, code, "explain", *arguments)
