"""Compares our ``dump-log`` with Kafka's on segments of legacy messages and of coordinator records."""

import json
import random
import re

import pytest

from kafkaproto.contents.messages import coordinator_keys
from kafkaproto.protocol.prefixes import encode_versioned
from kafkaproto.records import Record, encode_batch
from kafkaproto.tools.inspect import dump_log
from tests.support.codec.random_messages import BUNDLED, random_message
from tests.support.coordinator_keys import encode_coordinator_key
from tests.support.real_kafka.java_programs import run_java
from tests.support.recordings.corpora import walk_structs
from tests.support.releases import NEWEST
from tests.support.seeding import SEED

UNKNOWN_RECORD_KEY = b"\x7f\0"
ESCAPED_CHARACTER = re.compile(r"\\(u....|.)|\x7f")
"""Matches a JSON escape sequence, or the DEL character."""
DECODER_TOPICS = {
    "--offsets-decoder": "__consumer_offsets",
    "--transaction-log-decoder": "__transaction_state",
    "--share-group-state-decoder": "__share_group_state",
}
CANDIDATE_RECORD_TYPES = range(100)
"""A range that is wide enough for the record types of every coordinator."""
VALUES_PER_VERSION = 3


@pytest.fixture
def dump_with_both(kafka_tools, tmp_path, capsys):
    """A function that returns the lines that our tool and Kafka's print for a segment."""

    def dump(data, option):
        segment = tmp_path / f"{0:020}.log"
        segment.write_bytes(data)
        assert dump_log.main([option, "--show-secrets", str(segment)]) == 0
        kafka_result = kafka_tools(NEWEST).dump_log(option, "--files", str(segment))
        return capsys.readouterr().out.splitlines(), kafka_result.stdout.splitlines()

    return dump


def test_dump_of_legacy_messages_matches_kafka(kafka_tools, dump_with_both):
    tools = kafka_tools(NEWEST)
    data = bytes.fromhex("".join(run_java(tools, "LegacyMessages.java", [])))
    our_lines, kafka_lines = dump_with_both(data, "--print-data-log")
    assert len(kafka_lines) > 100, "the comparison is vacuous unless Kafka dumped the messages"
    assert our_lines == kafka_lines


def make_member_decodable(rng, group, member):
    """Replace a member's random bytes, since both tools decode them as the consumer protocol."""
    group.protocol_type = "consumer"
    member.assignment = b""
    subscription = draw_printable_message(rng, "ConsumerProtocolSubscription", version=3)
    member.subscription = encode_versioned(BUNDLED, subscription, version=3)


def draw_printable_message(rng, name, version):
    """Draw a message without control characters, which we escape and Kafka does not."""
    form = BUNDLED.to_json(random_message(rng, name, version), version)
    printable_json = ESCAPED_CHARACTER.sub("x", json.dumps(form))
    message = BUNDLED.from_json(name, version, json.loads(printable_json))
    for _, struct in walk_structs(message):
        if type(struct).__name__ == "MemberMetadata":
            make_member_decodable(rng, group=message, member=struct)
    return message


def draw_value(rng, name, version, *, offset):
    """Draw and encode the value of the record at this offset."""
    value = draw_printable_message(rng, name, version)
    if name == "TransactionLogValue":
        # Small consecutive numbers hit real statuses, which a random byte rarely does.
        value.transaction_status = offset
    return encode_versioned(BUNDLED, value, version)


def iter_key_schemas(topic):
    for record_type in CANDIDATE_RECORD_TYPES:
        yield from coordinator_keys(BUNDLED, topic, record_type)


def draw_coordinator_records(rng, topic):
    """Draw an unknown record and, for each record type of the topic, a tombstone and values of every version."""
    records = [Record(key=UNKNOWN_RECORD_KEY)]
    for schema in iter_key_schemas(topic):
        key = encode_coordinator_key(BUNDLED, draw_printable_message(rng, schema.name, version=0))
        records.append(Record(key=key, value=None))
        name = schema.name.removesuffix("Key") + "Value"
        for version in [*BUNDLED.schema(name).valid_versions] * VALUES_PER_VERSION:
            value = draw_value(rng, name, version, offset=len(records))
            records.append(Record(key=key, value=value))
    for offset, record in enumerate(records):
        record.offset = offset
    return records


@pytest.mark.parametrize(("option", "topic"), DECODER_TOPICS.items())
def test_dump_of_every_coordinator_record_matches_kafka(dump_with_both, option, topic):
    records = draw_coordinator_records(random.Random(SEED), topic)

    our_lines, kafka_lines = dump_with_both(encode_batch(records), option)

    assert len(kafka_lines) > len(records) > VALUES_PER_VERSION
    for our_line, kafka_line in zip(our_lines, kafka_lines, strict=True):
        assert our_line == kafka_line, SEED
