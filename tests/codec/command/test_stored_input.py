"""``explain`` and ``decode`` read messages after their int16 prefix, and invent no reading for other input."""

from __future__ import annotations

import json

import pytest

from kafkaproto import SchemaSet
from kafkaproto.captures.capture import read_input
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.tools.arguments import FAILURE
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.codec.captures.dump_samples import REQUEST, RESPONSE
from tests.codec.command.explain_runs import run
from tests.support.codec.command_runs import Capture, run_failing

SUBSCRIPTION = "0001 00000001 00087765626c6f672d37 ffffffff 00000000"
OFFSET_COMMIT = "0003 000000000000002a ffffffff 0000 0000018bcfe56800"
RECOGNIZABLE = [
    ("ConsumerProtocolSubscription", 1, SUBSCRIPTION, "weblog-7"),
    ("ConsumerProtocolAssignment", 0, "0000 00000001 000161 00000001 00000007 ffffffff", 7),
    ("ConsumerProtocolSubscription", 1, "0001 00000001 000161 00000000 00000000", "a"),
    ("OffsetCommitKey", 0, "0001 000167 000174 00000007", "g"),
    # These bytes are also a valid bare key, with a group id of 3 bytes.
    ("ConsumerGroupMetadataKey", 0, "0003 000167", "g"),
    ("TransactionLogKey", 0, "0000 0006 6f7264657273", "orders"),
]
NAMED_ONLY = [
    ("OffsetCommitValue", 3, OFFSET_COMMIT, 42),
    ("EndTxnMarker", 0, "0000 00000007", 7),
    ("DefaultPrincipalData", 0, "0000 0555736572 0261 00 00", "User"),
]


@pytest.mark.parametrize(("name", "version", "digits", "value"), RECOGNIZABLE + NAMED_ONLY)
def test_named_message_is_read_with_or_without_its_prefix(capsys, name, version, digits, value) -> None:
    prefix, body = digits.split(maxsplit=1)
    prefix_row, *rows = json.loads(run(capsys, "explain", "--json", name, version, digits))["rows"]
    assert prefix_row["raw"] == prefix
    assert value in [row["value"] for row in rows]
    assert run(capsys, "decode", name, version, digits) == run(capsys, "decode", name, version, body)


@pytest.mark.parametrize(("name", "version", "digits"), [case[:3] for case in RECOGNIZABLE])
def test_member_data_and_keys_are_recognized(capsys, name, version, digits) -> None:
    assert run(capsys, "explain", digits) == run(capsys, "explain", name, version, digits)


def test_later_version_is_read_as_the_highest_known_one(capsys: Capture) -> None:
    output = run(capsys, "explain", "ConsumerProtocolAssignment", 3, "0004 00000000 ffffffff 01")
    assert "with the version prefix 4" in output
    assert "after the body, from offset 10: 1 byte" in output


@pytest.mark.parametrize("digits", ["0001 00000001 000161 ffffffff", "00000001 000161 ffffffff"])
@pytest.mark.parametrize("command", ["explain", "decode"])
def test_truncated_message_names_its_missing_field(capsys: Capture, command: str, digits: str) -> None:
    assert main([command, "ConsumerProtocolSubscription", "1", digits]) == FAILURE
    assert "owned_partitions" in "".join(capsys.readouterr())


def test_value_that_resembles_a_truncated_request_is_named(capsys: Capture) -> None:
    assert main(["explain", OFFSET_COMMIT]) == FAILURE
    assert "the bytes match OffsetCommitValue 3" in capsys.readouterr().err


def test_prefix_of_another_version_is_reported(capsys: Capture) -> None:
    assert main(["explain", "ConsumerProtocolSubscription", "0", SUBSCRIPTION]) == FAILURE
    assert "use ConsumerProtocolSubscription 1" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("digits", "advice"),
    [
        ("0000 00000000 ffffffff", "ConsumerProtocolAssignment 0 or ConsumerProtocolSubscription 0"),
        ("0000 0555736572 0261 00 00", "DefaultPrincipalData 0"),
        ("00000000 00010008 7765626c6f67", "give NAME VERSION"),
        ("00000004 deadbeef 12345678 9a", "give NAME VERSION"),
        ("0000 00000001 000161 00000001 00000007 ffffffff 00", "ConsumerProtocolAssignment 0"),
        ("00000001 00000000 2712", "add the length prefix"),
        ("deadbeef cafe", "give NAME VERSION"),
        ("00" * 101, "give NAME VERSION"),
    ],
)
def test_ambiguous_or_unrecognized_input_is_an_error(capsys: Capture, digits: str, advice: str) -> None:
    assert advice in run_failing(capsys, FAILURE, "explain", digits)


@pytest.mark.parametrize("data", [RESPONSE + RESPONSE[:-1], bytes.fromhex("00000005 7f000001 ff") * 2])
def test_responses_without_requests_are_listed(capsys: Capture, data: bytes) -> None:
    assert run(capsys, "explain", data.hex()).count("not captured →") == 2


def test_response_without_a_length_may_have_any_error_code_after_its_request() -> None:
    response = RESPONSE.replace(b"\x00\x88", b"\x27\x10")
    ((_, exchange),) = read_input(SchemaSet.bundled(), [REQUEST, response[LENGTH_BYTES:]]).exchanges
    assert exchange.response is not None
    assert exchange.response.data == response


def test_correlation_id_is_not_taken_for_a_length(capsys: Capture) -> None:
    response = "00000009 00 00000000 0000 0000000000000000 000003e8 00"
    assert "--response-frame AllocateProducerIds " in run(capsys, "explain", response)


@pytest.mark.parametrize("correlation_id", [0, 6, 10, 18, 1000])
def test_response_with_arrays_needs_no_length(capsys: Capture, correlation_id: int) -> None:
    rest = "00 00000000 02 00000001 0a6c6f63616c686f7374 00002384 00 00 04616263 00000001 01 00"
    assert "--response-frame Metadata 12" in run(capsys, "explain", f"{correlation_id:08x} {rest}")


@pytest.mark.parametrize(
    ("digits", "expected"),
    [
        ("00000019 0003 0001 00000001 000772646b61666b61 00000000", "the length says 25 bytes"),
        ("00000015 0003 0001 00000001 000772646b61666b61 ffff", "MetadataRequest"),
        ("00000011 0012 0000 00000001 000772646b61666b61 0000", "ApiVersionsRequest"),
        ("0000000f 0003 0005 00000001 0000 00000000 01 0a", "MetadataRequest"),
        ("0000000d 00000001 00 00000000 0000 01 00 0a", "--response-frame AddPartitionsToTxn "),
    ],
)
def test_frame_with_missing_or_extra_bytes_keeps_its_length(capsys: Capture, digits: str, expected: str) -> None:
    main(["explain", digits])
    assert expected in capsys.readouterr().out
