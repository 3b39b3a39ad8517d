"""Kafka 4.4.0's own classes agree with every test vector that ``kafkaproto fixtures`` exports.

A document is the exported JSON file of one message type. Each of its vectors is a valid or invalid encoding, in hex.
``Serializers.java`` and ``Parsers.java`` define the commands that pass these to Kafka, and their results.
"""

import base64
import json
import math

import pytest

from kafkaproto.fixtures.values import UNKNOWN_TAGS_KEY
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.support.real_kafka.java_programs import run_java
from tests.support.recordings.fixture_files import list_vectors, name_vector, read_documents
from tests.support.releases import NEWEST

pytestmark = pytest.mark.core


SIZE_PREFIX_DIGITS = 2 * LENGTH_BYTES
# Lower bounds that keep the tests from passing on an incomplete export.
MIN_VALID_VECTORS = 6000
MIN_INVALID_VECTORS = 5000
RECORD_COMMANDS = {"metadata-record": "record", "remote-log-record": "remote-record"}
RECORDS_FIELDS = ("records", "unalignedRecords")


@pytest.fixture(scope="module")
def documents(tmp_path_factory):
    directory = tmp_path_factory.mktemp("fixtures")
    assert main(["fixtures", "--out", str(directory)]) == 0
    return read_documents(directory)


@pytest.fixture(scope="module")
def run_serializers(kafka_tools):
    """Return a function that sends each vector's lines to Serializers.java, and groups the results by vector."""

    def run(lines_by_vector):
        all_lines = [line for lines in lines_by_vector for line in lines]
        results = iter(run_java(kafka_tools(NEWEST), "Serializers.java", all_lines))
        return [[next(results) for _ in lines] for lines in lines_by_vector]

    return run


def is_record(document):
    return document["type"] in RECORD_COMMANDS


def is_consumer_message(document):
    return document["type"] == "consumer-message"


def build_body_command(document, vector):
    java_class = f"{document['name']}Data" if document["type"] in ("request", "response") else document["name"]
    return f"read {java_class} {vector['version']} {vector['body']}"


def build_frame_command(document, vector):
    if is_record(document):
        return f"{RECORD_COMMANDS[document['type']]} {vector['frame']}"
    payload = vector["frame"][SIZE_PREFIX_DIGITS:]
    assert int(vector["frame"][:SIZE_PREFIX_DIGITS], 16) == len(payload) // 2
    if document["type"] == "request":
        return f"request {payload}"
    return f"response {document['apiKey']} {vector['version']} {payload}"


def build_header_command(document, vector):
    java_class = f"{document['type'].title()}HeaderData"
    return f"read {java_class} {vector['headerVersion']} {vector['frame'][SIZE_PREFIX_DIGITS:]}"


def resolve_json_pointer(value, pointer):
    for step in pointer.split("/")[1:]:
        key = int(step) if isinstance(value, list) else step
        value = value[key]
    return value


def add_unknown_tag(value, entry):
    """Add an entry of the form ``JSON_POINTER:TAG=HEX`` to the struct that it points at, in the exported form."""
    pointer, _, assignment = entry.partition(":")
    tag, _, data = assignment.partition("=")
    encoded_data = base64.b64encode(bytes.fromhex(data)).decode()
    struct = resolve_json_pointer(value, pointer)
    struct.setdefault(UNKNOWN_TAGS_KEY, []).append({"tag": int(tag), "data": encoded_data})


def parse_read_result(result):
    """Return the number of remaining bytes, the bytes written again, and the value with its unknown tags."""
    remaining, reencoded, unknown_tags, kafka_json = result.split(" ", maxsplit=3)
    value = json.loads(kafka_json)
    for entry in filter(None, unknown_tags.split(";")):
        add_unknown_tag(value, entry)
    return int(remaining), reencoded, value


def is_same_value(exported, kafka_value, key=""):
    """Compare with Kafka's JSON form, which has an int64 as a number, and all records as empty."""
    if isinstance(exported, dict):
        same_keys = exported.keys() == kafka_value.keys()
        return same_keys and all(is_same_value(exported[name], kafka_value[name], name) for name in exported)
    if isinstance(exported, list):
        return len(exported) == len(kafka_value) and all(map(is_same_value, exported, kafka_value))
    if key in RECORDS_FIELDS and exported is not None:
        return kafka_value == ""
    if isinstance(exported, str) and type(kafka_value) is int:
        return exported == str(kafka_value)
    if isinstance(exported, float):
        # Equality alone does not distinguish 0.0 from -0.0.
        return exported == kafka_value and math.copysign(1, exported) == math.copysign(1, kafka_value)
    return type(exported) is type(kafka_value) and exported == kafka_value


