"""``explain`` takes what people paste or capture, and definitions that declare their header version."""

import gzip
import json

import pytest

from kafkaproto import SchemaError, SchemaSet
from kafkaproto.captures.capture import read_capture, read_input
from kafkaproto.captures.dumps import DumpError, read_dump
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.schema.parse import parse_message
from kafkaproto.tools.inspect import command_input
from tests.golden.captures import load_capture
from tests.unit.captures.builders import FIRST_REQUEST
from tests.unit.captures.conversations import BUNDLED, build_packets, list_frame_pairs
from tests.unit.tools.inspect.command_runs import FRAME, NAME, run_failing
from tests.unit.tools.inspect.explain_runs import run
from tests.unit.user_files.pastes import PASTES, REQUEST
from tests.unit.user_files.samples import DATA, every_encoding, save


@pytest.mark.parametrize("paste", PASTES)
def test_paste_is_read_with_either_line_ending(paste):
    assert read_dump(paste) == read_dump(paste.replace("\n", "\r")) == [REQUEST]


def test_comment_markers_inside_base64_or_a_literal_are_data():
    assert read_dump("////\n//8=") == [b"\xff" * 5]
    assert read_dump(r"b'\x00 # <<1>>'") == [b"\0 # <<1>>"]


@pytest.mark.parametrize("paste", ["<Buffer 00 00 ... 20 more bytes>", "<<0,0,...>>"])
def test_truncated_paste_is_rejected(paste):
    with pytest.raises(DumpError, match="truncated"):
        read_dump(paste)


@every_encoding
def test_input_file_is_read_in_every_encoding(encode, tmp_path, capsys):
    dump_file = save(tmp_path / "x", encode(PASTES[-1]))
    assert run(capsys, "explain", "--file", dump_file) == run(capsys, "explain", FRAME)
    json_file = save(tmp_path / "j", encode('{\n"controllerId": 9990}'))
    assert run(capsys, "encode", NAME, 0, "--file", json_file) == "0000270600\n"


@pytest.mark.parametrize("name", ["broker-start.pcap", "ethernet.pcapng"])
def test_gzipped_capture_is_read_even_without_its_trailer(name, tmp_path, capsys):
    expected = run(capsys, "explain", "--file", save(tmp_path / "plain", load_capture(name)))
    compressed = gzip.compress(load_capture(name))
    for data in (compressed, compressed[:-4]):
        assert run(capsys, "explain", "--file", save(tmp_path / "c.gz", data)) == expected


def test_unsupported_or_oversized_compressed_input_reports_the_cause(tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(command_input, "MAX_INPUT_BYTES", 2**20)
    zstd_start = b"\x28\xb5\x2f\xfd\0"
    for data, cause in ((zstd_start, "zstd"), (gzip.compress(bytes(2**21)), "larger than 1 MiB")):
        assert cause in run_failing(capsys, 1, "explain", "--file", str(save(tmp_path / "x", data)))


def test_capture_that_begins_mid_stream_is_recognized():
    ((connection, exchange),) = read_input(BUNDLED, [(DATA / "mid-stream.pcap").read_bytes()]).exchanges
    assert connection.client.port == 22900
    assert exchange.api_key == ApiKey.API_VERSIONS
    assert exchange.answer is not None


def test_request_with_trailing_bytes_is_recognized_without_a_handshake():
    # ApiVersions v0 with a null client id and two trailing bytes, and its empty response.
    request = bytes.fromhex("0000000c 0012 0000 00000009 ffff 0102")
    response = bytes.fromhex("0000000a 00000009 0000 00000000")
    packets = build_packets([request, response])[FIRST_REQUEST:]
    assert list_frame_pairs(read_capture(BUNDLED, packets)) == [(request, response)]


def test_declared_header_version_is_used():
    schemas = SchemaSet.bundled().overlaid(DATA / "header-versions")
    # A Ping request whose header has the client instance id as a tagged field of 16 bytes.
    frame = bytes.fromhex("00000024 03e9 0000 00000007 00026d65 010010 0102030405060708090a0b0c0d0e0f10 0000000700")
    request = schemas.decode_request(frame)
    assert request.header_version == 3
    assert request.header.client_instance_id.bytes == bytes(range(1, 17))
    assert "client_instance_id" in str(schemas.explain_request(frame))
    assert schemas.decode_request(schemas.encode_request(request.body, version=0)).body == request.body
    assert list_frame_pairs(read_input(schemas, [frame])) == [(frame, None)]


@pytest.mark.parametrize("declared", [{"1+": "2"}, {"0": "1", "0+": "2"}, {"0+": "x"}])
def test_invalid_header_versions_are_rejected(declared):
    definition = json.loads((DATA / "header-versions/PingRequest.json").read_text()) | {"headerVersions": declared}
    with pytest.raises(SchemaError, match="headerVersions"):
        parse_message(json.dumps(definition), "Ping.json")


def test_json_is_short_for_format_json(capsys, tmp_path):
    segment = save(tmp_path / f"{0:020}.log", (DATA / "every-format.segment").read_bytes())
    for command in (["explain", FRAME], ["dump-log", segment], ["schemas", "list"], ["schemas", "show", NAME]):
        assert run(capsys, *command, "--json") == run(capsys, *command, "--format", "json")
