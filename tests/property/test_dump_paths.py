"""Tests that the fast paths of dump-log and of capture summaries give the results of the general ones."""

import random

import pytest

from kafkaproto.constants import ConfigResourceType
from kafkaproto.messages import ConfigRecord
from kafkaproto.records import backend
from kafkaproto.records.entries import metadata_batch
from kafkaproto.schema.model import MessageKind
from kafkaproto.tools.inspect import dump_log
from kafkaproto.tools.inspect.dump_records import Renderer
from tests.bench.loading import generate_history
from tests.bench.traffic import build_batch
from tests.seeding import SEED

from .random_messages import BUNDLED, PAIRS, ROUNDS, random_damage, random_message


def build_metadata_batches(rng):
    """Encode every record version, a realistic history, and secrets beside names that need escaping."""
    kinds = [(name, version) for name, version in PAIRS if BUNDLED.schema(name).kind is MessageKind.METADATA]
    batches = [[(random_message(rng, name, version), version)] for name, version in kinds * 4 * ROUNDS]
    batches += [list(generate_history(count=50, rng=rng))] * 2
    secret = ConfigRecord(resource_type=ConfigResourceType.BROKER, name="ssl.key.password", value="secret")
    record_version = 0
    unusual_names = 'a"\\\x7f\né'  # each character is one name; most need escaping
    batches += [[(secret, record_version), (ConfigRecord(name=name), record_version)] for name in unusual_names]
    return b"".join(metadata_batch(records, base_offset=0, leader_epoch=1, timestamp=5) for records in batches)


@pytest.mark.parametrize("option", ["--deep-iteration", "--json", "--skip-record-metadata"])
def test_dump_log_prints_the_same_without_its_fast_path(option, tmp_path, capsys, monkeypatch):
    path = tmp_path / "test.checkpoint"
    path.write_bytes(build_metadata_batches(random.Random(SEED)))

    fast_code = dump_log.main([option, str(path)])
    fast_output = capsys.readouterr()
    monkeypatch.setattr(Renderer, "plain_payloads", lambda *_: [])
    general_code = dump_log.main([option, str(path)])
    general_output = capsys.readouterr()

    assert fast_code == general_code, SEED
    assert fast_output == general_output, SEED


def test_record_count_covers_all_intact_batches():
    data = build_batch(records=2, size=1) * 3
    count, end = backend.count_records(data, 0)
    assert count == 6
    assert end == len(data)


def test_fast_record_count_matches_the_general_one_on_damaged_batches():
    rng = random.Random(SEED)
    data = build_batch(records=2, size=1) * 3
    for _ in range(2000 * ROUNDS):
        damaged = random_damage(rng, data)
        assert backend.count_records(damaged, 0) == backend._count_records(damaged, 0), SEED