def test_kafka_reads_each_valid_body_to_its_value_and_writes_the_same_bytes(documents, run_serializers):
    vectors = list_vectors(documents, "valid")
    assert len(vectors) > MIN_VALID_VECTORS
    results = run_serializers([[build_body_command(document, vector)] for document, vector in vectors])
    for (document, vector), (result,) in zip(vectors, results, strict=True):
        name = name_vector(document, vector)
        assert not result.startswith("error"), name
        remaining, reencoded, value = parse_read_result(result)
        assert remaining == 0, name
        assert reencoded == vector["body"], name
        assert is_same_value(vector["value"], value), name


def test_kafka_reads_and_writes_the_frame_of_each_valid_request_and_response(documents, run_serializers):
    vectors = [(document, vector) for document, vector in list_vectors(documents, "valid") if "header" in vector]
    results = run_serializers([[build_frame_command(*pair), build_header_command(*pair)] for pair in vectors])
    for (document, vector), (frame_result, header_result) in zip(vectors, results, strict=True):
        name = name_vector(document, vector)
        header_version, _header, remaining, body = frame_result.split(" ", maxsplit=3)
        assert header_version == str(vector["headerVersion"]), name
        assert remaining == "0", name
        assert body == vector["body"], name
        # The header is read on its own, since RequestHeader.parse replaces a null client id.
        _, header, header_value = parse_read_result(header_result)
        assert header + body == vector["frame"][SIZE_PREFIX_DIGITS:], name
        assert is_same_value(vector["header"], header_value), name


def test_kafka_reads_and_writes_the_frame_of_each_valid_record(documents, run_serializers):
    vectors = [(document, vector) for document, vector in list_vectors(documents, "valid") if is_record(document)]
    assert {document["type"] for document, _ in vectors} == RECORD_COMMANDS.keys()
    results = run_serializers([[build_frame_command(*pair)] for pair in vectors])
    for (document, vector), (result,) in zip(vectors, results, strict=True):
        expected = [document["name"], str(vector["version"]), vector["frame"]]
        assert result.split(" ")[:3] == expected, name_vector(document, vector)
        assert vector["frame"].endswith(vector["body"])


def test_kafka_rejects_the_body_and_the_frame_of_each_invalid_vector(documents, run_serializers):
    vectors = list_vectors(documents, "invalid")
    assert len(vectors) > MIN_INVALID_VECTORS
    lines_by_vector = []
    for document, vector in vectors:
        # The consumer's own parser judges the frames of its messages, in another test.
        lines = [] if is_consumer_message(document) else [build_frame_command(document, vector)]
        if "body" in vector:
            lines.append(build_body_command(document, vector))
        lines_by_vector.append(lines)

    accepted = [
        name_vector(document, vector)
        for (document, vector), results in zip(vectors, run_serializers(lines_by_vector), strict=True)
        if not all(result.startswith("error ") for result in results)
    ]
    assert accepted == []


def test_kafkas_parsers_reject_no_valid_vector_without_arbitrary_fields(documents, kafka_tools):
    vectors = [(document, vector) for document, vector in list_vectors(documents, "valid") if "header" in vector]
    assert len(vectors) > MIN_VALID_VECTORS
    lines = [
        f"{document['type']} {vector['body']} {document['apiKey']} {vector['version']}" for document, vector in vectors
    ]
    results = run_java(kafka_tools(NEWEST), "Parsers.java", lines)

    rejected = [pair for pair, result in zip(vectors, results, strict=True) if result != "ok"]
    assert [name_vector(document, vector) for document, vector in rejected if "arbitraryFields" not in vector] == []
    # This shows that the parsers do validate.
    assert "DescribeAclsRequest-v3-defaults" in [name_vector(*pair) for pair in rejected]


@pytest.mark.parametrize(("section", "outcome"), [("valid", "ok"), ("invalid", "error")])
def test_kafkas_consumer_accepts_only_the_valid_frames_of_its_messages(documents, kafka_tools, section, outcome):
    lines = [
        f"{document['name']} {vector['frame']}"
        for document, vector in list_vectors(documents, section)
        if is_consumer_message(document)
    ]
    results = run_java(kafka_tools(NEWEST), "Parsers.java", lines)
    assert {result.split()[0] for result in results} == {outcome}
