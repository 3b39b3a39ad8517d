"""Tests message definitions that declare their header version in ``headerVersions``.

data/header-versions defines a Ping request that uses version 3 of the request header.
"""

import json

import pytest

from kafkaproto import SchemaError, SchemaSet
from kafkaproto.captures.capture import read_input
from kafkaproto.schema.parse import parse_message
from tests.support.captures.conversations import list_frame_pairs
from tests.support.user_files.samples import DATA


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


@pytest.mark.parametrize(
    "declared",
    [
        pytest.param({"1+": "2"}, id="version 0 is not covered"),
        pytest.param({"0": "1", "0+": "2"}, id="overlapping ranges"),
        pytest.param({"0+": "x"}, id="not a number"),
    ],
)
def test_invalid_header_versions_are_rejected(declared):
    definition = json.loads((DATA / "header-versions/PingRequest.json").read_text()) | {"headerVersions": declared}
    with pytest.raises(SchemaError, match="headerVersions"):
        parse_message(json.dumps(definition), "Ping.json")
