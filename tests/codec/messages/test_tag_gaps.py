"""Tests that a fork's high tags, which leave gaps, work in each consumer of a definition."""

import json

import pytest

from kafkaproto import DecodeError, EncodeError, SchemaSet
from kafkaproto.codec import REFUSALS
from kafkaproto.fixtures.files import build_files
from kafkaproto.message_codec import codec_of
from kafkaproto.messages.base import UnknownTag
from kafkaproto.schema.limits import MAX_TAG
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.codec.property.all_paths import get_fast_readers, get_fast_writers
from tests.support.codec.forks import FORK_TAG, REQUEST, RESPONSE, build_tagged_field, copy_definition, write_overlay

KNOWN_TAGS = bytes.fromhex("00002706 03  01 01 05  904e 02 0278  feffffff07 01 01")
"""The controller id, and the tags 1, 10000 and 2147483646, each with its size and value."""
WITH_UNKNOWN_TAGS = bytes.fromhex("00002706 04  8f4e 01 aa  904e 02 0278  914e 00  feffffff07 01 01")
"""The tag 10000 between the unknown tags 9999 and 10001."""


@pytest.fixture(scope="module")
def overlay(tmp_path_factory):
    request = copy_definition(
        REQUEST,
        build_tagged_field("Last", "bool", MAX_TAG),
        build_tagged_field("Note", "string"),
        build_tagged_field("Low", "int8", 1),
        build_tagged_field("Later", "int8", 20_000, versions="1+"),
        validVersions="0-1",
    )
    response = copy_definition(RESPONSE, build_tagged_field("Note", "string"), validVersions="0-1")
    return write_overlay(tmp_path_factory.mktemp("tags"), request, response)


@pytest.fixture(scope="module")
def fork(overlay):
    return SchemaSet.bundled().overlaid(overlay)


def test_every_codec_writes_and_reads_tags_of_several_bytes(fork):
    codec = codec_of(fork.schema(REQUEST), 0)
    message = fork.message(REQUEST)(controller_id=9990, last=True, note="x", low=5)
    for write in (codec.reference.encode, *get_fast_writers(codec).values()):
        assert write(message) == KNOWN_TAGS
    for read in (codec.reference.decode, *get_fast_readers(codec).values()):
        assert read(KNOWN_TAGS, 0) == (message, len(KNOWN_TAGS))


def test_unknown_tags_keep_their_places_around_a_known_one(fork):
    codec = codec_of(fork.schema(REQUEST), 0)
    unknown = (UnknownTag(FORK_TAG - 1, b"\xaa"), UnknownTag(FORK_TAG + 1, b""))
    message = fork.message(REQUEST)(controller_id=9990, last=True, note="x", unknown_tagged_fields=unknown)
    # Compiled Python leaves unknown tags to the reference codec.
    for write in (codec.reference.encode, codec.encode, *([codec.native.encode] if codec.native else [])):
        assert write(message) == WITH_UNKNOWN_TAGS
    for read in (codec.reference.decode, *get_fast_readers(codec).values()):
        assert read(WITH_UNKNOWN_TAGS, 0) == (message, len(WITH_UNKNOWN_TAGS))


def test_unknown_tag_must_not_collide_with_a_high_tag(fork):
    message = fork.message(REQUEST)(unknown_tagged_fields=(UnknownTag(FORK_TAG, b""),))
    with pytest.raises(EncodeError, match="unknown tag 10000, which this version defines"):
        fork.encode(message, 0)


def test_high_tag_of_another_version_is_rejected(fork):
    data = bytes.fromhex("00002706 01 a09c01 01 07")
    assert fork.decode(REQUEST, 1, data).later == 7
    with pytest.raises(DecodeError, match="tag 20000, which only other versions have"):
        fork.decode(REQUEST, 0, data)
    for read in get_fast_readers(codec_of(fork.schema(REQUEST), 0)).values():
        with pytest.raises(REFUSALS):
            read(data, 0)


def test_upstream_definitions_preserve_the_tags_of_a_fork():
    kafka = SchemaSet.bundled()
    assert kafka.encode(kafka.decode(REQUEST, 0, KNOWN_TAGS), 0) == KNOWN_TAGS


def test_commands_convert_and_explain_high_tags(overlay, capsys):
    def run(*arguments):
        assert main(["--overlay", str(overlay), *arguments]) == 0
        return capsys.readouterr().out

    as_json = run("decode", REQUEST, "0", KNOWN_TAGS.hex())
    assert json.loads(as_json) == {"controllerId": 9990, "low": 5, "note": "x", "last": True}
    assert run("encode", REQUEST, "0", as_json).strip() == KNOWN_TAGS.hex()
    assert "tag 10000" in run("schemas", "show", REQUEST, "0")

    rows = json.loads(run("explain", "--json", REQUEST, "0", WITH_UNKNOWN_TAGS.hex()))["rows"]
    assert "".join(row["raw"] for row in rows) == WITH_UNKNOWN_TAGS.hex()
    assert [row["raw"] for row in rows if row["path"] == "note"] == ["904e02", "0278"]


def test_fixtures_cover_a_high_tag(fork):
    files = build_files(fork, [fork.schema(RESPONSE)], on_skipped=pytest.fail)
    vectors = next(json.loads(file.text)["valid"] for file in files if file.valid_count)
    messages = [fork.decode(RESPONSE, vector["version"], bytes.fromhex(vector["body"])) for vector in vectors]
    assert any(message.note for message in messages)
    assert any(message.unknown_tagged_fields for message in messages)
