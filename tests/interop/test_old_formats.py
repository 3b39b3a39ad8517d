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
from tests.golden.corpora import structs
from tests.property.random_messages import BUNDLED, random_message
from tests.seeding import SEED

from .java_programs import run_java


def dump_with_both(tools, tmp_path, capsys, data, option):
    segment = tmp_path / f"{0:020}.log"
    segment.write_bytes(data)
    assert dump_log.main([option, "--show-secrets", str(segment)]) == 0
    return capsys.readouterr().out.splitlines(), tools.dump_log(option, "--files", str(segment)).stdout.splitlines()


def test_legacy_messages(kafka_tools, tmp_path, capsys):
    tools = kafka_tools("4.4.0")
    data = bytes.fromhex("".join(run_java(tools, "LegacyMessages.java", [])))
    ours, theirs = dump_with_both(tools, tmp_path, capsys, data, "--print-data-log")
    assert len(theirs) > 100
    assert ours == theirs


def printable_message(source, name, version):
    """Kafka prints control characters unescaped, and we do not."""
    form = BUNDLED.to_json(random_message(source, name, version), version)
    message = BUNDLED.from_json(name, version, json.loads(re.sub(r"\\(u....|.)|\x7f", "x", json.dumps(form))))
    for _, struct in structs(message):
        if type(struct).__name__ == "MemberMetadata":
            message.protocol_type = "consumer"
            struct.assignment = b""
            struct.subscription = encode_versioned(
                BUNDLED, printable_message(source, "ConsumerProtocolSubscription", 3), 3
            )
    return message


@pytest.mark.parametrize(("option", "topic"), dump_log._TOPIC_DECODERS.items())
def test_every_coordinator_record(kafka_tools, tmp_path, capsys, option, topic):
    source = random.Random(SEED)
    records = [Record(key=b"\x7f\0")]
    for schema in (schema for number in range(100) for schema in coordinator_keys(BUNDLED, topic, number)):
        key = encode_coordinator_key(BUNDLED, printable_message(source, schema.name, 0))
        name = f"{schema.name[:-3]}Value"
        records.append(Record(key=key))
        for version in [*BUNDLED.schema(name).valid_versions] * 3:
            value = printable_message(source, name, version)
            if name == "TransactionLogValue":
                value.transaction_status = len(records)
            records.append(Record(encode_versioned(BUNDLED, value, version), key=key))
    for offset, record in enumerate(records):
        record.offset = offset
    ours, theirs = dump_with_both(kafka_tools("4.4.0"), tmp_path, capsys, encode_batch(records), option)
    assert len(theirs) > len(records) > 3
    for our_line, their_line in zip(ours, theirs, strict=True):
        assert our_line == their_line, SEED


def test_removed_versions_are_those_of_3_9(kafka_tools):
    (jar,) = [jar for jar in kafka_tools("3.9.1").distribution.jars if jar.name == "kafka-clients-3.9.1.jar"]
    bundled = {path.name: path.read_text() for path in (data_directory() / DIRECTORY).iterdir()}
    assert bundled == dict(iter_removed_definitions(jar))
