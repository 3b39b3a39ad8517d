"""Tests that the fast path of dump-log prints the same as the general one."""

import random

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import ConfigRecord
from kafkaproto.records.entries import metadata_batch
from kafkaproto.schema.model import MessageKind
from kafkaproto.tools.inspect import dump_log
from kafkaproto.tools.inspect.dump_records import Renderer
from tests.support.codec.log_history import generate_history
from tests.support.codec.random_messages import BUNDLED, PAIRS, ROUNDS, random_message
from tests.support.seeding import SEED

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

    fast_code = dump_log.main([option, str(path)])
    fast_output = capsys.readouterr()
    # With no payloads from the fast path, every record takes the general one.
    monkeypatch.setattr(Renderer, "render_plain_payloads", lambda *_: [])
    general_code = dump_log.main([option, str(path)])
    general_output = capsys.readouterr()

    assert fast_code == general_code, SEED
    assert fast_output == general_output, SEED
