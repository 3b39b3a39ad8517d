"""Tests that the fast path of dump-log prints the same as the general one."""

import random
from itertools import pairwise

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import ConfigRecord
from kafkaproto.protocol.prefixes import encode_versioned
from kafkaproto.records import Header, Record, encode_batch
from kafkaproto.records.entries import metadata_batch
from kafkaproto.schema.model import MessageKind
from kafkaproto.tools.inspect import dump_log
from kafkaproto.tools.inspect.dump_records import Renderer
from tests.support.codec.log_history import generate_history
from tests.support.codec.random_messages import BUNDLED, PAIRS, random_message
from tests.support.coordinator_keys import encode_coordinator_key
from tests.support.seeding import ROUNDS, SEED

MESSAGES_PER_VERSION = 4
UNUSUAL_CONFIG_NAMES = ("a", '"', "\\", "\x7f", "\n", "é")
"""Names that may need escaping, and a plain one for comparison."""


def draw_batches_of_every_record_version(rng):
    record_versions = [(name, version) for name, version in PAIRS if BUNDLED.schema(name).kind is MessageKind.METADATA]
    batches = []
    for name, version in record_versions * MESSAGES_PER_VERSION * ROUNDS:
        record = random_message(rng, name, version)
        batches.append([(record, version)])
    return batches


def build_batches_with_a_secret():
    secret = ConfigRecord(resource_type=ConfigResourceType.BROKER, name="ssl.key.password", value="secret")
    record_version = 0
    return [[(secret, record_version), (ConfigRecord(name=name), record_version)] for name in UNUSUAL_CONFIG_NAMES]


def build_metadata_batches(rng):
    """Encode random, realistic and secret records. Each batch is built as a list of records with their versions."""
    random_batches = draw_batches_of_every_record_version(rng)
    realistic_batch = list(generate_history(count=50, rng=rng))
    batches = [*random_batches, realistic_batch, realistic_batch, *build_batches_with_a_secret()]
    return b"".join(metadata_batch(records, base_offset=0, leader_epoch=1, timestamp=5) for records in batches)


@pytest.mark.parametrize("option", ["--deep-iteration", "--json", "--skip-record-metadata"])
def test_dump_log_prints_the_same_without_its_fast_path(option, tmp_path, capsys, monkeypatch):
    path = tmp_path / "test.checkpoint"
    path.write_bytes(build_metadata_batches(random.Random(SEED)))

    require_same_output([option, str(path)], capsys, monkeypatch)


def draw_coordinator_records(rng):
    """Yield random records of every coordinator, also as tombstones, with trailing bytes, and truncated."""
    for name, version in PAIRS:
        if BUNDLED.schema(name).kind is not MessageKind.COORDINATOR_VALUE:
            continue
        key_name = f"{name.removesuffix('Value')}Key"
        plain = (BUNDLED.message(key_name)(), BUNDLED.message(name)())
        drawn = [(random_message(rng, key_name, 0), random_message(rng, name, version)) for _ in range(ROUNDS)]
        for key_message, value_message in (plain, *drawn):
            key = encode_coordinator_key(BUNDLED, key_message)
            value = encode_versioned(BUNDLED, value_message, version)
            for changed_value in (value, None, value + b"\0", value[:-1], b"\x7f" + value):
                yield Record(changed_value, key=key)
            yield Record(value, key=key, headers=[Header("trace", b"1")])


@pytest.mark.parametrize("option", ["--deep-iteration", "--json", "--skip-record-metadata"])
@pytest.mark.parametrize("decoder", ["--offsets-decoder", "--transaction-log-decoder", "--share-group-state-decoder"])
def test_coordinator_records_print_the_same_without_the_fast_path(decoder, option, tmp_path, capsys, monkeypatch):
    records = list(draw_coordinator_records(random.Random(SEED)))
    # In a pair, the fast path may give up after it has counted the omissions of the first record.
    pairs = [[first, Record(second.value, key=second.key, offset=1)] for first, second in pairwise(records)]
    path = tmp_path / "test.log"
    path.write_bytes(b"".join(map(encode_batch, [*([record] for record in records), *pairs])))
    require_same_output([decoder, option, str(path)], capsys, monkeypatch)


def require_same_output(arguments, capsys, monkeypatch):
    fast_code = dump_log.main(arguments)
    fast_output = capsys.readouterr()
    # With no payloads from the fast path, every record takes the general one.
    monkeypatch.setattr(Renderer, "render_plain_payloads", lambda *_: [])
    general_code = dump_log.main(arguments)
    general_output = capsys.readouterr()

    assert fast_code == general_code, SEED
    assert fast_output == general_output, SEED
