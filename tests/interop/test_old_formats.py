"""Legacy message formats, coordinator records and removed API versions, compared with real Kafka."""

import json
import random
import re

import pytest

from kafkaproto.contents.messages import coordinator_keys
from kafkaproto.protocol.prefixes import encode_coordinator_key, encode_versioned
from kafkaproto.records import Record, encode_batch
from kafkaproto.removed_versions import DIRECTORY
from kafkaproto.schema.directories import data_directory
from kafkaproto.tools.inspect import dump_log
from scripts.import_release.removed_versions import iter_removed_definitions
from tests.golden.corpora import walk_structs
from tests.property.random_messages import BUNDLED, random_message
from tests.seeding import SEED

from .java_programs import run_java

UNKNOWN_RECORD_KEY = b"\x7f\0"
ESCAPED_CHARACTER = re.compile(r"\\(u....|.)|\x7f")
"""Matches a JSON escape sequence, or the DEL character."""


@pytest.fixture
def dump_with_both(kafka_tools, tmp_path, capsys):
    """A function that returns the lines that our tool and Kafka's print for a segment."""

    def dump(data, option):
        segment = tmp_path / f"{0:020}.log"
        segment.write_bytes(data)
        assert dump_log.main([option, "--show-secrets", str(segment)]) == 0
        kafka_result = kafka_tools("4.4.0").dump_log(option, "--files", str(segment))
        return capsys.readouterr().out.splitlines(), kafka_result.stdout.splitlines()

    return dump


def test_dump_of_legacy_messages_matches_kafka(kafka_tools, dump_with_both):
    tools = kafka_tools("4.4.0")
    data = bytes.fromhex("".join(run_java(tools, "LegacyMessages.java", [])))
    our_lines, kafka_lines = dump_with_both(data, "--print-data-log")
    assert len(kafka_lines) > 100
    assert our_lines == kafka_lines


def draw_printable_message(rng, name, version):
    """Draw a message without control characters, which we escape and Kafka does not."""
    form = BUNDLED.to_json(random_message(rng, name, version), version)
    printable_json = ESCAPED_CHARACTER.sub("x", json.dumps(form))
    message = BUNDLED.from_json(name, version, json.loads(printable_json))
    for _, struct in walk_structs(message):
        if type(struct).__name__ == "MemberMetadata":
            # Both tools decode these bytes as the consumer protocol, so they cannot be random.
            message.protocol_type = "consumer"
            struct.assignment = b""
            subscription = draw_printable_message(rng, "ConsumerProtocolSubscription", version=3)
            struct.subscription = encode_versioned(BUNDLED, subscription, version=3)
    return message


def draw_coordinator_records(rng, topic):
    """Draw an unknown record and, for each record type of the topic, a tombstone and three values per version."""
    records = [Record(key=UNKNOWN_RECORD_KEY)]
    key_schemas = [schema for record_type in range(100) for schema in coordinator_keys(BUNDLED, topic, record_type)]
    for schema in key_schemas:
        key = encode_coordinator_key(BUNDLED, draw_printable_message(rng, schema.name, version=0))
        name = schema.name.removesuffix("Key") + "Value"
        records.append(Record(key=key))  # a tombstone
        for version in [*BUNDLED.schema(name).valid_versions] * 3:
            value = draw_printable_message(rng, name, version)
            if name == "TransactionLogValue":
                # Small consecutive numbers hit real statuses, which a random byte rarely does.
                value.transaction_status = len(records)
            records.append(Record(encode_versioned(BUNDLED, value, version), key=key))
    for offset, record in enumerate(records):
        record.offset = offset
    return records


@pytest.mark.parametrize(("option", "topic"), dump_log._TOPIC_DECODERS.items())
def test_dump_of_every_coordinator_record_matches_kafka(dump_with_both, option, topic):
    records = draw_coordinator_records(random.Random(SEED), topic)

    our_lines, kafka_lines = dump_with_both(encode_batch(records), option)

    assert len(kafka_lines) > len(records) > 3
    for our_line, kafka_line in zip(our_lines, kafka_lines, strict=True):
        assert our_line == kafka_line, SEED


def test_removed_versions_are_those_of_3_9(kafka_tools):
    (jar,) = [jar for jar in kafka_tools("3.9.1").distribution.jars if jar.name == "kafka-clients-3.9.1.jar"]
    bundled = {path.name: path.read_text() for path in (data_directory() / DIRECTORY).iterdir()}
    assert bundled == dict(iter_removed_definitions(jar))
