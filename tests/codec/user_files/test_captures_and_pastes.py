"""Tests that input is read in the forms in which users paste, save or capture it.

Every paste holds the same request: `REQUEST` as bytes, and `FRAME` as hex.
"""

import gzip

import pytest

from kafkaproto.captures.capture import read_capture, read_input
from kafkaproto.captures.dump_errors import DumpError
from kafkaproto.captures.dumps import read_dump
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.tools.inspect import command_input
from tests.codec.command.explain_runs import run
from tests.codec.user_files.pastes import NETTY_LOG, PASTES, REQUEST
from tests.support.captures.builders import FIRST_REQUEST
from tests.support.captures.conversations import BUNDLED, build_packets, list_frame_pairs
from tests.support.codec.command_runs import FRAME, run_failing
from tests.support.recordings.captures import load_capture
from tests.support.user_files.samples import DATA, every_encoding, save

GZIP_SIZE_FIELD_BYTES = 4
ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"
MIB = 2**20
FAILURE_EXIT_CODE = 1


@pytest.mark.parametrize("paste", PASTES)
def test_paste_is_read_with_either_line_ending(paste):
    assert read_dump(paste).blocks == read_dump(paste.replace("\n", "\r")).blocks == [REQUEST]


def test_comment_markers_inside_base64_or_a_literal_are_data():
    assert read_dump("////\n//8=").blocks == [b"\xff" * 5]
    assert read_dump(r"b'\x00 # <<1>>'").blocks == [b"\0 # <<1>>"]


@pytest.mark.parametrize("paste", ["<Buffer 00 00 ... 20 more bytes>", "<<0,0,...>>"])
def test_truncated_paste_is_rejected(paste):
    with pytest.raises(DumpError, match="truncated"):
        read_dump(paste)


@every_encoding
def test_dump_file_is_read_in_every_encoding(encode, tmp_path, capsys):
    dump_file = save(tmp_path / "dump", encode(NETTY_LOG))
    assert run(capsys, "explain", "--file", dump_file) == run(capsys, "explain", FRAME)


@every_encoding
def test_json_file_is_read_in_every_encoding(encode, tmp_path, capsys):
    json_file = save(tmp_path / "body", encode('{\n"controllerId": 9990}'))
    version = 0
    printed = run(capsys, "encode", "UnregisterControllerRequest", version, "--file", json_file)
    # The controller id, and no tagged fields.
    assert printed == f"{9990:08x}00\n"


@pytest.mark.parametrize("name", ["broker-start.pcap", "ethernet.pcapng"])
def test_gzipped_capture_is_read_even_without_its_trailer(name, tmp_path, capsys):
    expected = run(capsys, "explain", "--file", save(tmp_path / "plain", load_capture(name)))
    compressed = gzip.compress(load_capture(name))
    for data in (compressed, compressed[:-GZIP_SIZE_FIELD_BYTES]):
        assert run(capsys, "explain", "--file", save(tmp_path / "c.gz", data)) == expected


@pytest.mark.parametrize(
    ("data", "cause"),
    [
        pytest.param(ZSTD_MAGIC + b"\0", "zstd", id="unsupported"),
        pytest.param(gzip.compress(bytes(2 * MIB)), "larger than 1 MiB", id="oversized"),
    ],
)
def test_rejected_compressed_input_reports_the_cause(data, cause, tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(command_input, "MAX_INPUT_BYTES", MIB)
    path = save(tmp_path / "input", data)
    assert cause in run_failing(capsys, FAILURE_EXIT_CODE, "explain", "--file", str(path))


def test_capture_that_begins_mid_stream_is_recognized():
    """mid-stream.pcap has one ApiVersions exchange of a client on port 22900."""
    ((connection, exchange),) = read_input(BUNDLED, [(DATA / "mid-stream.pcap").read_bytes()]).exchanges
    assert connection.client.port == 22900
    assert exchange.api_key == ApiKey.API_VERSIONS
    assert exchange.response is not None


def test_request_with_trailing_bytes_is_recognized_without_a_handshake():
    # ApiVersions v0 with a null client id and two trailing bytes, and its empty response.
    request = bytes.fromhex("0000000c 0012 0000 00000009 ffff 0102")
    response = bytes.fromhex("0000000a 00000009 0000 00000000")
    packets = build_packets([request, response])[FIRST_REQUEST:]
    assert list_frame_pairs(read_capture(BUNDLED, packets)) == [(request, response)]
